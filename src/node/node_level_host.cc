#include "node/node_level_host.h"

#include <mutex>

#include "consensus/group_table.h"
#include "node/coordinator.h"
#include "node/leaderless/repair/shard_sync.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

class NodeLevelHost final : public LevelHost {
  public:
    explicit NodeLevelHost(NodeCore& node) : node_(node) {}

    std::optional<GroupSight> look_at(GroupId id) const override {
        SharedGroup* const shared = node_.cluster->groups->find(id);
        if (shared == nullptr) return std::nullopt;
        if (const auto group = shared->try_lock())
            return GroupSight{(*group)->leadership(), (*group)->status()};
        GroupSight sight{.leadership = {}, .status = {}, .is_locked = true};
        sight.leadership.term.node = shared->leader();
        sight.leadership.is_serving = shared->is_serving();
        return sight;
    }

    std::shared_ptr<const Comparison> compare(const ShardSet& shards) override {
        auto comparison = std::make_shared<Comparison>();
        comparison->shards_left = shards.count();
        const auto ended = [comparison](const ShardSync::Repaired& repair) {
            if (!repair.complete) comparison->has_failed = true;
            --comparison->shards_left;
        };
        const std::lock_guard guard(node_.workers_mutex);
        for (WorkerCore* const worker : node_.workers) {
            worker->host.post([worker, shards, ended] {
                for (unsigned shard = worker->index; shard < kShards; shard += worker->count)
                    if (shards[shard])
                        coordinator_of(*worker).sync().want_repair(static_cast<ShardId>(shard), ended);
            });
        }
        return comparison;
    }

    Lsn start_sync() override {
        const Lsn lsn = node_.store->log().last_lsn();
        node_.request_sync();
        return lsn;
    }

    bool is_synced(Lsn lsn) const override {
        if (!node_.can_log_entries()) return false;
        if (node_.store->log().synced_lsn() >= lsn) return true;
        node_.request_sync();  // the last sync may have come before these entries were written
        return false;
    }

    void note_prepared(uint64_t epoch) override { node_.cluster->groups->prepared_epoch = epoch; }

  private:
    NodeCore& node_;
};

}  // namespace

std::shared_ptr<LevelHost> make_level_host(NodeCore& node) {
    return std::make_shared<NodeLevelHost>(node);
}

}  // namespace torc
