#include "node/leaderless/cleanup/reaper.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/config/config.h"
#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "control/ring/succession.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr unsigned kShardsPerTick = 64;
constexpr unsigned kMaxReapsAtOnce = 16;
constexpr size_t kMostKeys = 256;
constexpr size_t kLeastHalved = 32;
constexpr int64_t kTimeoutMs = 10'000;
constexpr int64_t kForgetMs = 1'000;
/// What the others don't agree on is tried again after this part of the horizon.
constexpr int64_t kAgainPart = 16;
constexpr int64_t kLeastAgainMs = 1'000;
/// A key that is deleted and soon written again, as a lock is, is still in memory then.
constexpr int64_t kFreshMs = 1'000;
constexpr unsigned kMostFresh = 16;  // of a shard
/// With early reaping: tombstones are asked for at this age, and again so much later if they are still there.
constexpr int64_t kEarlyMs = 1'000, kEarlyAgainMs = 8'000;
constexpr unsigned kMostEarlyAtOnce = 64, kMostBatchesOfShard = 128;
/// Of keys that wait for their rounds, on one worker. Beyond, no more are asked for.
constexpr size_t kMostConfirmedBytes = 4 << 20;
constexpr int64_t kMostConfirmedMs = 60'000;

}  // namespace

/// Tombstones of one shard, of keys with the same number of copies: asks all members, then tells them.
class Reaper::ReapOp final : public BusOp {
  public:
    ReapOp(Reaper& reaper, ShardId shard, std::vector<Key> keys)
        : reaper_(reaper), shard_(shard), keys_(std::move(keys)) {}
    ~ReapOp() override { --reaper_.running_; }

    bool start() {
        if (keys_.front().is_early) {
            grace_ = reaper_.cluster_.rounds->begin_grace();
            if (!grace_) return true;
        }
        const RingTable& ring = *reaper_.peers_.plans.topology().ring;
        ReadMessage ask{number, false, {}};
        for (const Key& key : keys_) ask.keys.push_back(key.name);
        for (const RingMember& member : ring.state().members) {
            if (member.id == reaper_.cluster_.self) continue;
            if (!reaper_.peers_.links.send(member.id, ask)) return true;
            waiting_.push_back(member.id);
        }
        return waiting_.empty() && reap();
    }

    bool on_read_reply(NodeId from, const ReadReply& reply) override {
        const auto at = std::ranges::find(waiting_, from);
        if (at == waiting_.end()) return false;
        waiting_.erase(at);
        const ReplicaDisks disks(reaper_.peers_.plans.topology(), reaper_.cluster_);
        if (disks.may_lose_what_it_has(from) || reaper_.peers_.local.log_is_failing()) return true;
        std::vector<uint64_t> same, nothing(keys_.size(), 0);
        for (const Key& key : keys_) same.push_back(key.digest);
        const bool owner = reaper_.peers_.plans.topology().ring->rank(from, shard_) <
                           reaper_.cluster_.placement.copies(keys_.front().name);
        const bool agrees =
            reply.status == BusStatus::done &&
            (reply.digest == combined_digest(same) || (!owner && reply.digest == combined_digest(nothing)));
        if (!agrees && !mutant("tombstone-reaped-early")) return halve();
        return waiting_.empty() && reap();
    }
    bool on_peer_lost(NodeId) override { return true; }

  private:
    /// One tombstone that somebody lacks shouldn't keep all the others.
    bool halve() {
        if (keys_.size() < kLeastHalved) return true;
        const auto middle = keys_.begin() + static_cast<ptrdiff_t>(keys_.size() / 2);
        reaper_.halves_.emplace_back(shard_, std::vector<Key>(keys_.begin(), middle));
        reaper_.halves_.emplace_back(shard_, std::vector<Key>(middle, keys_.end()));
        return true;
    }
    bool reap() {
        TORC_CHECK(waiting_.empty());  // Invariant 10
        if (grace_)
            reaper_.await_rounds(shard_, std::move(keys_), *grace_);
        else
            reaper_.reap(keys_);
        return true;
    }

    Reaper& reaper_;
    const ShardId shard_;
    std::vector<Key> keys_;
    std::optional<ReapingRounds::Grace> grace_;
    std::vector<NodeId> waiting_;
};

