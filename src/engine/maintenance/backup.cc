#include "engine/maintenance/backup.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <set>
#include <thread>
#include <tuple>

#include "base/crash_point.h"
#include "base/text/ascii.h"
#include "engine/format/manifest.h"
#include "engine/format/own_files.h"
#include "engine/format/segment_file.h"
#include "engine/log/segment_set.h"
#include "engine/table/table_format.h"

namespace torc {

namespace {

constexpr int kWriteAttempts = 10'000;  // a millisecond each
constexpr int kSealAttempts = 3;

/// Everything up to `end` is written and synced on return; other threads may be writing at the same time.
Result<void> sync_up_to(Log& log, Lsn end) {
    for (int attempt = 0; attempt < kWriteAttempts; ++attempt) {
        if (auto synced = log.sync(); !synced) return synced;
        if (log.synced_lsn() >= end && log.state() == Log::State::ok) return {};
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return fail(ErrorKind::refused, "backup: the log could not be written: " + log.state_message());
}

uint64_t unsealed_up_to(const SegmentSet& segments, Lsn end) {
    const auto all = segments.list();
    return static_cast<uint64_t>(std::ranges::count_if(all, [&](const SegmentInfo& info) {
        return !info.sealed && info.lowest_lsn != 0 && info.lowest_lsn <= end;
    }));
}

/// True for the names that backup_path() makes.
bool is_backup_name(std::string_view name) {
    constexpr size_t kDateDigits = 8, kTimeEnd = 15;
    if (name.size() < kTimeEnd || name.size() == kTimeEnd + 1) return false;
    for (size_t i = 0; i < name.size(); ++i)
        if (i == kDateDigits || i == kTimeEnd ? name[i] != '-' : name[i] < '0' || name[i] > '9') return false;
    return true;
}

/// A backup on which a server has run may have folders in it. The manifest goes last, so that
/// is_backup_draft() still knows the folder after a crash.
Result<void> remove_draft(Disk& disk, const std::string& draft) {
    if (!disk.exists(draft)) return {};
    auto names = disk.list(draft);
    if (!names) return fail(names.error());
    std::ranges::stable_partition(*names, [](const std::string& name) { return name != kManifestName; });
    for (const auto& name : *names) {
        const std::string path = path_in(draft, name);
        if (auto removed = disk.remove(path); !removed && !remove_draft(disk, path)) return removed;
    }
    return disk.remove(draft);
}

/// Other programs name their folders by the time too, so the contents decide.
bool is_backup_draft(Disk& disk, const std::string& parent, std::string_view name) {
    if (!name.ends_with(".tmp") || !is_backup_name(name.substr(0, name.rfind('.')))) return false;
    const std::string path = path_in(parent, name);
    const auto files = disk.list(path);
    return files && (std::ranges::all_of(*files, is_own_file) || load_manifest(disk, path));
}

/// Drafts of backups that died hold on to the space of segments that were compacted since.
Result<void> remove_all_drafts(Disk& disk, const std::string& parent) {
    const auto names = disk.list(parent);
    if (!names) return fail(names.error());
    for (const auto& name : *names) {
        if (!is_backup_draft(disk, parent, name)) continue;
        if (auto removed = remove_draft(disk, path_in(parent, name)); !removed) return removed;
    }
    return {};
}

/// The segments and tables that the backup's manifest lists, but that its folder lacks.
std::set<std::string> files_missing_in(Disk& disk, const std::string& backup) {
    const Manifest manifest = load_manifest(disk, backup).value_or(Manifest());
    std::set<std::string> names;
    for (const ManifestSegment& segment : manifest.segments) names.insert(segment_file_name(segment.id));
    for (const ManifestTable& table : manifest.tables) names.insert(table_file_name(table.id));
    std::erase_if(names, [&](const std::string& name) { return disk.exists(path_in(backup, name)); });
    return names;
}

std::string folder_of(const std::string& path) {
    const size_t slash = path.rfind('/');
    return slash == std::string::npos ? "." : path.substr(0, slash);
}

}  // namespace

Result<void> seal_log(SegmentSet& segments, Log& log) {
    const Result<Lsn> rolled = log.roll();
    if (!rolled) return fail(rolled.error());
    const Lsn end = *rolled;
    if (auto synced = sync_up_to(log, end); !synced) return synced;
    uint64_t left = unsealed_up_to(segments, end);
    for (int attempt = 0; left != 0; ++attempt) {
        if (attempt == kSealAttempts)
            return fail(ErrorKind::refused,
                        "backup: a segment of the log can't be sealed: " + log.state_message());
        log.background_step();
        const uint64_t now = unsealed_up_to(segments, end);
        if (now < left) attempt = -1;
        left = now;
    }
    return {};
}

Result<Manifest> present_manifest(SegmentSet& segments) {
    Disk& disk = segments.disk();
    auto manifest = load_manifest(disk, segments.directory());
    if (!manifest) return manifest;
    if (segments.is_manifest_frozen())
        return fail(ErrorKind::busy, "backup: the log is still being switched on");
    std::erase_if(manifest->segments, [&](const ManifestSegment& listed) {
        return disk.exists(path_in(segments.directory(), gone_file_name(listed.id)));
    });
    return manifest;
}

std::vector<std::string> list_backups(Disk& disk, const std::string& data_directory) {
    const std::string parent = path_in(data_directory, "backups");
    std::vector<std::string> names = disk.list(parent).value_or(std::vector<std::string>());
    std::erase_if(names, [&](const std::string& name) {
        return !is_backup_name(name) || !load_manifest(disk, path_in(parent, name));
    });
    // By time, and then by the number behind it.
    std::ranges::sort(names, {}, [](const std::string& name) { return std::tuple(name.substr(0, 15), name.size(), name); });
    for (std::string& name : names) name = path_in(parent, name);
    return names;
}

Result<std::vector<std::string>> remove_old_backups(Disk& disk, const std::string& newest, size_t keep,
                                                    const std::function<bool(const std::string&)>& is_spared) {
    const std::string parent = folder_of(newest);
    std::vector<std::string> older = list_backups(disk, folder_of(parent)), removed;
    if (std::erase(older, newest) == 0) return removed;
    const std::set<std::string> lost = files_missing_in(disk, newest);
    for (size_t i = 0; i < older.size() && older.size() - i >= keep; ++i) {
        const std::string& path = older[i];
        if (is_spared(path) || (!lost.empty() && !std::ranges::includes(files_missing_in(disk, path), lost))) continue;
        const auto lock = disk.lock_directory(path);
        if (!lock && lock.error().kind == ErrorKind::busy) continue;
        // As a draft first, so that a crash leaves nothing that passes for a backup.
        Result<void> done = disk.rename(path, path + ".tmp");
        if (done) done = disk.sync_directory(parent);
        if (done) done = remove_draft(disk, path + ".tmp");
        if (!done) return fail(done.error());
        removed.push_back(path);
    }
    return removed;
}

std::string backup_path(Disk& disk, const std::string& data_directory, int64_t wall_ms) {
    const std::string parent = path_in(data_directory, "backups");
    const std::string time = fmt::format("{:%Y%m%d-%H%M%S}", fmt::gmtime(std::time_t{wall_ms / 1000}));
    // The number of a removed backup isn't used again, so that the names stay in order.
    uint64_t last = 0;
    for (const std::string& name : disk.list(parent).value_or(std::vector<std::string>()))
        if (name.starts_with(time) && is_backup_name(name))
            last = std::max(last, name == time ? 1 : parse_digits(name.substr(time.size() + 1)).value_or(0));
    return path_in(parent, last == 0 ? time : fmt::format("{}-{}", time, last + 1));
}

Result<std::unique_ptr<BackupJob>> BackupJob::begin(SegmentSet& segments, Log& log, const std::string& target,
                                                    std::span<const std::string_view> others) {
    Disk& disk = segments.disk();
    if (disk.exists(target)) return fail(ErrorKind::exists, target + ": already exists");
    if (auto sealed = seal_log(segments, log); !sealed) return fail(sealed.error());
    if (auto made = disk.make_directory(folder_of(target)); !made) return fail(made.error());
    if (auto removed = remove_all_drafts(disk, folder_of(target)); !removed) return fail(removed.error());
    std::unique_ptr<BackupJob> job(new BackupJob(disk, target));
    if (auto linked = job->link_all(segments, others); !linked) {
        job->abandon();
        return fail(linked.error());
    }
    return job;
}

Result<void> BackupJob::link_all(SegmentSet& segments, std::span<const std::string_view> others) {
    const auto held = segments.hold();
    if (auto made = disk_.make_directory(draft_); !made) return made;
    TORC_CRASH_POINT("backup.before_links");
    auto manifest = present_manifest(segments);
    if (!manifest) return fail(manifest.error());
    manifest_ = std::move(*manifest);
    report_.lsn = manifest_.highest_lsn;
    const auto link = [&](std::string_view name, bool is_listed) -> Result<void> {
        auto linked = copies_.link_or_queue(path_in(segments.directory(), name), path_in(draft_, name));
        if (linked || linked.error().kind != ErrorKind::not_found) return linked;
        if (is_listed) report_.missing_files.emplace_back(name);
        return {};
    };
    for (const ManifestSegment& segment : manifest_.segments) {
        if (auto linked = link(segment_file_name(segment.id), true); !linked) return linked;
        // A missing hint file is made again from its segment by whoever opens the backup.
        if (auto linked = link(hint_file_name(segment.id), false); !linked) return linked;
        ++report_.segments;
        report_.bytes += segment.bytes;
    }
    for (const ManifestTable& table : manifest_.tables) {
        if (auto linked = link(table_file_name(table.id), true); !linked) return linked;
        ++report_.tables;
        report_.bytes += table.bytes;
    }
    for (const std::string_view name : others) {
        if (!disk_.exists(path_in(segments.directory(), name))) continue;
        if (auto linked = link(name, false); !linked) return linked;
    }
    TORC_CRASH_POINT("backup.after_links");
    return copies_.check_room(folder_of(draft_));
}

Result<bool> BackupJob::step() {
    Result<void> done = copies_.step();
    if (done && !copies_.empty()) return false;
    if (done) done = commit();
    if (done) return true;
    abandon();
    return fail(done.error());
}

Result<void> BackupJob::commit() {
    // Syncs the directory as well, and with it the names of the links and copies.
    if (auto stored = store_manifest(disk_, draft_, manifest_); !stored) return stored;
    TORC_CRASH_POINT("backup.before_rename");
    if (auto renamed = disk_.rename(draft_, report_.path); !renamed) return renamed;
    if (auto synced = disk_.sync_directory(folder_of(draft_)); !synced) return synced;
    TORC_CRASH_POINT("backup.after_rename");
    return {};
}

void BackupJob::abandon() {
    copies_.clear();
    (void)remove_draft(disk_, draft_);  // the next backup tries again
}

}  // namespace torc
