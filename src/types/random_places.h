// Chooses uniformly random positions in a collection.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random/rng.h"

namespace torc {

/// Draws positions below `size` with replacement. `size` must not be 0.
std::vector<uint64_t> random_places(Rng& rng, uint64_t size, uint64_t count);

/// Draws positions without replacement, and sorts them. `count` must not exceed `size`.
std::vector<uint64_t> distinct_places(Rng& rng, uint64_t size, uint64_t count);

}  // namespace torc
