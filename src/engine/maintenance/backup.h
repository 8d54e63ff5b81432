// Backups without a fork: a directory of hard links to sealed segments, their hint files
// and tables, with a manifest of its own. These files never change, so the links cost no space until
// compaction or a merge drops the originals. The result is a data directory as any other: `torc-server --dir
// <backup>` serves it, `torc check` verifies it, and copied to another machine it's whole. Files that can't
// be linked are copied.
//
// It's called <dir>/backups/<UTC date>-<time>, since hard links need the same file system. It is built as
// <name>.tmp, synced, and renamed, so that a directory without .tmp is complete.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/copy_queue.h"
#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"
#include "engine/format/manifest.h"
#include "engine/log/log.h"
#include "engine/log/segment_set.h"

namespace torc {

struct BackupReport {
    std::string path;
    uint64_t segments = 0;
    uint64_t tables = 0;
    uint64_t bytes = 0;
    Lsn lsn = 0;  // everything up to here is in it
    /// The segments and tables that the data directory has lost. The backup's manifest still lists them, so that
    /// their keys count as damaged, not as absent.
    std::vector<std::string> missing_files;
};

/// A name that isn't taken yet, from the wall clock: "20261122-114500", and with "-2" and so on behind it
/// when there have been several in that second.
std::string backup_path(Disk& disk, const std::string& data_directory, int64_t wall_ms);

/// One backup, made in steps. Between them the caller may seal, merge and compact. All calls block on the
/// disk.
class BackupJob {
  public:
    /// The backup gets everything the log has taken before the call. Only on the thread that calls
    /// Log::background_step(), because it closes and seals the active segment first. That thread must also be
    /// the one that merges, or a table could be newer than the last sealed segment. The parent directory is
    /// made when missing, and the drafts that earlier backups left in it are removed.
    /// `others`: files of the data directory that aren't the log's, and never change but as a whole; those
    /// that are there come along.
    static Result<std::unique_ptr<BackupJob>> begin(SegmentSet& segments, Log& log, const std::string& target,
                                                    std::span<const std::string_view> others);

    /// Returns true when the backup is complete and durable, which with hard links takes one step. An error
    /// ends the job as abandon() does.
    Result<bool> step();
    /// Removes the unfinished backup.
    void abandon();
    const BackupReport& report() const { return report_; }
    /// The unfinished folder. Files that the caller writes there before the last step become part of the backup.
    const std::string& draft() const { return draft_; }

  private:
    BackupJob(Disk& disk, const std::string& target) : disk_(disk), draft_(target + ".tmp"), copies_(disk) {
        report_.path = target;
    }
    Result<void> link_all(SegmentSet& segments, std::span<const std::string_view> others);
    Result<void> commit();

    Disk& disk_;
    const std::string draft_;
    CopyQueue copies_;
    Manifest manifest_;
    BackupReport report_;
};

/// The paths of the backups that still have their names from backup_path(), oldest first. A folder without a
/// readable manifest is no backup.
std::vector<std::string> list_backups(Disk& disk, const std::string& data_directory);

/// Removes the oldest backups beside `newest`, a path from backup_path(), until `keep` are left. These stay:
/// `newest`, those on which a server runs, those for which `is_spared` is true, and those that may have a file
/// that `newest` lacks. All stay if `newest` is gone. Returns the paths that it removed.
Result<std::vector<std::string>> remove_old_backups(Disk& disk, const std::string& newest, size_t keep,
                                                    const std::function<bool(const std::string&)>& is_spared);

/// Closes the active segment, and seals everything that the log has taken before the call. Thread rule: as
/// for BackupJob::begin().
Result<void> seal_log(SegmentSet& segments, Log& log);
/// The manifest on disk, without the segments that are gone. The caller has SegmentSet::hold().
Result<Manifest> present_manifest(SegmentSet& segments);

}  // namespace torc
