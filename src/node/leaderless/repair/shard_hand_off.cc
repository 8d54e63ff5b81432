// Data that isn't this node's to keep goes to those whose it is, and from here when all of them have it.
#include <algorithm>
#include <span>
#include <utility>

#include "base/bytes/coding.h"
#include "base/io/log.h"
#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/repair/shard_sync.h"
#include "node/leaderless/transfer/whole_cell_ops.h"
#include "node/local/core/worker_core.h"
#include "repl/merkle/merkle.h"

namespace torc {
namespace {

constexpr size_t kHandOffKeys = 256;
constexpr size_t kHandOffBytes = 256 * 1024;
/// At the same time, of this worker: batches, and bytes that are on their way.
constexpr unsigned kMostHandOffs = 64;
constexpr size_t kMostBytesHeld = 4 << 20;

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
    HandOffOp(ShardSync& sync, ShardId shard, std::vector<Key> keys, std::vector<NodeId> owners)
        : sync_(sync),
          shard_(shard),
          epoch_(sync.peers_.plans.topology().ring->epoch()),
          keys_(std::move(keys)) {
        for (const NodeId owner : owners) targets_.push_back({owner, true});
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
            if (changes_.size() >= kHandOffBytes) keys_.resize(read_);
            if (read_ == keys_.size()) break;
            const ExchangeCopy::Read read = sync_.copy_.read(keys_[read_].name, cell);
            if (is_paged_cell(cell)) {
                keys_.resize(std::max<size_t>(read_, 1));  // so large a one goes by itself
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
            terms.most_weight = kMostCollectionBytes;  // owners fetch from members only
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
    state.handing_off = false;
    --handing_off_;
    state.retry_ms = good ? 0 : peers_.clock.now_ms() + kRetryMs;
}

/// What can't be read can't be handed off: its owners have the key, or nobody has it any more.
bool ShardSync::forget_damaged(ShardId shard) {
    size_t forgotten = 0;
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot)
        forgotten += copy_.forget_damaged(static_cast<SlotId>(slot));
    if (forgotten != 0)
        log_warning(
            "Dropping {} damaged records of shard {}: this node no longer owns the shard, all its owners are "
            "up, and every readable record has been handed over to them",
            forgotten, shard);
    return table_repair_.forget_damage(shard) || forgotten != 0;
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

void ShardSync::hand_off(ShardId shard, ShardState& state) {
    const RingTable& ring = *peers_.plans.topology().ring;
    if (handing_off_ >= kMostHandOffs) return;
    state.retry_ms = peers_.clock.now_ms() + kRetryMs;
    const Copies rank = ring.rank(cluster_.self, shard);
    std::vector<Copies> kinds;
    if (rank == kAllOwners) kinds.push_back(kAllOwners);
    for (const auto& kind : cluster_.placement.kinds())
        if (kind->copies <= rank) kinds.push_back(kind->copies);
    std::vector<HandOffOp::Key> keys;
    std::vector<NodeId> owners;
    const int64_t bytes = cluster_.cells[shard].bytes.load(std::memory_order_relaxed);
    bool seen = true, later = false, has_linearizable = false;
    local_.release_locks();
    for (const Copies copies : kinds) {
        owners = keepers(shard, copies);
        if (owners.empty()) {
            seen = false;
            continue;
        }
        for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot) {
            // Of the other slots as well, so that the disk is asked for all at once.
            later |= !copy_.walk(static_cast<SlotId>(slot), [&](std::string_view key, uint64_t digest) {
                if (keys.size() >= kHandOffKeys || cluster_.placement.copies(key) != copies) return;
                if (!state.kept.empty() && state.kept.contains(entry_hash(key, digest))) return;
                if (is_linearizable_cell(ring, key))
                    has_linearizable = true;  // the state transfer's code drops it
                else
                    keys.push_back({std::string(key), digest});
            });
            if (keys.size() >= kHandOffKeys) break;
        }
        seen &= !later;
        if (!keys.empty()) break;
    }
    if (keys.empty()) {
        if (later) state.retry_ms = 0;  // with the next tick
        if (rank == kAllOwners && seen && !forget_damaged(shard) && (has_linearizable || !state.kept.empty()))
            state.kept_bytes = bytes;
        return;
    }
    state.handing_off = true;
    ++handing_off_;
    const uint64_t number =
        peers_.ops
            .add(std::make_unique<HandOffOp>(*this, shard, std::move(keys), std::move(owners)), 10'000)
            .number;
    peers_.ops.step(number, [](BusOp& op) { return static_cast<HandOffOp&>(op).start(); });
}

}  // namespace torc
