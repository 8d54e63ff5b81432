// The arguments with which BF.RESERVE and BF.INSERT create a filter. The errors are those of Redis 8. A
// parser that returns nothing has replied with one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "commands/call.h"
#include "types/bloom/bloom_shape.h"

namespace torc {

/// A number that is absent comes from its directive: bf-error-rate, bf-initial-size or bf-expansion-factor.
struct BloomOptions {
    std::optional<double> error_rate;
    std::optional<uint64_t> capacity;
    std::optional<uint32_t> expansion;
    bool scales = true;
    bool creates = true;
    size_t first_item = 2;  // among the arguments
};

std::optional<BloomOptions> parse_bloom_reserve(Call& call);
std::optional<BloomOptions> parse_bloom_insert(Call& call);

/// The shape of a new filter.
BloomShape bloom_shape_of(const Call& call, const BloomOptions& options);

}  // namespace torc
