#include "node/local/saving/backup_runner.h"

#include <utility>

#include "base/io/log.h"
#include "cluster/paxos/numbering_file.h"
#include "control/control_plane.h"
#include "engine/maintenance/backup.h"
#include "engine/table/table.h"
#include "export/function_file.h"
#include "export/index_file.h"
#include "node/local/core/node_core.h"
#include "node/local/core/shared_users.h"
#include "node/local/core/worker_core.h"
#include "node/local/saving/rdb_file.h"
#include "node/local/saving/rdb_save.h"
#include "node/local/saving/redis_files.h"
#include "node/local/saving/restored_setup.h"
#include "node/local/saving/save_points.h"

namespace torc {
namespace {

/// After a failed save: the next attempt may write all data again, and fail likewise.
constexpr int64_t kSavePointRetryMs = 60'000;

/// A table that was deleted while the server had it open can still be read, so a merge restores it.
void rewrite_if_open(Store& store, std::string_view file_name) {
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const auto table = store.table_reader(shard); table != nullptr && table->id() == table_id_of(file_name))
            store.rewrite_table_soon(shard);
}

Result<void> store_ring_numbering(const NodeCore& node) {
    if (node.cluster == nullptr) return {};
    const auto ring = node.cluster->topology()->ring;
    if (ring->state().cluster_id == 0) return {};
    return store_numbering(node.environment.disk, node.config.text("dir"), ring->state().databases,
                           ring->state().colocation.has_had_rules());
}

}  // namespace

BackupRunner::BackupRunner(NodeCore& node)
    : node_(node), last_end_s_(node.environment.clock.wall_ms() / 1000) {}

BackupRunner::~BackupRunner() = default;

Lsn BackupRunner::synced_lsn() const {
    return node_.loading.load() ? 0 : node_.store->log().synced_lsn();
}

Lsn BackupRunner::last_lsn() const {
    return node_.loading.load() ? 0 : node_.store->log().last_lsn();
}

Result<bool> BackupRunner::start_backup(bool schedule) {
    if (node_.loading.load())
        return fail(ErrorKind::refused, "LOADING Redis is loading the dataset in memory");
    if (running_.exchange(true)) {
        if (!schedule) return false;
        again_ = true;
        // Whoever takes `again_` begins the next one: the thread that ends the present one, or we, who were
        // too late for it.
        if (running_.load() || !again_.exchange(false)) return false;
        return start_backup(true);
    }
    started_s_ = node_.environment.clock.wall_ms() / 1000;
    wanted_ = true;
    if (node_.maintenance_wanted) node_.maintenance_wanted();
    return true;
}

bool BackupRunner::run_if_wanted() {
    folders_.step();
    if (wanted_.exchange(false))
        begin_save(true);
    else if (point_wanted_.exchange(false) && backup_ == nullptr && rdb_ == nullptr &&
             !node_.importing.load() && node_.environment.clock.monotonic_ns() / 1'000'000 >= next_point_ms_)
        begin_save(false);
    if (backup_ != nullptr) continue_backup();
    if (rdb_ != nullptr) {
        const auto is_done = rdb_->step();
        if (!is_done || *is_done) end_save(is_done ? Result<void>() : fail(is_done.error()));
    }
    if (stop_after_.load() && !running_.load()) end_process();
    return backup_ != nullptr || rdb_ != nullptr;
}

/// Everything is saved first. Without a log there's nothing to save, but for the backup that was asked for.
void BackupRunner::end_process() {
    Result<void> saved;
    if (stops_with_backup_.load() && !last_ok_.load()) saved = fail(ErrorKind::io, "the backup failed");
    if (Log& log = node_.store->log(); saved && node_.store->log_enabled()) {
        saved = log.sync();  // of what could be written
        if (saved && log.written_lsn() < log.last_lsn()) saved = fail(ErrorKind::io, log.state_message());
    }
    if (!stop_after_.exchange(false)) return;  // aborted meanwhile
    if (saved || node_.replies_wait_for_log() || stops_in_any_case_.load()) return hand_over_and_stop();
    log_warning(
        "Not shutting down: the data in memory can't be saved ({}). SHUTDOWN NOSAVE stops the server anyway",
        saved.error().message);
    ended_.fetch_add(1);
}

