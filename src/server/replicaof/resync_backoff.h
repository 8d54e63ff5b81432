// The delay between full synchronisations that failed after the primary had sent its snapshot.
#pragma once

#include <chrono>

#include "base/random/secure_random.h"
#include "server/io/backoff.h"

namespace torc {

/// Grows to minutes, because each attempt costs the primary another snapshot and may fail in the same way.
inline Backoff resync_backoff() {
    return {std::chrono::seconds(2), std::chrono::minutes(5), secure_random_seed()};
}

}  // namespace torc
