#include "node/local/saving/backup_folders.h"

#include <utility>
#include <vector>

#include "base/io/log.h"
#include "engine/format/segment_file.h"
#include "engine/maintenance/backup.h"
#include "export/backup_setup.h"
#include "node/local/core/node_core.h"

namespace torc {

void BackupFolders::watch_for_readers() {
    // remove_old_backups() opens these two.
    readers_.emplace(node_.environment.clock,
                     std::set<std::string, std::less<>>{std::string(kManifestName), "LOCK"});
    for (const std::string& folder : list_backups(node_.environment.disk, node_.config.text("dir")))
        watch(folder);
}

void BackupFolders::watch(const std::string& folder) {
    if (readers_ && !readers_->watch(folder))
        log_warning(
            "{} can't be watched, so bgsave-keep may remove it while it is being copied. Check the "
            "limits in /proc/sys/fs/inotify",
            folder);
}

void BackupFolders::note_newest(std::string path) {
    newest_ = std::move(path);
    watch(newest_);
    remove_old();
}

void BackupFolders::step() {
    if (readers_) readers_->poll();
    if (next_attempt_ns_ && node_.environment.clock.monotonic_ns() >= *next_attempt_ns_) remove_old();
}

void BackupFolders::remove_old() {
    constexpr int64_t kBetweenAttemptsNs = 2'000'000'000;
    next_attempt_ns_.reset();
    const size_t keep = std::stoull(node_.config.text("bgsave-keep"));
    if (keep == 0) return;
    Disk& disk = node_.environment.disk;
    const bool takes_any = node_.config.was_given("bgsave-keep");
    const auto removed = remove_old_backups(disk, newest_, keep, [&](const std::string& folder) {
        if (!takes_any && !disk.exists(path_in(folder, kBackupSetupName))) return true;
        if (!readers_ || !readers_->is_being_read(folder)) return false;
        next_attempt_ns_ = node_.environment.clock.monotonic_ns() + kBetweenAttemptsNs;
        return true;
    });
    if (!removed) log_warning("bgsave-keep: {}", removed.error().message);
    for (const std::string& path : removed.value_or(std::vector<std::string>()))
        log_notice("bgsave-keep: {} is removed", path);
}

}  // namespace torc
