// The disk for a restore's working files. Nothing is synced, since they are useless after a crash.
#pragma once

#include "base/io/disk.h"

namespace torc {

/// Thread-safe, as posix_disk().
Disk& scratch_disk();

}  // namespace torc
