// Fair choices among the elements of a collection, as places to ask a face for.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random/rng.h"

namespace torc {

/// Each place below `size` is as likely as any other, and may come again. size > 0.
std::vector<uint64_t> random_places(Rng& rng, uint64_t size, uint64_t count);

/// Different ones, ascending: each set of `count` is as likely as any other. count <= size.
std::vector<uint64_t> distinct_places(Rng& rng, uint64_t size, uint64_t count);

}  // namespace torc
