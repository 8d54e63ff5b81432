#include "node/leaderless/repair/shard_sync.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/config/config.h"
#include "base/io/log.h"
#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "consensus/group_table.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/leaderless/transfer/whole_cell_ops.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "repl/merkle/merkle.h"

namespace torc {
namespace {

constexpr unsigned kMostAtOnce = 16;
/// Owners that are taken for dead are settled without after so long, and so long after this node's start.
constexpr int64_t kShowUpMs = 2'000;
constexpr int64_t kWatchMs = 500;

ReplicaDisks disks_of(const PeerLayer& peers) {
    return {peers.plans.topology(), peers.cluster};
}

}  // namespace

ShardSync::ShardSync(WorkerCore& worker, PeerLayer& peers, Reconciler& reconciler)
    : peers_(peers),
      cluster_(peers.cluster),
      local_(peers.local),
      copy_(worker, peers, reconciler),
      exchanges_(peers, copy_),
      handoff_comparisons_(peers, exchanges_),
      table_dues_(peers),
      reaper_(peers, copy_, table_dues_),
      trimmer_(peers, copy_),
      expirer_(worker, peers, copy_, table_dues_),
      catch_up_(peers, compare_at_once(Goal::own_copy)),
      backer_fetch_(peers, compare_at_once(Goal::own_copy)),
      lease_verifier_(peers, compare_at_once(Goal::equal_copies)),
      table_repair_(
          peers,
          [this](ShardId shard, std::function<void(bool)> done) {
              want_repair(shard, [done = std::move(done)](const Repaired& result) { done(result.complete); });
          }),
      shards_(kShards),
      next_shard_(local_.thread()),
      born_ms_(peers.clock.now_ms()) {}

ShardSync::~ShardSync() = default;

CatchUp::Compare ShardSync::compare_at_once(Goal goal) {
    return [this, goal](ShardId shard, NodeId owner, std::function<void(bool)> done) {
        local_.release_locks();
        exchanges_.compare(shard, owner, goal,
                           [done = std::move(done)](bool good, const Exchange&) { done(good); });
    };
}

void ShardSync::on_timer() {
    const int64_t now = peers_.clock.now_ms();
    const int64_t rate = local_.settings().transfer_bytes_per_second.load() / local_.threads();
    peers_.transfer_rate.refill(rate, now);
    spread_what_came_along();
    start_more();
    catch_up_.on_timer();
    backer_fetch_.on_timer();
    expirer_.on_timer();
    reaper_.on_timer();
    table_dues_.on_timer();
    table_repair_.on_timer();
    trimmer_.on_timer();
    watch_comparisons();
    copy_.age_cold(now);
    cleanup_pace_.wake(now);
}

void ShardSync::clean_up() {
    if (const int64_t ms = cleanup_pace_.take_ms(peers_.clock.now_ms()); ms > 0) {
        local_.release_locks();
        const bool expires_more = expirer_.step(ms), reaps_more = reaper_.step(ms);
        if (!expires_more && !reaps_more) return cleanup_pace_.rest();
        copy_.fetch({});
    }
    local_.host().wake_within(CleanupPace::kStepMs);
}

void ShardSync::spread_what_came_along() {
    const RingState& ring = peers_.plans.topology().ring->state();
    if (ring.cluster_id == 0 || ring.move || ring.cluster_id == spread_in_ ||
        !peers_.plans.topology().ring->is_member(cluster_.self))
        return;
    spread_in_ = ring.cluster_id;
    if (ring.members.size() == 1) return;
    for (unsigned shard = local_.thread(); shard < kShards; shard += local_.threads())
        if (cluster_.cells[shard].bytes.load(std::memory_order_relaxed) > 0)
            want_repair(static_cast<ShardId>(shard), [](const Repaired&) {});
}

void ShardSync::watch_comparisons() {
    const int64_t now = peers_.clock.now_ms();
    if (now < next_watch_ms_) return;
    next_watch_ms_ = now + kWatchMs;
    const RingTable& ring = *peers_.plans.topology().ring;
    const ShardSet& owned = ring.owned(cluster_.self);
    unsigned divergent = 0;
    int64_t oldest_ms = 0;
    for (unsigned s = local_.thread(); s < kShards; s += local_.threads()) {
        if (!owned[s] || ring.owners(static_cast<ShardId>(s)).size() < 2) continue;
        if (has_only_linearizable_cells(ring)) break;
        const ShardState& state = shards_[s];
        divergent += state.equal ? 0 : 1;
        const int64_t ms = state.last_ms != 0 ? state.last_ms : born_ms_;
        if (oldest_ms == 0 || ms < oldest_ms) oldest_ms = ms;
    }
    divergent_.store(divergent, std::memory_order_relaxed);
    oldest_comparison_ms_.store(oldest_ms, std::memory_order_relaxed);
}

bool ShardSync::wants(ShardId shard, bool ours, const ShardState& state, int64_t now) const {
    if (now < state.retry_ms || state.running != 0 || state.handing_off) return false;
    if (!ours && mutant("hints-not-restarted")) return false;
    if (!ours) {
        const int64_t bytes = cluster_.cells[shard].bytes.load(std::memory_order_relaxed);
        return bytes > 0 && bytes != state.kept_bytes;
    }
    if (disks_of(peers_).yields(shard)) return repairs_.contains(shard);
    if (!is_compared_in_time(shard, state, now)) return true;
    return !cluster_.placement.is_plain() && cluster_.foreign(*peers_.plans.topology().ring, shard).bytes > 0;
}

/// Of an owned shard: does nothing call for a comparison at the moment?
bool ShardSync::is_compared_in_time(ShardId shard, const ShardState& state, int64_t now) const {
    return cluster_.settled(shard) && !repairs_.contains(shard) && !is_due(state, now);
}

bool ShardSync::is_due(const ShardState& state, int64_t now) const {
    return now - state.last_ms > local_.settings().anti_entropy_seconds.load() * 1000;
}

void ShardSync::start_more() {
    if (local_.is_loading() || !peers_.transfer_rate.has_room()) return;
    const int64_t now = peers_.clock.now_ms();
    const RingTable& ring = *peers_.plans.topology().ring;
    const ShardSet ours = ring.owned(cluster_.self) | ring.next_owned(cluster_.self);
    if (has_only_linearizable_cells(ring)) return settle_without_comparing(ours);
    for (unsigned n = 0; n < kShards / local_.threads() && running_ < kMostAtOnce; ++n) {
        const auto shard = static_cast<ShardId>(next_shard_);
        next_shard_ += local_.threads();
        if (next_shard_ >= kShards) next_shard_ = local_.thread();
        ShardState& state = shards_[shard];
        offer_again(state, ring.epoch());
        if (wants(shard, ours[shard], state, now)) (void)start_one(shard, state, now);
    }
}

/// True if this node's copy has reached the term of its group's leader.
bool ShardSync::follows_leader(ShardId shard) const {
    SharedGroup* const group = group_of_shard(peers_.plans.ring(), cluster_, shard);
    if (group == nullptr || group->leader() == 0) return false;
    const GroupStatus status = group->lock()->status();
    return status.last.term == status.term && !status.is_transferring && !status.is_amnesiac;
}

/// The groups keep all copies equal, so there is nothing to compare or to hand off.
void ShardSync::settle_without_comparing(const ShardSet& ours) {
    const int64_t now = peers_.clock.now_ms();
    for (unsigned s = local_.thread(); s < kShards; s += local_.threads()) {
        const auto shard = static_cast<ShardId>(s);
        shards_[shard].last_ms = now;
        shards_[shard].equal = true;
        offer_again(shards_[shard], peers_.plans.ring().epoch());
        if (ours[shard] && !cluster_.settled(shard) && !disks_of(peers_).yields(shard) && follows_leader(shard))
            cluster_.settle(shard);
    }
    while (!repairs_.empty()) end_repair(repairs_.begin()->first, ours[repairs_.begin()->first]);
}

/// Does a comparison with that owner, begun now, prove anything for long? What a thread of it writes before it
/// sends to this node is in none that has begun, and never comes by itself.
bool ShardSync::would_prove(ShardId shard, const ShardState& state, NodeId owner) const {
    return cluster_.settled(shard) || peers_.sources.gets_writes_of(owner, state.begun_ms);
}

/// A replica with a faulty disk can't finish a comparison. It counts as down while the others are a majority.
bool ShardSync::is_left_out(ShardId shard, NodeId owner) const {
    const ReplicaDisks disks = disks_of(peers_);
    return disks.state_of(owner) != DiskState::healthy && disks.has_healthy_majority(shard);
}

bool ShardSync::start_one(ShardId shard, ShardState& state, int64_t now) {
    const RingTable& ring = *peers_.plans.topology().ring;
    if (!ring.owns(cluster_.self, shard) && !ring.will_own(cluster_.self, shard)) {
        if (repairs_.contains(shard)) end_repair(shard, false);
        hand_off(shard, state);
        return true;
    }
    if (is_compared_in_time(shard, state, now)) {
        hand_off(shard, state);
        return true;
    }
    const uint64_t unsettles = cluster_.unsettle_count();
    if (state.unsettles != unsettles) {
        state.unsettles = unsettles;
        state.begun_ms = now;
        state.compared_ms.clear();
    }
    settle_if_proven(shard, state);
    // Whoever a repair waits for, or hasn't been compared with yet, else the one whose turn is longest ago.
    NodeId best = next_of_repair(shard);
    int64_t best_ms = INT64_MAX;
    for (const NodeId owner : best == 0 ? ring.owners(shard) : std::span<const NodeId>()) {
        if (owner == cluster_.self || is_left_out(shard, owner)) continue;
        const Peer* peer = peers_.plans.topology().peer(owner);
        if (peer == nullptr || peer->liveness != Liveness::alive || !would_prove(shard, state, owner)) continue;
        const auto at = state.compared_ms.find(owner);
        const int64_t ms = at == state.compared_ms.end() ? 0 : at->second;
        if (ms < best_ms) {
            best_ms = ms;
            best = owner;
        }
    }
    // Whoever is there was compared with a moment ago; what a shard waits for that isn't settled is the
    // others.
    const bool waits = !cluster_.settled(shard) && !repairs_.contains(shard) &&
                       state.compared_ms.contains(best) && !is_due(state, now);
    if (best == 0 || waits) {
        state.retry_ms = now + kRetryMs;
        return false;
    }
    ++state.running;
    ++running_;
    const uint64_t proves_for = would_prove(shard, state, best) ? unsettles : kProvesNothing;
    Exchanges::Done done = [this, shard, best, proves_for](bool good, const Exchange& exchange) {
        // The trees also differ by linearizable keys whose entries are on their way.
        const bool is_equal = exchange.was_equal() || (has_linearizable_cells(peers_.plans.ring()) &&
                                                       exchange.stats().keys_differing == 0);
        ended(shard, best, good, is_equal, proves_for, exchange.stats());
    };
    // If all disks have filled up, one replica must still get in sync, or no flush could make room.
    const bool catches_up = !cluster_.settled(shard) && !repairs_.contains(shard);
    exchanges_.compare(shard, best, catches_up ? Goal::own_copy : Goal::equal_copies, std::move(done));
    return true;
}

void ShardSync::ended(ShardId shard, NodeId peer, bool good, bool equal, uint64_t unsettles,
                      const ExchangeStats& stats) {
    ShardState& state = shards_[shard];
    --state.running;
    --running_;
    const int64_t now = peers_.clock.now_ms();
    repair_went_on(shard, peer, good, stats);
    if (!good) {
        state.retry_ms = now + kRetryMs;
        return;
    }
    state.last_ms = now;
    state.equal = equal;
    if (unsettles == state.unsettles) state.compared_ms[peer] = now;
    settle_if_proven(shard, state);
    start_more();
}

/// A number of copies proves too little: stand-ins acknowledge as well while owners are away, and once they
/// are gone the one owner that stayed may have what none of the others has. So whoever is there is compared
/// with. Who seems to be away gets a moment to show up: a node that was cut off hears of the others one by
/// one, and one that has just started hasn't heard of anybody.
bool ShardSync::all_there_compared(ShardId shard, const ShardState& state) const {
    const int64_t now = peers_.clock.now_ms();
    const bool waited = now - state.begun_ms >= kShowUpMs && now - born_ms_ >= kStrangerMs;
    return std::ranges::all_of(peers_.plans.topology().ring->owners(shard), [&](NodeId owner) {
        if (owner == cluster_.self || state.compared_ms.contains(owner)) return true;
        const Peer* peer = peers_.plans.topology().peer(owner);
        return waited && (peer == nullptr || !peer->usable() || is_left_out(shard, owner));
    });
}

/// Has it been compared with so many others that any acknowledged write of a key with so many copies is at
/// one of them, or here?
bool ShardSync::enough_compared(ShardId shard, const ShardState& state, Copies copies) const {
    const RingTable& ring = *peers_.plans.topology().ring;
    const auto owners = ring.owners(shard);
    size_t keepers = 0, known = 0;
    for (const NodeId id : owners) {
        if (copies != kAllOwners && ring.rank(owners, id) >= copies) continue;
        ++keepers;
        known += id == cluster_.self || state.compared_ms.contains(id) ? 1 : 0;
    }
    // W = N/2 + 1 acknowledged: N - W + 1 copies always include one of them.
    return known >= keepers - keepers / 2;
}

void ShardSync::settle_if_proven(ShardId shard, ShardState& state) {
    if (cluster_.settled(shard) || state.unsettles != cluster_.unsettle_count()) return;
    const RingTable& ring = *peers_.plans.topology().ring;
    if (ring.owners(shard).empty() || disks_of(peers_).yields(shard)) return;
    // Of keys that aren't its own to keep it needs no proof.
    const auto proves_kind = [&](const auto& kind) {
        return kind->copies <= ring.rank(cluster_.self, shard) || enough_compared(shard, state, kind->copies);
    };
    const bool enough = enough_compared(shard, state, kAllOwners) &&
                        std::ranges::all_of(cluster_.placement.kinds(), proves_kind) &&
                        all_there_compared(shard, state);
    if (enough || mutant("settled-too-early")) cluster_.settle(shard);
}

// ---- TORC.REPAIR of single shards: one exchange with each other owner, and what came of it.

namespace {

/// An owner with whom so many exchanges failed in a row counts as unreachable.
constexpr unsigned kMostFailures = 5;

}  // namespace

void ShardSync::want_repair(ShardId shard, std::function<void(const Repaired&)> done) {
    Repair& repair = repairs_[shard];
    repair.done.push_back(std::move(done));
    repair.result.shard = shard;
    repair.result.complete = true;
    // One that's under way begins anew: what it has compared so far may be older than the question.
    repair.left.clear();
    repair.skips_next_result = shards_[shard].running != 0;
    for (const NodeId owner : peers_.plans.topology().ring->owners(shard))
        if (owner != cluster_.self) repair.left.push_back(owner);
    shards_[shard].retry_ms = 0;
    if (repair.left.empty()) end_repair(shard, true);
}

/// With whom the shard is compared next; 0: nobody waits for anything.
NodeId ShardSync::next_of_repair(ShardId shard) {
    const auto at = repairs_.find(shard);
    if (at == repairs_.end()) return 0;
    Repair& repair = at->second;
    while (!repair.left.empty()) {
        const Peer* peer = peers_.plans.topology().peer(repair.left.front());
        if (peer != nullptr && peer->usable()) return repair.left.front();
        repair.left.erase(repair.left.begin());
        repair.result.complete = false;
    }
    end_repair(shard, repair.result.complete);
    return 0;
}

void ShardSync::repair_went_on(ShardId shard, NodeId peer, bool good, const ExchangeStats& stats) {
    const auto at = repairs_.find(shard);
    if (at == repairs_.end()) return;
    Repair& repair = at->second;
    repair.result.sent += stats.pushed;
    repair.result.received += stats.pulled;
    if (std::exchange(repair.skips_next_result, false)) return;
    repair.failures = good ? 0 : repair.failures + 1;
    if (!good && repair.failures < kMostFailures) return;
    if (std::erase(repair.left, peer) != 0 && !good) repair.result.complete = false;
    repair.failures = 0;
    if (repair.left.empty()) end_repair(shard, repair.result.complete);
}

void ShardSync::end_repair(ShardId shard, bool complete) {
    const auto at = repairs_.find(shard);
    if (at == repairs_.end()) return;
    Repair repair = std::move(at->second);
    repairs_.erase(at);
    repair.result.complete = complete;
    repair.result.root = cluster_.forest.root(shard);
    for (const auto& done : repair.done) done(repair.result);
}

// ---- Data that isn't this node's to keep goes to those whose it is, and from here when all of them have it.

namespace {

constexpr size_t kHandOffKeys = 256;
constexpr size_t kHandOffBytes = 256 * 1024;
/// At the same time, of this worker: batches, and bytes that are on their way.
constexpr unsigned kMostHandOffs = 64;
constexpr size_t kMostBytesHeld = 4 << 20;

/// A node outside the ring builds a collection in memory to hand it over.
size_t max_offered_weight(const PeerLayer& peers) {
    const auto maxmemory = static_cast<size_t>(peers.local.settings().maxmemory_bytes.load());
    const size_t limit = peers.links.size_limits().collection_bytes;
    return maxmemory == 0 ? limit : std::clamp(maxmemory / 8, kOneFrameLimits.collection_bytes, limit);
}

}  // namespace

/// A batch of keys that aren't ours to keep, on its way to all who are to. Their cells are read when somebody
/// turns out to lack them.
class ShardSync::HandOffOp final : public BusOp {
  public:
    struct Key {
        std::string name;
        uint64_t digest = 0;
        bool kept = false;  // an owner doesn't take it
    };
    HandOffOp(ShardSync& sync, ShardId shard, std::vector<KeyDigest> keys, std::vector<NodeId> owners)
        : sync_(sync),
          shard_(shard),
          epoch_(sync.peers_.plans.topology().ring->epoch()) {
        for (KeyDigest& key : keys) keys_.push_back({std::move(key.key), key.digest});
        for (const NodeId owner : owners) targets_.push_back({owner, true});
        TORC_CHECK(!targets_.empty());  // Invariant 10
        std::vector<uint64_t> digests;
        for (const Key& key : keys_) digests.push_back(key.digest);
        digest_ = combined_digest(digests);
    }
    ~HandOffOp() override { sync_.handed_bytes_ -= changes_.size(); }

