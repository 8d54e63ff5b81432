// The names by which the steps of an aggregation refer to properties.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "search/aggregate/row.h"
#include "search/schema/option_words.h"

namespace torc::aggregate {

/// Finds a property by its name, which has no `@`. An error's message is a whole error reply.
using SlotFinder = std::function<Result<Slot>(std::string_view)>;

inline std::string_view without_at_sign(std::string_view word) {
    return word.substr(word.starts_with('@') ? 1 : 0);
}

/// For an error message.
inline std::string quoted_word(std::string_view word) {
    return '`' + word_for_error(word) + '`';
}

}  // namespace torc::aggregate