void BackupRunner::hand_over_and_stop() {
    const int64_t timeout_ms = std::stoll(node_.config.text("shutdown-timeout")) * 1000;
    const bool has_peers = node_.cluster != nullptr && !node_.cluster->topology()->peers.empty();
    if (!has_peers || node_.loading.load() || stops_at_once_.load() || timeout_ms == 0)
        return node_.request_stop();
    node_.is_stopping = true;
    node_.control->leave(timeout_ms, node_.environment.request_stop);
}

bool BackupRunner::save_is_due() {
    if (node_.importing.load()) return false;
    const int64_t now_s = node_.environment.clock.wall_ms() / 1000;
    if (std::exchange(looked_at_s_, now_s) == now_s) return false;
    if (last_end_s_.load() > now_s + 1) last_end_s_ = now_s;  // the clock was set back
    changes_when_due_ = node_.total_changes();
    return save_point_reached(node_.config.text("save"), now_s - last_end_s_.load(),
                              changes_when_due_ - changes_at_save_.load());
}

void BackupRunner::note_save(bool good) {
    Disk& disk = node_.environment.disk;
    if (good && (saves_write_rdb(disk, node_.config) || has_rdb(disk, node_.config))) {
        point_wanted_ = true;
        if (node_.maintenance_wanted) node_.maintenance_wanted();
        return;
    }
    last_save_ok_ = good;
    if (good && !running_.load()) note_saved(changes_when_due_);
}

void BackupRunner::note_saved(uint64_t changes) {
    last_end_s_ = node_.environment.clock.wall_ms() / 1000;
    changes_at_save_ = changes;
    saves_.fetch_add(1);
}

void BackupRunner::begin_save(bool is_backup) {
    rdb_ = nullptr;
    is_backup_ = is_backup;
    lacks_keys_ = false;
    began_ms_ = node_.environment.clock.wall_ms();
    changes_at_begin_ = node_.total_changes();
    if (!is_backup) return begin_rdb();
    if (const auto begun = begin_backup(); !begun) end_save(begun);
}

void BackupRunner::begin_rdb() {
    lsn_at_begin_ = last_lsn();
    Disk& disk = node_.environment.disk;
    if (!saves_write_rdb(disk, node_.config))  // an unfinished import still needs its file
        return end_save(node_.importing.load() ? Result<void>() : retire_rdb(disk, node_.config));
    rdb_ = std::make_unique<RdbSave>(node_);
}

Result<void> BackupRunner::begin_backup() {
    Disk& disk = node_.environment.disk;
    if (auto stored = store_ring_numbering(node_); !stored) return stored;
    // Without a log there's nothing to link to: it's switched on for as long as the backup takes, which
    // begins it with a base of everything.
    const bool only_for_this = !node_.store->log_enabled();
    Result<void> logged;
    if (only_for_this) logged = node_.store->set_log_enabled(true);
    const std::string_view others[] = {kFunctionFileName, kIndexCatalogFileName, kNumberingFileName};
    const std::string target = backup_path(disk, node_.store->segments().directory(), began_ms_);
    auto job = logged ? BackupJob::begin(node_.store->segments(), node_.store->log(), target, others)
                      : fail(logged.error());
    if (only_for_this) (void)node_.store->set_log_enabled(node_.wants_log());
    if (!job) return fail(job.error());
    if (auto saved = save_setup_in((*job)->draft(), node_); !saved) {
        (*job)->abandon();
        return saved;
    }
    backup_ = std::move(*job);
    return {};
}

void BackupRunner::continue_backup() {
    const auto is_done = backup_->step();
    if (is_done && !*is_done) return;
    const std::unique_ptr<BackupJob> ended = std::move(backup_);
    if (!is_done) return end_save(fail(is_done.error()));
    note_backup(ended->report());
    begin_rdb();
}

void BackupRunner::note_backup(const BackupReport& made) {
    log_notice("backup of {} bytes in {} segments written to {} in {} ms", made.bytes, made.segments,
               made.path, node_.environment.clock.wall_ms() - began_ms_);
    lacks_keys_ = !made.missing_files.empty();
    for (const std::string& name : made.missing_files) {
        log_warning(
            "{} lacks the keys in {}, which is missing. Put the file back, or run `torc check --repair`",
            made.path, name);
        rewrite_if_open(*node_.store, name);
    }
    folders_.note_newest(made.path);
}

