#include "node/leaderless/cleanup/table_dues.h"

#include <mutex>
#include <utility>

#include "base/hashing/hash.h"
#include "engine/key_cursor.h"
#include "keyspace/cells/shard_tally.h"

namespace torc {
namespace {

constexpr size_t kDuesPerReading = 512;
constexpr size_t kDuesPerJob = 4096;
constexpr size_t kDueBytesPerJob = size_t{1} << 20;
constexpr size_t kMaxDueReadings = 64;

/// Notes the due time of the key's present cell, unless the log has that cell and so it is noted already.
/// Returns the bytes that it has brought into memory, which it does only if `may_load`.
Result<size_t> note_table_due(CellStore& cells, const TableDue& due, bool may_load) {
    Store& store = cells.store();
    const std::lock_guard guard(store.shard_lock(shard_of(due.slot)));
    const auto key_of = [&](std::string_view name) {
        return KeyRef{name, hash64(name, store.hash_seed()), due.slot};
    };
    const KeyCursor cursor(store, 0, KeyCursor::LogReads::deferred);
    size_t bytes = 0;
    const auto walked = cursor.walk_hash(due.slot, due.hash, [&](const WalkedKey& key) {
        if (!key.is_sound() || key_of(key.key).hash != due.hash) return;
        cells.note_due_again(key_of(key.key), key.value);
        if (may_load && key.record == nullptr && cursor.load(key) != nullptr) bytes += key.value.size();
    });
    if (!walked) return fail(walked.error());
    return bytes;
}

}  // namespace

bool TableDues::has_due(ShardId shard, Kind kind, int64_t until_ms) const {
    const auto found = shards_.find(shard);
    if (found == shards_.end() || !found->second.of_kind[kind]) return false;
    const int64_t next_ms = found->second.of_kind[kind]->next_due_ms();
    return next_ms != kNoExpiry && next_ms <= until_ms;
}

void TableDues::want(ShardId shard, Kind kind, int64_t until_ms) {
    if (wanted_.size() >= kMaxDueReadings || !has_due(shard, kind, until_ms)) return;
    Cursors& cursors = shards_[shard];
    wanted_.push_back({shard, kind, until_ms, cursors.generation, std::move(*cursors.of_kind[kind])});
    cursors.of_kind[kind].reset();
}

void TableDues::on_timer() {
    if (peers_.local.is_loading() || (!shards_.empty() && !peers_.local.store().has_tables())) return;
    peers_.local.release_locks();
    follow_merges();
    if (job_ != nullptr) {
        if (!job_->is_finished.load(std::memory_order_acquire)) return;
        for (Reading& reading : job_->readings)
            if (Cursors& cursors = shards_[reading.shard]; cursors.generation == reading.generation)
                cursors.of_kind[reading.kind].emplace(std::move(reading.cursor));
        job_ = nullptr;
    }
    if (wanted_.empty()) return;
    job_ = std::make_shared<Job>();
    job_->readings = std::exchange(wanted_, {});
    peers_.local.host().run_blocking([job = job_, &store = peers_.local.store(), &cluster = peers_.cluster] {
        read({store, cluster}, *job);
        job->is_finished.store(true, std::memory_order_release);
    });
}

/// The cursors start again whenever references are dropped, so each dropped key's time is still ahead of
/// them.
void TableDues::follow_merges() {
    const LocalReplica& local = peers_.local;
    Store& store = local.store();
    for (unsigned number = local.thread(); number < kShards; number += local.threads()) {
        const auto shard = static_cast<ShardId>(number);
        Cursors& cursors =
            shards_.try_emplace(shard, Cursors{store.table_generation(shard), 0, {}}).first->second;
        if (store.table_generation(shard) == cursors.generation) continue;
        const std::unique_lock lock(store.shard_lock(shard), std::try_to_lock);
        if (!lock) continue;
        cursors = {cursors.first_generation, store.table_generation(shard), {}};
        const std::shared_ptr<const Table> table = store.table_reader(shard);
        if (table == nullptr) continue;
        for (auto& cursor : cursors.of_kind) cursor.emplace(table);
        if (cursors.generation != cursors.first_generation)
            CellStore(store, peers_.cluster).drop_dues_of_table(shard);
    }
}

void TableDues::read(CellStore cells, Job& job) {
    size_t dues_left = kDuesPerJob, bytes = 0;
    const size_t share = std::max(kDuesPerReading, kDuesPerJob / job.readings.size());
    for (Reading& reading : job.readings) {
        std::vector<TableDue> dues;
        // A failed read is tried again with the next job. Lost times come back when the table is rewritten.
        const TableDueCursor before = reading.cursor;
        (void)reading.cursor.take(reading.until_ms, std::min(share, dues_left), dues);
        dues_left -= dues.size();
        for (const TableDue& due : dues) {
            if (is_due_time_of_tombstone(due.at_ms) != (reading.kind == kTombstones)) continue;
            const auto loaded = note_table_due(cells, due, bytes < kDueBytesPerJob);
            if (!loaded) {
                reading.cursor = before;
                break;
            }
            bytes += *loaded;
        }
        if (dues_left == 0) return;
    }
}

}  // namespace torc
