// The thread's own generator, for code that is given no Rng, such as SPOP. The kernel seeds it, or the
// simulator, so that a run repeats. It is not for secrets.
#pragma once

#include "base/random/rng.h"
#include "base/random/secure_random.h"

namespace torc {

inline Rng& thread_rng() {
    thread_local Rng rng(secure_random_seed());
    return rng;
}

}  // namespace torc