void BackupRunner::end_save(const Result<void>& saved) {
    lacks_keys_ |= rdb_ != nullptr && rdb_->lacks_keys();
    const bool was_at_rdb = std::exchange(rdb_, nullptr) != nullptr;
    if (!saved && was_at_rdb)
        log_warning("backup failed: {} is NOT current: {}", rdb_path(node_.config), saved.error().message);
    else if (!saved)
        log_warning("backup failed: {}", saved.error().message);
    // A client that has just asked for a backup must not take an older save point's end for its end.
    if (saved && (is_backup_ || !running_.load())) note_saved(changes_at_begin_);
    last_save_ok_ = saved.has_value() && !lacks_keys_;
    point_wanted_ = false;
    next_point_ms_ = saved ? 0 : node_.environment.clock.monotonic_ns() / 1'000'000 + kSavePointRetryMs;
    if (!is_backup_) return;
    last_lacks_keys_ = lacks_keys_;
    last_ok_ = saved.has_value();
    last_duration_s_ = (node_.environment.clock.wall_ms() - began_ms_) / 1000;
    running_ = false;
    // Who waits for a shutdown is told when that is called off.
    if (!stop_after_.load()) ended_.fetch_add(1);
    if (again_.exchange(false)) (void)start_backup(false);
}

void BackupRunner::save_rdb_at_exit() {
    const bool is_current =
        is_backup_ && backup_ == nullptr && rdb_ == nullptr && last_ok_.load() && lsn_at_begin_ == last_lsn();
    if (const std::unique_ptr<BackupJob> unfinished = std::move(backup_)) unfinished->abandon();
    rdb_ = nullptr;
    const bool is_due = stops_with_backup_.load() ? !is_current : !node_.config.text("save").empty();
    if (!is_due || !saves_at_exit_.load() || node_.importing.load()) return;
    Disk& disk = node_.environment.disk;
    Result<bool> is_done = false;
    if (saves_write_rdb(disk, node_.config)) {
        // First, in case the process is killed for taking too long. Node::shutdown() reports an error.
        if (node_.store->log_enabled()) (void)node_.store->log().sync();
        for (RdbSave save(node_); is_done && !*is_done;) is_done = save.step();
    } else if (const auto retired = retire_rdb(disk, node_.config); !retired) {
        is_done = fail(retired.error());
    }
    if (!is_done) log_warning("{} is NOT current: {}", rdb_path(node_.config), is_done.error().message);
}

Result<void> BackupRunner::commit_users() {
    return node_.shared_users != nullptr ? node_.shared_users->commit_with_configuration() : Result<void>();
}

Result<void> BackupRunner::retire_append_only_files() {
    const std::lock_guard guard(retire_mutex_);
    Disk& disk = node_.environment.disk;
    for (const std::string& path : redis_append_only_files(disk, node_.config))
        if (auto renamed = rename_to_stale(disk, node_.config, path, "Torc writes no append-only files"); !renamed)
            return fail(renamed.error().kind, "ERR " + renamed.error().message);
    return {};
}

Result<void> BackupRunner::request_shutdown(const ShutdownWish& wish) {
    const bool loses_nothing = node_.loading.load() || node_.replies_wait_for_log();
    saves_at_exit_ = !wish.nosave;
    stops_with_backup_ = wish.save;
    stops_at_once_ = wish.now;
    if (wish.nosave && !loses_nothing) node_.leaves_unsaved = true;
    if (wish.nosave || (loses_nothing && !wish.save)) {
        hand_over_and_stop();
        return {};
    }
    stops_in_any_case_ = wish.force;
    if (wish.save) (void)start_backup(true);
    stop_after_ = true;
    if (node_.maintenance_wanted) node_.maintenance_wanted();
    return {};
}

bool BackupRunner::abort_shutdown() {
    const bool was_pending = stop_after_.exchange(false);
    if (was_pending) ended_.fetch_add(1);
    return was_pending;
}

}  // namespace torc