    bool start() {
        if (mutant("foreign-data-dropped")) {
            for (size_t i = 1; i < targets_.size(); ++i) targets_[i].waiting = false;
            return covered(targets_.front());
        }
        // Most of what a moved shard left behind is there already: a digest tells.
        ReadMessage ask{number, false, {}};
        for (const Key& key : keys_) ask.keys.push_back(key.name);
        for (const Target& target : targets_)
            if (!sync_.peers_.links.send(target.node, ask)) return end(false);
        return false;
    }

    bool on_read_reply(NodeId from, const ReadReply& reply) override {
        Target* target = find(from);
        if (target == nullptr || !target->waiting) return false;
        if (reply.status == BusStatus::done && reply.digest == digest_) return covered(*target);
        target->lacks = true;
        return send_cells();
    }
    bool on_tick(int64_t) override { return send_cells(); }
    bool on_ack(NodeId from, const AckMessage& ack) override {
        Target* target = find(from);
        if (target == nullptr || !target->waiting) return false;
        if (ack.status == BusStatus::partly) return keep(ack.refused) ? covered(*target) : end(false);
        return ack.status == BusStatus::done ? covered(*target) : end(false);
    }
    bool on_peer_lost(NodeId peer) override { return find(peer) != nullptr && end(false); }
    bool on_deadline() override { return end(false); }

