// The functions of APPLY and FILTER, except exists() and case(), which don't evaluate all their arguments.
// Where Redis answers a wrong argument with null or NaN and not with an error, so do they.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "base/result.h"
#include "search/aggregate/value.h"

namespace torc::aggregate {

/// format() is the only function whose result can be much longer than an argument.
inline constexpr size_t kMaxFormattedBytes = size_t{1} << 20;
/// As in Redis, split() drops the pieces beyond these.
inline constexpr size_t kMaxSplitPieces = 1024;

/// None is absent.
using FunctionArguments = std::span<const RowValue* const>;

struct Function {
    std::string_view name;
    /// A letter for each argument that it may have. `s`: a string, `n`: a number, `.`: any value. A final `*`
    /// allows any number of further values.
    std::string_view parameters;
    size_t min_arguments = 0;
    Result<RowValue> (*body)(FunctionArguments) = nullptr;

    bool takes(size_t count) const {
        return count >= min_arguments && (count <= parameters.size() || parameters.ends_with('*'));
    }
    /// It must take that many arguments.
    Result<RowValue> call(FunctionArguments arguments) const;
};

/// Ignores case. Returns null if there is none.
const Function* find_function(std::string_view name);

std::span<const Function> number_functions();
std::span<const Function> string_functions();
std::span<const Function> time_functions();

}  // namespace torc::aggregate
