#include "node/leaderless/repair/handoff_comparison.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/leaderless/transfer/confirmed_cells.h"

namespace torc {
namespace {

constexpr int64_t kComparisonTimeoutMs = 600'000;
constexpr int64_t kStepTimeoutMs = 10'000;

}  // namespace

class HandoffComparisons::Op final : public BusOp {
  public:
    Op(HandoffComparisons& all, ShardId shard, std::vector<NodeId> owners, std::function<void()> done)
        : all_(all),
          peers_(all.peers_),
          shard_(shard),
          owners_(std::move(owners)),
          done_(std::move(done)),
          cells_(std::make_shared<ConfirmedCells>(peers_.local.store(), peers_.cluster, shard,
                                                  peers_.plans.ring().epoch())) {
        TORC_CHECK(!owners_.empty());  // Invariant 10
    }
    const std::shared_ptr<ConfirmedCells>& cells() const { return cells_; }

    bool on_compared(bool good) {
        if (!good) return end();
        if (++compared_ != owners_.size()) return false;
        deadline_ms = peers_.clock.now_ms() + kStepTimeoutMs;
        if (!peers_.local.store().log_enabled()) return begin_dropping();
        unsynced_ = owners_;
        const auto ask = [this](NodeId owner) { return peers_.links.send(owner, SyncMessage{number}); };
        return !std::ranges::all_of(owners_, ask) && end();
    }
    bool on_ack(NodeId from, const AckMessage& ack) override {
        if (std::erase(unsynced_, from) == 0) return false;
        if (ack.status != BusStatus::done) return end();
        return unsynced_.empty() && begin_dropping();
    }
    /// An owner that restarts may have lost cells that it has confirmed.
    bool on_peer_lost(NodeId peer) override { return std::ranges::count(owners_, peer) != 0 && end(); }
    /// A task that is still dropping cells is harmless, since it checks everything under the shard's lock.
    bool on_deadline() override { return end(); }
    bool may_hold_cells() const override { return false; }

    bool on_step() override {
        const LocalReplica& local = peers_.local;
        if (!peers_.steps.is_walk_running()) {
            if (std::exchange(has_walked_, false)) {
                peers_.steps.schedule(*this);  // behind the others that wait for a walk
                return false;
            }
            if (cells_->is_over() || local.log_is_failing() || local.writes_are_paused()) return end();
            if (local.log_takes_more()) drop_more();
        }
        peers_.steps.continue_later(*this);
        return false;
    }

  private:
    bool begin_dropping() {
        const ReplicaDisks disks(peers_.plans.topology(), peers_.cluster);
        if (std::ranges::any_of(owners_, [&](NodeId each) { return disks.may_lose_what_it_has(each); }))
            return end();
        peers_.steps.schedule(*this);
        return false;
    }
    void drop_more() {
        has_walked_ = true;
        deadline_ms = peers_.clock.now_ms() + kStepTimeoutMs;
        peers_.cluster.rounds->note_foreign(shard_);
        peers_.steps.run_walk([cells = cells_, now_ms = peers_.local.wall_ms(), &cluster = peers_.cluster] {
            ClusterCounters::add(cluster.counters.hints_delivered, cells->drop_more(now_ms));
        });
    }
    bool end() {
        --all_.running_;
        done_();
        return true;
    }

    HandoffComparisons& all_;
    PeerLayer& peers_;
    const ShardId shard_;
    const std::vector<NodeId> owners_;
    const std::function<void()> done_;
    size_t compared_ = 0;
    bool has_walked_ = false;
    std::vector<NodeId> unsynced_;
    const std::shared_ptr<ConfirmedCells> cells_;
};

bool HandoffComparisons::suits(ShardId shard, const std::vector<NodeId>& owners) const {
    const ShardCells& cells = peers_.cluster.cells[shard];
    const auto has_bulk_repair = [this](NodeId owner) {
        return peers_.links.version_of(owner) >= bus_since::kBulkRepair;
    };
    return cells.keys.load() + cells.tombstones.load() >= peers_.cluster.least_compared_foreign_cells &&
           !peers_.local.store().is_table_damaged(shard) && std::ranges::all_of(owners, has_bulk_repair);
}

void HandoffComparisons::start(ShardId shard, const std::vector<NodeId>& owners, std::function<void()> done) {
    ++running_;
    const Op& op =
        peers_.ops.add(std::make_unique<Op>(*this, shard, owners, std::move(done)), kComparisonTimeoutMs);
    const uint64_t number = op.number;
    const std::shared_ptr<ConfirmedCells> cells = op.cells();
    for (const NodeId owner : owners) {
        if (!peers_.ops.has(number)) return;
        exchanges_.find_unconfirmed(
            shard, owner, [cells](const KeyDigest& key) { cells->exclude(key); },
            [this, number](bool good, const Exchange&) {
                peers_.ops.step(number, [&](BusOp& it) { return static_cast<Op&>(it).on_compared(good); });
            });
    }
}

}  // namespace torc