/// Tells the members to drop tombstones, and drops this node's last. A write made without the tombstone would
/// look like a race to the replicas that still have it.
class Reaper::ForgetOp final : public BusOp {
  public:
    ForgetOp(PeerLayer& peers, std::vector<std::string> words)
        : peers_(peers), words_(std::move(words)) {}

    bool start(ReapMessage message) {
        message.op = number;
        for (const RingMember& member : peers_.plans.topology().ring->state().members)
            if (member.id != peers_.cluster.self && peers_.links.send(member.id, message))
                waiting_.push_back(member.id);
        return waiting_.empty() && on_deadline();
    }
    bool on_ack(NodeId from, const AckMessage&) override { return on_peer_lost(from); }
    bool on_peer_lost(NodeId peer) override {
        std::erase(waiting_, peer);
        return waiting_.empty() && on_deadline();
    }
    bool on_deadline() override {
        peers_.runner.run(&kForgetCommand, words_, {}, [](std::string_view) {});
        return true;
    }
    bool may_hold_cells() const override { return false; }

  private:
    PeerLayer& peers_;
    const std::vector<std::string> words_;  // of the command that drops them here
    std::vector<NodeId> waiting_;
};

Reaper::Reaper(PeerLayer& peers, CellCopy& copy, TableDues& table_dues)
    : peers_(peers), cluster_(peers.cluster), copy_(copy), table_dues_(table_dues), round_runner_(peers) {}

bool Reaper::everybody_is_up() const {
    return mutant("tombstone-reaped-early") || peers_.plans.topology().everybody_is_up(cluster_.self);
}

bool Reaper::purges_for_all(ShardId shard) const {
    return answers_for(peers_.plans.topology(), cluster_.self, shard);
}

int64_t Reaper::horizon_ms() const {
    return peers_.local.settings().tombstone_horizon_seconds.load() * 1000;
}

/// Under `auto`, a few tombstones aren't worth the syncs. An early purge also makes a damaged directory
/// unusable, so the other members must be able to refill it.
bool Reaper::wants_early_purge() {
    if (const int64_t now = peers_.clock.now_ms(); now - counted_ms_ >= kEarlyMs) {
        counted_ms_ = now;
        tombstone_bytes_ = cluster_.tombstone_bytes();
    }
    if (!cluster_.rounds->is_automatic()) return true;
    const RingTable& ring = peers_.plans.ring();
    return tombstone_bytes_ >= cluster_.rounds->auto_threshold_bytes &&
           (ring.state().members.size() == 1 || can_replace_members(ring, cluster_.placement));
}

void Reaper::on_timer() {
    peers_.local.release_locks();
    round_runner_.on_timer();
    is_early_ =
        wants_early_purge() && confirmed_bytes_ < kMostConfirmedBytes && cluster_.rounds->begin_grace();
    shards_left_ = kShardsPerTick;
    for (DueBatch& batch : reading_) batch.awaits_tick = false;
    if (next_unloaded_ < kShards) return;
    next_unloaded_ = peers_.local.thread();
    unloads_all_ = peers_.clock.now_ms() - unloaded_ms_ >= kFreshMs;
    if (unloads_all_) unloaded_ms_ = peers_.clock.now_ms();
}

/// A few tombstones can wait, so the pace rises only as they pile up. Each of the three parts has the whole
/// allowance, since each key passes through all of them.
bool Reaper::step(int64_t ms) {
    constexpr int64_t kBytesPerTombstone = 48, kFew = 64'000, kDrainMs = 2'000, kMinKeysPerMs = 8,
                      kMaxKeysPerMs = 128;
    const int64_t tombstones = tombstone_bytes_ / kBytesPerTombstone / peers_.local.threads();
    const KeyAllowance allowance(ms *
                                 std::clamp((tombstones - kFew) / kDrainMs, kMinKeysPerMs, kMaxKeysPerMs));
    const bool unloads_more = unload_fresh(allowance), purges_more = purge_confirmed(allowance);
    return ask_about_due(allowance) || unloads_more || purges_more;
}

