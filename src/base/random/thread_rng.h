// What a thread draws from where no Rng is handed in: SPOP's members, the ids of values in pages. The kernel
// seeds it; the simulator seeds it anew, so that a run repeats. Not for secrets.
#pragma once

#include <cstdint>
#include <span>

#include "base/random/rng.h"
#include "base/random/secure_random.h"

namespace torc {

inline Rng& thread_rng() {
    thread_local Rng rng([] {
        uint64_t seed = 0;
        fill_secure_random(std::as_writable_bytes(std::span(&seed, 1)));
        return seed;
    }());
    return rng;
}

}  // namespace torc
