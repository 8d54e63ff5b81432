#include "node/leaderless/cleanup/expirer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr int64_t kKeysPerMs = 48;
constexpr size_t kKeysAtOnce = 512;  // of one shard
constexpr size_t kMaxReading = 64;   // shards
/// A key is tried again after this time if its read or its deletion has failed.
constexpr int64_t kAgainMs = 5'000;

/// For a cell that is due: true if the key itself stays.
bool outlives_fields(std::string_view cell, int64_t now_ms) {
    const CellView view = CellView::of_valid(cell);
    return view.type() == ValueType::hash &&
           (view.expire_at_ms() == kNoExpiry || view.expire_at_ms() > now_ms);
}

}  // namespace

Expirer::Expirer(WorkerCore& worker, PeerLayer& peers, CellCopy& copy, TableDues& table_dues)
    : peers_(peers),
      cluster_(peers.cluster),
      copy_(copy),
      table_dues_(table_dues),
      fields_(worker, [this](std::string_view key) { return expires_fields_of(key); }),
      next_shard_(peers.local.thread()) {}

void Expirer::on_timer() {
    const LocalReplica& local = peers_.local;
    if (!local.expires_actively() || local.writes_are_paused()) return;
    fields_.on_timer();
    shards_left_ = own_shards();
    for (DueBatch& batch : reading_) batch.awaits_tick = false;
}

unsigned Expirer::own_shards() const {
    return (kShards - peers_.local.thread() + peers_.local.threads() - 1) / peers_.local.threads();
}

bool Expirer::step(int64_t ms) {
    KeyAllowance allowance(ms * kKeysPerMs);
    const LocalReplica& local = peers_.local;
    if (!local.expires_actively() || local.writes_are_paused()) return false;
    std::erase_if(reading_, [&](DueBatch& batch) {
        return allowance.has_more() && !batch.awaits_tick && expire(batch, allowance);
    });
    while (shards_left_ != 0 && allowance.has_more() && reading_.size() < kMaxReading) {
        if (fields_.is_full()) {
            shards_left_ = 0;
            break;
        }
        --shards_left_;
        DueBatch batch{static_cast<ShardId>(next_shard_), peers_.clock.now_ms(), {}};
        next_shard_ += local.threads();
        if (next_shard_ >= kShards) next_shard_ = local.thread();
        if (!take_due(batch)) continue;
        // The steps go round until no shard has more, since one shard may hold most of the keys.
        if (batch.refs.size() >= kKeysAtOnce) shards_left_ = own_shards();
        if (!expire(batch, allowance)) reading_.push_back(std::move(batch));
    }
    return shards_left_ != 0 || !std::ranges::all_of(reading_, &DueBatch::awaits_tick);
}

bool Expirer::expires_leaderless(ShardId shard) const {
    return !has_only_linearizable_cells(peers_.plans.ring()) && peers_.own_copy.may_expire(shard) &&
           answers_for(peers_.plans.topology(), cluster_.self, shard);
}

bool Expirer::expires_linearizable(ShardId shard) const {
    return serves_group_of(peers_.plans.ring(), cluster_, shard);
}

bool Expirer::expires_fields_of(std::string_view key) const {
    const RingTable& ring = peers_.plans.ring();
    if (!peers_.local.expires_actively() || peers_.local.writes_are_paused() || is_switching_cell(ring, key))
        return false;
    const ShardId shard = shard_of(key_slot(key));
    return is_linearizable_cell(ring, key) ? expires_linearizable(shard) : expires_leaderless(shard);
}

bool Expirer::take_due(DueBatch& batch) {
    const int64_t now_ms = peers_.local.wall_ms();
    DueIndex& expiries = cluster_.dues[batch.shard].expiries;
    if ((expiries.next_ms() > now_ms && !table_dues_.has_due(batch.shard, TableDues::kExpiries, now_ms)) ||
        !(expires_leaderless(batch.shard) || expires_linearizable(batch.shard)))
        return false;
    ShardLock& lock = peers_.local.store().shard_lock(batch.shard);
    if (!lock.try_lock()) return false;
    expiries.take(batch.shard, now_ms, kKeysAtOnce, now_ms + kAgainMs, batch.refs);
    lock.unlock();
    if (batch.refs.size() < kKeysAtOnce) table_dues_.want(batch.shard, TableDues::kExpiries, now_ms);
    return !batch.refs.empty();
}

/// Deletes the batch's keys that have been read. Returns true when none is left.
bool Expirer::expire(DueBatch& batch, KeyAllowance& allowance) {
    const RingTable& ring = peers_.plans.ring();
    std::vector<std::string> leaderless = {"expire"}, linearizable = {"expire"};
    const auto visit = [&](std::string_view key, std::string_view cell) {
        if (is_switching_cell(ring, key)) return;
        if (outlives_fields(cell, peers_.local.wall_ms())) return fields_.add(0, key);
        (is_linearizable_cell(ring, key) ? linearizable : leaderless).emplace_back(key);
    };
    DueIndex& expiries = cluster_.dues[batch.shard].expiries;
    allowance.spend(copy_.visit_due(batch, expiries, allowance.left(), visit));
    const auto run = [this](const std::vector<std::string>& words) {
        ClusterCounters::add(cluster_.counters.expired, words.size() - 1);
        peers_.runner.run(&kExpireCommand, words, {}, [](std::string_view) {});
    };
    if (leaderless.size() > 1 && expires_leaderless(batch.shard)) run(leaderless);
    if (linearizable.size() > 1 && expires_linearizable(batch.shard)) run(linearizable);
    return batch.refs.empty() || peers_.clock.now_ms() - batch.begun_ms >= kAgainMs;
}

}  // namespace torc
