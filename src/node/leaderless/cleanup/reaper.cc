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
constexpr unsigned kMaxReapsAtOnce = 8;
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
constexpr unsigned kMostEarlyAtOnce = 32, kMostBatchesOfShard = 128;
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
    const unsigned workers = peers_.local.threads();
    peers_.local.release_locks();
    std::erase_if(reading_, [this](Batch& batch) { return read_on(batch); });
    for (auto& [shard, keys] : std::exchange(halves_, {})) ask(shard, std::move(keys));
    round_runner_.on_timer();
    std::erase_if(confirmed_, [this](const Confirmed& confirmed) { return end_wait(confirmed); });
    const bool early = confirmed_bytes_ < kMostConfirmedBytes && wants_early_purge() && cluster_.rounds->begin_grace();
    unload_fresh(early && has_few_tombstones());
    const unsigned most = early ? kMostEarlyAtOnce : kMaxReapsAtOnce;
    for (unsigned n = 0; n < kShardsPerTick && running_ + reading_.size() < most; ++n) {
        if (n == 0 && (!everybody_is_up() || peers_.plans.ring().state().level_switch)) return;
        const auto shard = static_cast<ShardId>(next_shard_);
        const bool has_more = shard % workers == peers_.local.thread() && cluster_.settled(shard) &&
                              (has_linearizable_cells(peers_.plans.ring()) || purges_for_all(shard)) &&
                              take_due(shard, early);
        // All keys with one hash tag lie in one shard.
        if (has_more && ++batches_of_shard_ < kMostBatchesOfShard) continue;
        batches_of_shard_ = 0;
        next_shard_ = (next_shard_ + 1) % kShards;
    }
}

bool Reaper::has_few_tombstones() const {
    constexpr int64_t kMaxResidentBytes = 8 << 20, kShareOfMaxmemory = 16;
    const int64_t maxmemory = peers_.local.settings().maxmemory_bytes.load();
    return tombstone_bytes_ <= kMaxResidentBytes && (maxmemory == 0 || tombstone_bytes_ <= maxmemory / kShareOfMaxmemory);
}

/// Tombstones that will be purged within seconds may stay in memory, because the purge reads each twice.
void Reaper::unload_fresh(bool keeps_them) {
    const int64_t now = peers_.clock.now_ms();
    const bool all = now - unloaded_ms_ >= kFreshMs;
    if (all) unloaded_ms_ = now;
    const LocalReplica& local = peers_.local;
    for (unsigned shard = local.thread(); shard < kShards; shard += local.threads()) {
        const unsigned fresh = cluster_.dues[shard].fresh_count.load(std::memory_order_relaxed);
        if (fresh > (all ? 0 : kMostFresh)) copy_.unload_tombstones(static_cast<ShardId>(shard), keeps_them);
    }
}

/// True when there may be more.
bool Reaper::take_due(ShardId shard, bool early) {
    DueIndex& tombstones = cluster_.dues[shard].tombstones;
    const int64_t now_ms = peers_.local.wall_ms();
    const int64_t reap_after_ms = mutant("tombstone-reaped-early") ? 0 : early ? kEarlyMs : horizon_ms();
    const int64_t until_ms = now_ms - reap_after_ms - 1;
    if (tombstones.next_ms() > until_ms && !table_dues_.has_due(shard, TableDues::kTombstones, until_ms))
        return false;
    ShardLock& lock = peers_.local.store().shard_lock(shard);
    if (!lock.try_lock()) return false;
    Batch batch{shard, peers_.clock.now_ms(), {}, {}};
    const int64_t again_ms = early ? kEarlyAgainMs : std::max(kLeastAgainMs, horizon_ms() / kAgainPart);
    tombstones.take(shard, until_ms, kMostKeys, now_ms - reap_after_ms + again_ms, batch.refs);
    lock.unlock();
    const bool is_full = batch.refs.size() == kMostKeys;
    if (!is_full) table_dues_.want(shard, TableDues::kTombstones, until_ms);
    if (!batch.refs.empty() && !read_on(batch)) reading_.push_back(std::move(batch));
    return is_full;
}

/// True when all of the batch has been read, and the others are asked.
bool Reaper::read_on(Batch& batch) {
    const int64_t old_ms = peers_.local.wall_ms() - horizon_ms();
    copy_.visit_due(batch.shard, cluster_.dues[batch.shard].tombstones, batch.refs,
                    [&](std::string_view key, std::string_view cell) {
                        const CellView view = CellView::of_valid(cell);
                        const bool is_early = stamp_ms(view.newest()) >= old_ms && !mutant("tombstone-reaped-early");
                        if (!view.exists()) batch.keys.push_back({std::string(key), view.digest(), is_early});
                    });
    // What the disk refuses comes again.
    if (!batch.refs.empty() && peers_.clock.now_ms() - batch.begun_ms < kTimeoutMs) return false;
    if (has_linearizable_cells(peers_.plans.ring())) {
        purge_linearizable(batch.keys);
        if (!purges_for_all(batch.shard)) return true;
    }
    const auto kind_of = [this](const Key& key) { return std::pair(cluster_.placement.copies(key.name), key.is_early); };
    while (!batch.keys.empty()) {
        // One operation's keys have the same number of copies, and wait for the same.
        const auto kind = kind_of(batch.keys.front());
        const auto others = std::stable_partition(batch.keys.begin(), batch.keys.end(),
                                                  [&](const Key& key) { return kind_of(key) == kind; });
        std::vector<Key> keys(std::make_move_iterator(batch.keys.begin()), std::make_move_iterator(others));
        batch.keys.erase(batch.keys.begin(), others);
        ask(batch.shard, std::move(keys));
    }
    return true;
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

/// False while they have to wait. What isn't reaped comes again by the index.
bool Reaper::end_wait(const Confirmed& confirmed) {
    using Verdict = ReapingRounds::Verdict;
    const Verdict verdict = cluster_.rounds->verdict(confirmed.grace, confirmed.shard);
    if (verdict == Verdict::wait && peers_.clock.now_ms() - confirmed.since_ms < kMostConfirmedMs) return false;
    if (verdict == Verdict::reap) reap(confirmed.keys);
    confirmed_bytes_ -= bytes_of(confirmed.keys);
    return true;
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
