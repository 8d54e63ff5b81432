#include "node/local/saving/rdb_save.h"

#include <fmt/format.h>

#include "base/io/copy_queue.h"
#include "base/io/log.h"
#include "engine/all_shards_locked.h"
#include "node/local/core/node_core.h"
#include "node/local/psync/snapshots.h"
#include "node/local/saving/rdb_file.h"

namespace torc {
namespace {

constexpr unsigned kRdbBucketsPerStep = 512;  // then compaction has its turn
/// One large sync at the end would hold up the log's syncs.
constexpr uint64_t kMaxUnsyncedRdbBytes = 32 << 20;

}  // namespace

RdbSave::RdbSave(NodeCore& node)
    : node_(node), draft_(node.environment.disk, node.config.text("dir") + "/save.rdb.tmp") {}

RdbSave::~RdbSave() {
    if (snapshot_runs_) {
        node_.snapshots->for_save.give_up();
        end_snapshot();
    }
}

void RdbSave::end_snapshot() {
    snapshot_runs_ = false;
    node_.snapshots->note_end();
}

Result<void> RdbSave::begin() {
    if (++attempts_ > kMaxAttempts)
        return fail(ErrorKind::busy,
                    fmt::format("FLUSHALL, FLUSHDB or SWAPDB interrupted it {} times", kMaxAttempts));
    if (auto begun = draft_.begin(rdb_path(node_.config), Readers::all); !begun) return begun;
    out_.emplace([this](std::string_view piece) { return write(piece); });

    const AllShardsLocked locks(*node_.store);
    if (node_.importing.load()) return fail(ErrorKind::busy, "the node's data is still being loaded");
    node_.snapshots->begin(node_.snapshots->for_save, *out_);
    snapshot_runs_ = true;
    return {};
}

Result<void> RdbSave::write(std::string_view piece) {
    auto written = draft_.append(piece);
    if (!written) write_failed_ = true;
    return written;
}

Result<bool> RdbSave::step() {
    if (!snapshot_runs_)
        if (auto begun = begin(); !begun) return fail(begun.error());
    Snapshot& snapshot = node_.snapshots->for_save;
    const Snapshot::State state = snapshot.step(kRdbBucketsPerStep);
    if (state == Snapshot::State::goes_on && !write_failed_) {
        if (draft_.unsynced_bytes() < kMaxUnsyncedRdbBytes) return false;
        if (auto synced = draft_.sync(); !synced) return fail(synced.error());
        return false;
    }
    if (state == Snapshot::State::goes_on) snapshot.give_up();
    end_snapshot();
    if (state == Snapshot::State::failed) return fail(snapshot.error());
    if (state == Snapshot::State::spoiled && !write_failed_) return false;
    if (auto finished = finish(); !finished) return fail(finished.error());
    return true;
}

bool RdbSave::lacks_keys() const {
    return node_.snapshots->for_save.unreadable() != 0;
}

/// The present file may have the only copy of the lost keys.
Result<void> RdbSave::keep_last_complete_file() {
    Disk& disk = node_.environment.disk;
    const std::string path = rdb_path(node_.config), kept = path + ".before-loss";
    if (!lacks_keys())
        return disk.exists(kept) ? rename_to_stale(disk, node_.config, kept, "saves are complete again")
                                 : Result<void>();
    log_warning("{} is written without keys that are damaged on disk; see `torc check`", path);
    if (disk.exists(kept) || !is_own_rdb(disk, node_.config)) return {};
    log_warning("The previous file is kept as {}", kept);
    if (auto linked = link_or_copy(disk, path, kept); !linked) return linked;
    return disk.sync_directory(node_.config.text("dir"));
}

Result<void> RdbSave::finish() {
    if (auto ended = out_->end(); !ended) return ended;  // also tells of an earlier write's error
    if (auto kept = keep_last_complete_file(); !kept) return kept;
    if (auto synced = draft_.sync(); !synced) return synced;
    if (auto installed = install_rdb(node_.environment.disk, node_.config, draft_); !installed)
        return installed;
    log_notice("{} keys, {} bytes written to {}", out_->keys(), draft_.bytes(), rdb_path(node_.config));
    return {};
}

}  // namespace torc
