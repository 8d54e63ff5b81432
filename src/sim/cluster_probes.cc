#include "sim/cluster_probes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <tuple>

#include "keyspace/cells/cell_store.h"
#include "node/local/core/node_core.h"
#include "resp/command_text.h"
#include "sim/sim_connection.h"
#include "sim/sim_units.h"
#include "verify/reply_meaning.h"
#include "verify/request_text.h"

namespace torc {
namespace {

constexpr int64_t kProbeWaitUs = 15 * kSecond;
constexpr size_t kProbeKeys = 128;

/// Returns a reply for each command. An error stands in for a reply that didn't come.
std::vector<ReplyTree> ask_in_pipeline(SimCluster& cluster, unsigned machine,
                                       const std::vector<verify::CommandWords>& commands) {
    std::string bytes, received;
    for (const verify::CommandWords& words : commands) append_command(bytes, words);
    std::vector<ReplyTree> replies;
    SimConnection connection(cluster, machine, 1, [&](const std::string& more) {
        received += more;
        while (true) {
            ReplyTree reply;
            const size_t size = parse_reply(received, reply);
            if (size == 0) break;
            replies.push_back(std::move(reply));
            received.erase(0, size);
        }
    });
    connection.send(std::move(bytes));
    for (int64_t us = 0; us < kProbeWaitUs && replies.size() < commands.size(); us += kMs)
        cluster.run_for(kMs);
    replies.resize(commands.size(), {.kind = '-', .text = "no reply", .items = {}});
    return replies;
}

/// Keys, tombstones, bytes and the XOR of all trees' roots.
using ShardSums = std::tuple<int64_t, int64_t, int64_t, uint64_t>;

ShardSums kept_sums(ClusterCore& core, ShardId shard) {
    uint64_t root = core.forest.root(shard);
    for (const auto& kind : core.placement.kinds()) root ^= kind->forest.root(shard);
    const ShardCells& cells = core.cells[shard];
    return {cells.keys, cells.tombstones, cells.bytes, root};
}

ShardSums recounted_sums(Store& store, ShardId shard) {
    ShardSums sums;
    const auto add = [&sums](std::string_view name, std::string_view cell) {
        auto& [keys, tombstones, bytes, root] = sums;
        const CellFacts facts = cell_facts(name, CellView::of_valid(cell));
        ++(facts.exists ? keys : tombstones);
        bytes += static_cast<int64_t>(facts.bytes);
        root ^= facts.entry;
    };
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot)
        store.walk_slot(0, static_cast<SlotId>(slot), [&](Record* record, LogAddress address) {
            if (record != nullptr) return add(record->key(), record->value());
            if (const auto stored = store.read(address); stored && !stored->value_damaged)
                add(stored->key, stored->value);
        });
    return sums;
}

}  // namespace

std::vector<unsigned> running_machines(SimCluster& cluster) {
    std::vector<unsigned> running;
    for (unsigned i = 0; i < cluster.size(); ++i)
        if (cluster.machine(i).process != nullptr && !cluster.machine(i).gone) running.push_back(i);
    return running;
}

std::string miscounted_shards(SimCluster& cluster) {
    for (const unsigned index : running_machines(cluster)) {
        SimMachine& machine = cluster.machine(index);
        if (machine.has_flipped_bit || machine.process->node().loading()) continue;
        Store& store = *machine.process->node().core().store;
        if (const TableStats tables = store.table_stats(); tables.tables != 0)
            cluster.say(fmt::format("machine {} has {} tables, and has merged {} times since its start",
                                    index, tables.tables, tables.merges));
        for (ShardId shard = 0; shard < kShards; ++shard) {
            if (store.table_generation(shard) == 0) continue;
            const ShardSums kept = kept_sums(machine.process->cluster(), shard);
            if (const ShardSums recounted = recounted_sums(store, shard); kept != recounted)
                return fmt::format("machine {} counts {} in shard {}, but has {}", index, kept, shard,
                                   recounted);
        }
    }
    return {};
}