  private:
    struct Target {
        NodeId node = 0;
        bool waiting = false;
        bool lacks = false;  // some of the keys, and hasn't been sent them yet
    };
    Target* find(NodeId node) {
        const auto at = std::ranges::find(targets_, node, &Target::node);
        return at == targets_.end() ? nullptr : &*at;
    }
    bool send_cells() {
        if (std::ranges::none_of(targets_, &Target::lacks) || !has_cells()) return false;
        if (keys_.empty()) return end(true);  // written meanwhile
        for (Target& target : targets_) {
            if (!std::exchange(target.lacks, false)) continue;
            sync_.peers_.transfer_rate.spend(changes_.size());
            if (!sync_.peers_.links.send(target.node, MergeMessage{number, MergeReason::repair, changes_}))
                return end(false);
        }
        return false;
    }
    /// Reads what it can of the cells. True once they are all there; keys for which there's no room in a
    /// message are left for the next batch.
    bool has_cells() {
        if (reads_aside_) return false;
        if (read_ == 0 && sync_.handed_bytes_ >= kMostBytesHeld) return false;
        sync_.local_.release_locks();
        const size_t before = changes_.size();
        bool later = false;
        std::string cell;
        while (read_ < keys_.size() && !later) {
            if (changes_.size() >= kHandOffBytes) shorten(read_);
            if (read_ == keys_.size()) break;
            const ExchangeCopy::Read read = sync_.copy_.read(keys_[read_].name, cell);
            if (is_paged_cell(cell)) {
                shorten(std::max<size_t>(read_, 1));  // so large a one goes by itself
                if (read_ != 0) break;
                read_aside();
                return false;
            }
            later = read == ExchangeCopy::Read::later;
            if (read == ExchangeCopy::Read::absent)
                keys_.erase(keys_.begin() + static_cast<ptrdiff_t>(read_));
            if (read == ExchangeCopy::Read::found) append_change(changes_, keys_[read_++].name, cell);
        }
        sync_.handed_bytes_ += changes_.size() - before;
        if (!later) return true;
        std::vector<std::string_view> next;
        for (const Key& key : std::span(keys_).subspan(read_)) next.push_back(key.name);
        sync_.copy_.fetch(next);
        return false;
    }
    /// The next batch begins with the keys that are cut off.
    void shorten(size_t count) {
        const auto& pass = sync_.shards_[shard_].pass;
        if (count < keys_.size() && pass != nullptr) pass->walk.resume_at(keys_[count].name);
        keys_.resize(count);
    }
    void read_aside() {
        reads_aside_ = true;
        const auto send = [this](std::string_view whole) {
            if (whole.empty()) return end(false);
            reads_aside_ = false;
            read_ = 1;
            changes_ = whole;
            sync_.handed_bytes_ += changes_.size();
            return send_cells();
        };
        MissingTerms terms;
        if (!sync_.peers_.plans.topology().ring->is_member(sync_.cluster_.self))
            terms.most_weight = max_offered_weight(sync_.peers_);  // owners fetch from members only
        read_missing_aside(sync_.peers_, keys_[0].name, terms,
                           [&peers = sync_.peers_, op = number, send](std::string_view whole) {
                               peers.ops.step(op, [&](BusOp&) { return send(whole); });
                           });
    }
    bool covered(Target& target) {
        target.waiting = false;
        if (std::ranges::any_of(targets_, [](const Target& t) { return t.waiting; })) return false;
        // By now others may be to keep them, who were not asked.
        if (epoch_ != sync_.peers_.plans.topology().ring->epoch()) return end(false);
        const ReplicaDisks disks = disks_of(sync_.peers_);
        for (const Target& each : targets_)
            if (disks.may_lose_what_it_has(each.node)) return end(false);
        const auto is_pinned = [this](const Key& key) { return sync_.cluster_.pinned_copies.is_pinned(key.name); };
        if (std::erase_if(keys_, is_pinned) != 0 && keys_.empty()) return end(false);  // tried again after a pause
        std::vector<std::string> words = {"forget"};
        for (const Key& key : keys_) {
            if (key.kept) {
                sync_.keep(sync_.shards_[shard_], entry_hash(key.name, key.digest));
                continue;
            }
            words.push_back(key.name);
            char digest[8];
            store_le<uint64_t>(digest, key.digest);
            words.emplace_back(digest, sizeof digest);
        }
        ClusterCounters::add(sync_.cluster_.counters.hints_delivered, (words.size() - 1) / 2);
        if (words.size() == 1) return end(true);
        sync_.cluster_.rounds->note_foreign(shard_);
        sync_.peers_.runner.run(&kForgetCommand, std::move(words), {},
                                    [sync = &sync_, shard = shard_](std::string_view refusal) {
                                        // Refused, as while the log fails: the owners aren't asked again
                                        // without a pause.
                                        sync->hand_off_ended(shard, refusal.empty());
                                        sync->start_more();
                                    });
        return true;
    }
    bool end(bool good) {
        sync_.hand_off_ended(shard_, good);
        return true;
    }

