// A whole backup in one call, for tests.
#pragma once

#include <string>

#include "engine/maintenance/backup.h"

namespace torc {

/// Runs a BackupJob to its end.
inline Result<BackupReport> make_backup(SegmentSet& segments, Log& log, const std::string& target) {
    const auto job = BackupJob::begin(segments, log, target, {});
    if (!job) return fail(job.error());
    for (;;) {
        const auto is_done = (*job)->step();
        if (!is_done) return fail(is_done.error());
        if (*is_done) return (*job)->report();
    }
}

}  // namespace torc