std::string unequal_shards(SimCluster& cluster, Copies copies) {
    for (unsigned s = 0; s < kShards; ++s) {
        const auto shard = static_cast<ShardId>(s);
        bool first = true;
        uint64_t root = 0;
        for (const unsigned i : running_machines(cluster)) {
            SimMachine& machine = cluster.machine(i);
            ClusterCore& core = machine.process->cluster();
            if (core.topology()->ring->rank(machine.id, shard) >= copies) continue;
            const uint64_t here = core.forest_of(copies).root(shard);
            if (!first && here != root)
                return fmt::format("shard {} differs: machine {} has {:016x}, another {:016x}", s, i, here,
                                   root);
            root = here;
            first = false;
        }
    }
    return {};
}

std::string unequal_values(SimCluster& cluster, const std::vector<const verify::KeyHistory*>& keys) {
    std::vector<verify::CommandWords> commands = {{"READONLY"}};
    for (const verify::KeyHistory* each : keys)
        commands.push_back(verify::commands_of(*each, {.kind = each->model().find("read-all")}).front());
    std::vector<verify::Numbers> first_values;
    for (const unsigned machine : running_machines(cluster)) {
        const std::vector<ReplyTree> replies = ask_in_pipeline(cluster, machine, commands);
        for (size_t i = 0; i < keys.size(); ++i) {
            const verify::RequestResult result = verify::interpret_replies(
                *keys[i]->model().find("read-all"), std::span(replies).subspan(i + 1, 1));
            if (result.effect != verify::Effect::applied)
                return fmt::format("machine {} can't read {}: {}", machine, keys[i]->name(), result.error);
            if (first_values.size() == i) first_values.push_back(result.reply);
            if (result.reply != first_values[i])
                return fmt::format("{} is {} on machine {}, but {} on another", keys[i]->name(),
                                   verify::describe_numbers(result.reply), machine,
                                   verify::describe_numbers(first_values[i]));
        }
    }
    return {};
}

std::string unserved_shards(SimCluster& cluster, const std::string& prefix) {
    const std::vector<unsigned> machines = running_machines(cluster);
    std::vector<std::vector<verify::CommandWords>> commands(machines.size());
    for (size_t n = 0; n < kProbeKeys; ++n)
        commands[n % machines.size()].push_back(
            {"SET", fmt::format("{}probe:{}", prefix, cluster.rng.next()), "1"});
    for (size_t i = 0; i < machines.size(); ++i) {
        const std::vector<ReplyTree> replies = ask_in_pipeline(cluster, machines[i], commands[i]);
        for (size_t n = 0; n < replies.size(); ++n)
            if (replies[n].text != "OK")
                return fmt::format("SET {} at machine {}: {}", commands[i][n][1], machines[i],
                                   replies[n].text);
    }
    return {};
}

std::string remaining_locks(SimCluster& cluster) {
    for (unsigned i = 0; i < cluster.size(); ++i) {
        SimMachine& machine = cluster.machine(i);
        if (machine.serves() && !machine.gone && !machine.has_flipped_bit &&
            machine.process->cluster().has_lock_tables())
            return fmt::format("machine {} has {} lock tables", i,
                               machine.process->cluster().lock_tables.load());
    }
    return "";
}

void press_memory(SimCluster& cluster) {
    for (unsigned i = 0; i < cluster.size(); ++i) {
        if (!cluster.machine(i).serves()) continue;
        Node& node = cluster.machine(i).process->node();
        if (node.loading()) continue;
        const Store& store = *node.core().store;
        const uint64_t used = store.used_bytes();
        const uint64_t most = used - std::min(used, store.stats().record_bytes / 4);
        (void)node.config().set({{"maxmemory", std::to_string(std::max<uint64_t>(most, 1))}});
    }
}

void release_memory(SimCluster& cluster) {
    for (const unsigned machine : running_machines(cluster))
        (void)cluster.machine(machine).process->node().config().set({{"maxmemory", "0"}});
}

}  // namespace torc
