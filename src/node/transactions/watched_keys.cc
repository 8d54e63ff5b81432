#include "node/transactions/watched_keys.h"

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/workspace/fetched_data.h"
#include "node/local/core/command_databases.h"

namespace torc {
namespace {

std::vector<ShardStep> version_steps(const RingTable& ring, DbId db, Args keys) {
    std::vector<ShardStep> all;
    for (const bool is_linearizable : {false, true}) {
        std::vector<StepKey> names;
        const auto add = [&](std::string_view name) {
            if (is_linearizable_cell(ring, name) == is_linearizable) names.push_back({std::string(name)});
        };
        for (const std::string_view key : keys)
            ring.state().colocation.for_each_name(ring.state().databases.stored(db), key, add);
        for (ShardStep& step : steps_by_shard(StepKind::read, std::move(names)))
            all.emplace_back(std::move(step)).is_linearizable = is_linearizable;
    }
    return all;
}

void keep_versions(WatchedKeys& watched, DbId db, const ShardStep& step, const StepReply& reply) {
    watched.is_lost |= reply.status != StepStatus::done || reply.cells.size() != step.keys.size();
    for (size_t i = 0; i < step.keys.size() && !watched.is_lost; ++i) {
        const std::string& name = step.keys[i].name;
        watched.versions[{db, std::string(split_cell_name(name).key)}].try_emplace(key_slot(name),
                                                                                   reply.cells[i].version);
    }
}

}  // namespace

bool WatchedKeys::covers_slots_of(const Colocation& colocation) const {
    return std::ranges::all_of(versions, [&](const auto& watched) {
        return std::ranges::all_of(colocation.slots_of(watched.first.second),
                                   [&](SlotId slot) { return watched.second.contains(slot); });
    });
}

void read_watched_versions(ExecutorParts& parts, const RouteInput& in) {
    const std::shared_ptr<WatchedKeys> watched = in.client.cluster.watch.keys;
    const DbId db = selected_db(*in.client.state);
    const Args keys = in.args.subspan(1);
    watched->is_lost |= !watched->covers_slots_of(parts.peers.plans.ring().state().colocation);
    const auto start = [port = parts.sender.port(parts.peers.levels.level(in.client, false)), watched, db](
                           const ShardStep& step, std::function<void(bool)> finished) {
        port->send(step, [watched, db, step, finished = std::move(finished)](const StepReply& reply) {
            keep_versions(*watched, db, step, reply);
            finished(!watched->is_lost);
        });
    };
    pause_routing(in.client);
    for_each_step(version_steps(parts.peers.plans.ring(), db, keys), start, [replies = in.client.replies] {
        if (ClientCore* const client = replies->client()) resume_routing(*client);
    });
}

}  // namespace torc