    /// What the owner has not taken stays. False when it said so to a node of another ring.
    bool keep(std::string_view refused) {
        if (refused.size() != (keys_.size() + 7) / 8 || epoch_ != sync_.peers_.plans.topology().ring->epoch())
            return false;
        for (size_t i = 0; i < keys_.size(); ++i) keys_[i].kept |= (refused[i / 8] >> i % 8 & 1) != 0;
        return true;
    }

    ShardSync& sync_;
    const ShardId shard_;
    const uint64_t epoch_;
    std::vector<Key> keys_;
    uint64_t digest_ = 0;  // of all keys that were asked about
    std::string changes_;  // of the first `read_` keys
    size_t read_ = 0;
    bool reads_aside_ = false;
    std::vector<Target> targets_;
};

/// What the owners didn't take from this node as an outsider they may under the next ring: it may be one of
/// them.
void ShardSync::offer_again(ShardState& state, uint64_t epoch) {
    if (state.kept_epoch == epoch) return;
    cluster_.counters.hints_kept.fetch_sub(state.kept.size(), std::memory_order_relaxed);
    state.kept.clear();
    state.kept_epoch = epoch;
    state.kept_bytes = 0;
    state.pass = nullptr;
}

void ShardSync::keep(ShardState& state, uint64_t entry) {
    if (!state.kept.insert(entry).second || cluster_.counters.hints_kept.fetch_add(1) != 0) return;
    log_warning(
        "This node is outside the ring and holds keys that their owners lack. The keys are older than "
        "tombstone-horizon or than the tombstones that early-reaping has purged, so they may have been "
        "deleted since. They stay here and are not handed over (INFO cluster: hints_kept)");
}

void ShardSync::hand_off_ended(ShardId shard, bool good) {
    ShardState& state = shards_[shard];
    TORC_CHECK(state.handing_off);
    state.handing_off = false;
    if (state.pass != nullptr) state.pass->walk.release_passed();
    --handing_off_;
    state.retry_ms = good ? 0 : peers_.clock.now_ms() + kRetryMs;
}

/// Nothing that is readable is left to offer. What can't be read can't be handed off: its owners have the
/// key, or nobody has it any more.
void ShardSync::end_empty_pass(ShardId shard, ShardState& state) {
    HandoffPass& pass = *state.pass;
    TORC_CHECK(pass.walk.is_over() && !pass.has_offered);
    size_t forgotten = 0;
    for (const std::string& key : pass.walk.damaged_keys()) forgotten += copy_.forget_damaged(key) ? 1 : 0;
    pass.awaits_damaged_records = !pass.awaits_damaged_records && forgotten < pass.walk.damaged_keys().size();
    if (forgotten != 0)
        log_warning(
            "Dropping {} damaged records of shard {}: this node no longer owns the shard, all its owners are "
            "up, and every readable record has been handed over to them",
            forgotten, shard);
    if (table_repair_.forget_damage(shard) || pass.walk.has_met_lost_block() ||
        !pass.walk.damaged_keys().empty())
        return;
    // The remaining keys can't be handed off, so the next pass waits until the shard changes.
    if (pass.has_met_linearizable || !state.kept.empty()) state.kept_bytes = pass.bytes;
}

/// Of the shard's keys with so many copies, now and once the ring's move is finished. Nobody, when one of
/// them isn't there: all have to have a key before it goes from here.
std::vector<NodeId> ShardSync::keepers(ShardId shard, Copies copies) const {
    const RingTable& ring = *peers_.plans.topology().ring;
    std::vector<NodeId> keepers;
    for (const auto list : {ring.owners(shard), ring.next_owners(shard)})
        for (const NodeId owner : list) {
            if (copies != kAllOwners && ring.rank(list, owner) >= copies) continue;
            const Peer* peer = peers_.plans.topology().peer(owner);
            if (peer == nullptr || peer->liveness != Liveness::alive) return {};
            if (std::ranges::find(keepers, owner) == keepers.end()) keepers.push_back(owner);
        }
    return keepers;
}

/// The numbers of copies of the keys that this node doesn't keep, and whose keepers are all there.
std::vector<Copies> ShardSync::kinds_to_hand_off(ShardId shard) const {
    const Copies rank = peers_.plans.ring().rank(cluster_.self, shard);
    std::vector<Copies> kinds;
    if (rank == kAllOwners) kinds.push_back(kAllOwners);
    for (const auto& kind : cluster_.placement.kinds())
        if (kind->copies <= rank && kind->amounts[shard].bytes.load() > 0) kinds.push_back(kind->copies);
    std::erase_if(kinds, [&](Copies copies) { return keepers(shard, copies).empty(); });
    return kinds;
}

/// All keys of a batch have the same keepers. Those of other kinds between them are left for the next pass.
std::vector<KeyDigest> ShardSync::next_batch(ShardState& state) {
    HandoffPass& pass = *state.pass;
    std::vector<KeyDigest> keys;
    std::vector<Copies> kinds = pass.kinds;
    pass.walk.go_on([&](const KeyDigest& listed) {
        if (keys.size() == kHandOffKeys) return false;
        const Copies copies = cluster_.placement.copies(listed.key);
        if (std::ranges::find(kinds, copies) == kinds.end()) return true;
        if (!state.kept.empty() && state.kept.contains(entry_hash(listed.key, listed.digest))) return true;
        if (is_linearizable_cell(peers_.plans.ring(), listed.key)) {
            pass.has_met_linearizable = true;  // the state transfer's code drops it
        } else {
            keys.push_back(listed);
            kinds = {copies};
        }
        return true;
    });
    pass.has_offered |= !keys.empty();
    return keys;
}

/// Returns true if the shard's handoff begins with a comparison, now or when there is room for one.
bool ShardSync::compares_before_handoff(ShardId shard, ShardState& state) {
    constexpr int64_t kCompareAgainMs = 10'000;
    const std::vector<NodeId> owners = keepers(shard, kAllOwners);
    if (peers_.clock.now_ms() < state.compare_again_ms || !handoff_comparisons_.suits(shard, owners))
        return false;
    state.retry_ms = 0;
    if (!handoff_comparisons_.has_room()) return true;
    state.pass = nullptr;
    state.handing_off = true;
    ++handing_off_;
    handoff_comparisons_.start(shard, owners, [this, shard] {
        shards_[shard].compare_again_ms = peers_.clock.now_ms() + kCompareAgainMs;
        hand_off_ended(shard, true);
        start_more();
    });
    return true;
}

void ShardSync::hand_off(ShardId shard, ShardState& state) {
    TORC_CHECK(!state.handing_off);
    if (handing_off_ >= kMostHandOffs) return;
    state.retry_ms = peers_.clock.now_ms() + kRetryMs;
    // After a crash this node could be a replica again, without the writes that it has acknowledged.
    if (!peers_.plans.topology().is_ring_synced) return;
    const std::vector<Copies> kinds = kinds_to_hand_off(shard);
    if (kinds.empty()) return state.pass.reset();
    local_.release_locks();
    if (state.pass == nullptr || state.pass->kinds != kinds ||
        (state.pass->walk.is_over() && !state.pass->awaits_damaged_records)) {
        if (kinds.front() == kAllOwners && compares_before_handoff(shard, state)) return;
        const int64_t bytes = cluster_.cells[shard].bytes.load(std::memory_order_relaxed);
        state.pass = std::make_unique<HandoffPass>(HandoffPass{{copy_.listings(), shard}, kinds, bytes});
    }
    std::vector<KeyDigest> keys = next_batch(state);
    if (keys.empty()) {
        if (!state.pass->walk.is_over() || state.pass->has_offered)
            state.retry_ms = 0;  // with the next tick
        else if (kinds.front() == kAllOwners && !state.pass->walk.has_skipped())
            end_empty_pass(shard, state);
        return;
    }
    std::vector<NodeId> owners = keepers(shard, cluster_.placement.copies(keys.front().key));
    state.handing_off = true;
    ++handing_off_;
    const uint64_t number =
        peers_.ops.add(std::make_unique<HandOffOp>(*this, shard, std::move(keys), std::move(owners)), 10'000)
            .number;
    peers_.ops.step(number, [](BusOp& op) { return static_cast<HandOffOp&>(op).start(); });
}

}  // namespace torc