bool Reaper::ask_about_due(KeyAllowance allowance) {
    const bool may_ask = everybody_is_up() && !peers_.plans.ring().state().level_switch;
    const unsigned most = is_early_ ? kMostEarlyAtOnce : kMaxReapsAtOnce;
    for (; !halves_.empty() && allowance.has_more(); halves_.pop_back()) {
        allowance.spend(halves_.back().second.size());
        ask(halves_.back().first, std::move(halves_.back().second));
    }
    std::erase_if(reading_, [&](DueBatch& batch) {
        return allowance.has_more() && !batch.awaits_tick && read_on(batch, allowance);
    });
    if (!may_ask || running_ + reading_.size() >= most) shards_left_ = 0;
    for (; shards_left_ != 0 && allowance.has_more() && running_ + reading_.size() < most; --shards_left_) {
        const auto shard = static_cast<ShardId>(next_shard_);
        const bool has_more = shard % peers_.local.threads() == peers_.local.thread() &&
                              cluster_.settled(shard) &&
                              (has_linearizable_cells(peers_.plans.ring()) || purges_for_all(shard)) &&
                              take_due(shard, allowance);
        // All keys with one hash tag lie in one shard.
        if (has_more && ++batches_of_shard_ < kMostBatchesOfShard) continue;
        batches_of_shard_ = 0;
        next_shard_ = (next_shard_ + 1) % kShards;
    }
    return shards_left_ != 0 || !std::ranges::all_of(reading_, &DueBatch::awaits_tick) || !halves_.empty();
}

bool Reaper::has_few_tombstones() const {
    constexpr int64_t kMaxResidentBytes = 8 << 20, kShareOfMaxmemory = 8;
    const int64_t maxmemory = peers_.local.settings().maxmemory_bytes.load();
    return tombstone_bytes_ <= kMaxResidentBytes && (maxmemory == 0 || tombstone_bytes_ <= maxmemory / kShareOfMaxmemory);
}

/// Tombstones that will be purged within seconds may stay in memory, because the purge reads each twice.
bool Reaper::unload_fresh(KeyAllowance allowance) {
    constexpr unsigned kUnloadsPerKey = 4;  // an unload is cheaper, and no other node repeats it
    // A cache soon has enough of them for an early purge, and its eviction unloads the others.
    const bool keeps_them = (is_early_ || peers_.local.evicts()) && has_few_tombstones();
    for (; next_unloaded_ < kShards && allowance.has_more(); next_unloaded_ += peers_.local.threads()) {
        const unsigned fresh = cluster_.dues[next_unloaded_].fresh_count.load(std::memory_order_relaxed);
        if (fresh <= (unloads_all_ ? 0 : kMostFresh)) continue;
        copy_.unload_tombstones(static_cast<ShardId>(next_unloaded_), keeps_them);
        if (!keeps_them) allowance.spend(fresh / kUnloadsPerKey);
    }
    return next_unloaded_ < kShards;
}

/// True when there may be more.
bool Reaper::take_due(ShardId shard, KeyAllowance& allowance) {
    DueIndex& tombstones = cluster_.dues[shard].tombstones;
    const int64_t now_ms = peers_.local.wall_ms();
    const int64_t reap_after_ms = mutant("tombstone-reaped-early") ? 0 : is_early_ ? kEarlyMs : horizon_ms();
    const int64_t until_ms = now_ms - reap_after_ms - 1;
    if (tombstones.next_ms() > until_ms && !table_dues_.has_due(shard, TableDues::kTombstones, until_ms))
        return false;
    ShardLock& lock = peers_.local.store().shard_lock(shard);
    if (!lock.try_lock()) return false;
    DueBatch batch{shard, peers_.clock.now_ms(), {}};
    const int64_t again_ms = is_early_ ? kEarlyAgainMs : std::max(kLeastAgainMs, horizon_ms() / kAgainPart);
    tombstones.take(shard, until_ms, kMostKeys, now_ms - reap_after_ms + again_ms, batch.refs);
    lock.unlock();
    const bool is_full = batch.refs.size() == kMostKeys;
    if (!is_full) table_dues_.want(shard, TableDues::kTombstones, until_ms);
    if (!batch.refs.empty() && !read_on(batch, allowance)) reading_.push_back(std::move(batch));
    return is_full;
}

/// Asks the others about the tombstones that have been read. Returns true when none is left.
bool Reaper::read_on(DueBatch& batch, KeyAllowance& allowance) {
    const int64_t old_ms = peers_.local.wall_ms() - horizon_ms();
    std::vector<Key> keys;
    const auto visit = [&](std::string_view key, std::string_view cell) {
        const CellView view = CellView::of_valid(cell);
        const bool is_early = stamp_ms(view.newest()) >= old_ms && !mutant("tombstone-reaped-early");
        if (!view.exists()) keys.push_back({std::string(key), view.digest(), is_early});
    };
    DueIndex& tombstones = cluster_.dues[batch.shard].tombstones;
    allowance.spend(copy_.visit_due(batch, tombstones, allowance.left(), visit));
    const bool has_linearizable = has_linearizable_cells(peers_.plans.ring());
    if (has_linearizable) purge_linearizable(keys);
    if (!has_linearizable || purges_for_all(batch.shard)) ask_by_kind(batch.shard, std::move(keys));
    // The index names a tombstone again if the disk fails to read it.
    return batch.refs.empty() || peers_.clock.now_ms() - batch.begun_ms >= kTimeoutMs;
}

void Reaper::ask_by_kind(ShardId shard, std::vector<Key> keys) {
    const auto kind_of = [this](const Key& key) { return std::pair(cluster_.placement.copies(key.name), key.is_early); };
    while (!keys.empty()) {
        // One operation's keys have the same number of copies, and wait for the same.
        const auto kind = kind_of(keys.front());
        const auto others = std::stable_partition(keys.begin(), keys.end(),
                                                  [&](const Key& key) { return kind_of(key) == kind; });
        ask(shard, {std::make_move_iterator(keys.begin()), std::make_move_iterator(others)});
        keys.erase(keys.begin(), others);
    }
}

/// Takes the tombstones of linearizable keys out of `keys`, and drops them on this node. No older value can be
/// merged into such a key, so no other member is asked.
void Reaper::purge_linearizable(std::vector<Key>& keys) {
    std::vector<std::string> words = {"forget"};
    const size_t purged = std::erase_if(keys, [&](const Key& key) {
        if (!is_linearizable_cell(peers_.plans.ring(), key.name)) return false;
        words.push_back(key.name);
        append_le<uint64_t>(words.emplace_back(), key.digest);
        return true;
    });
    if (purged == 0) return;
    ClusterCounters::add(cluster_.counters.tombstones_reaped, purged);
    peers_.runner.run(&kForgetCommand, words, {}, [](std::string_view) {});
}

void Reaper::ask(ShardId shard, std::vector<Key> keys) {
    ++running_;
    const uint64_t number =
        peers_.ops.add(std::make_unique<ReapOp>(*this, shard, std::move(keys)), kTimeoutMs).number;
    peers_.ops.step(number, [](BusOp& op) { return static_cast<ReapOp&>(op).start(); });
}

size_t Reaper::bytes_of(const std::vector<Key>& keys) {
    size_t bytes = sizeof(Confirmed);
    for (const Key& key : keys) bytes += sizeof key + key.name.size();
    return bytes;
}

void Reaper::await_rounds(ShardId shard, std::vector<Key> keys, ReapingRounds::Grace grace) {
    cluster_.rounds->confirmed(grace);
    confirmed_bytes_ += bytes_of(keys);
    confirmed_.push_back({shard, std::move(keys), grace, peers_.clock.now_ms()});
}

/// The oldest wait ends first. Tombstones that aren't purged come again by the index.
bool Reaper::purge_confirmed(KeyAllowance allowance) {
    using Verdict = ReapingRounds::Verdict;
    for (; !confirmed_.empty(); confirmed_.pop_front()) {
        const Confirmed& confirmed = confirmed_.front();
        const Verdict verdict = cluster_.rounds->verdict(confirmed.grace, confirmed.shard);
        if (verdict == Verdict::wait && peers_.clock.now_ms() - confirmed.since_ms < kMostConfirmedMs) break;
        if (!allowance.has_more()) return true;
        if (verdict == Verdict::reap) {
            reap(confirmed.keys);
            allowance.spend(confirmed.keys.size());
        }
        confirmed_bytes_ -= bytes_of(confirmed.keys);
    }
    return false;
}

void Reaper::reap(const std::vector<Key>& keys) {
    ReapMessage message;
    std::vector<std::string> words = {"forget"};
    for (const Key& key : keys) {
        message.keys.emplace_back(key.name, key.digest);
        char digest[8];
        store_le<uint64_t>(digest, key.digest);
        words.push_back(key.name);
        words.emplace_back(digest, sizeof digest);
    }
    ClusterCounters::add(cluster_.counters.tombstones_reaped, keys.size());
    ForgetOp& op = peers_.ops.add(std::make_unique<ForgetOp>(peers_, std::move(words)), kForgetMs);
    if (op.start(std::move(message))) peers_.ops.remove(op.number);
}

}  // namespace torc
