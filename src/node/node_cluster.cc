// The part of Node that sets up a cluster node: its identity, its shared state and its control plane.
#include "base/check.h"
#include "base/config/config_file.h"
#include "base/config/key_policy.h"
#include "base/io/log.h"
#include "base/random/rng.h"
#include "cluster/paxos/node_identity.h"
#include "control/cluster_settings.h"
#include "control/control_plane.h"
#include "engine/log/segment_set_writer.h"
#include "keyspace/cells/cell_loader.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/entries/damaged_copy.h"
#include "node/coordinator.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/linearizable/groups/group_loader.h"
#include "node/local/core/worker_core.h"
#include "node/node.h"
#include "node/node_level_host.h"
#include "node/node_parts.h"
#include "node/peers/cell_feed/cell_source.h"

namespace torc {
namespace {

Result<void> check_policies_against_ring(const ClusterCore& cluster, bool founds_linearizable) {
    const auto topology = cluster.topology();
    LinearizableKeys keys = topology->ring->state().linearizable;
    if (topology->ring->state().cluster_id == 0 && founds_linearizable) keys.prefixes = {""};
    if (!has_factor_for(cluster.placement.factors(), keys)) return {};
    return fail(ErrorKind::refused,
                "key-policy: linearizable keys can't have a replication-factor of their own");
}

/// Makes the directory usable without a cluster again.
void remove_node_identity(Disk& disk, const std::string& directory) {
    if (const auto removed = disk.remove(directory + "/" + std::string(kNodeFileName)); !removed)
        log_warning("{}", removed.error().message);
}

}  // namespace

Result<void> Node::open_cluster() {
    Config& config = core_->config;
    Environment& environment = core_->environment;
    const std::string directory = config.text("dir");
    if (!config.live.cluster_enabled.load()) {
        if (environment.disk.exists(directory + "/" + std::string(kNodeFileName)))
            return fail(
                ErrorKind::refused,
                "The data in " + directory + " belongs to a cluster node: start it with cluster-enabled yes");
        if (!config.text("cluster-seeds").empty())
            log_warning(
                "cluster-seeds has no effect without cluster-enabled yes: this server runs standalone");
        return {};
    }
    // First, for it changes nothing: with an identity the directory is a cluster node's for good.
    auto settings = cluster_settings(config);
    if (!settings) return fail(settings.error());
    Rng entropy(environment.random_seed);
    const auto identity = open_node_identity(environment.disk, directory, entropy.next());
    if (!identity) return fail(identity.error());
    settings->self.id = identity->node;
    settings->comes_back = environment.disk.exists(former_self_path(directory, settings->replaces));
    settings->random_seed = entropy.next();
    parts_->cluster_data_is_new = identity->starts == 1;
    core_->cluster =
        std::make_unique<ClusterCore>(identity->node, identity->actor, settings->self.datacenter);
    core_->cluster->databases = static_cast<unsigned>(config.live.databases.load());
    if (auto applied = apply_key_policies(); !applied) return applied;
    if (const auto policies = core_->cluster->key_policies())
        core_->cluster->placement.set(policies->replication_factors());
    parts_->table_hook = std::make_unique<CellTableHook>(core_->cluster->placement, [this](ShardId shard) {
        uncount_lost_cells({*core_->store, *core_->cluster}, shard);
    });
    core_->store->set_table_hook(parts_->table_hook.get());
    config.on_change("key-policy", [this] { return apply_key_policies(); });
    parts_->round_file = std::make_unique<RoundFile>(*core_);
    // Votes may use the reserve of a full disk, because nothing can be deleted without a leader.
    parts_->promise_file =
        std::make_unique<PromiseFile>(SegmentSetWriter::of(core_->store->segments()).disk(), directory);
    core_->promises = parts_->promise_file.get();
    core_->followers.attach(*core_->store, std::make_unique<CellSource>(*core_, parts_->faces.functions()));
    core_->tracking.is_on_cluster(core_->cluster->tracking_peers);
    core_->shared_users = std::make_unique<SharedUsers>(core_->users, parts_->faces.clients(),
                                                        environment.disk, environment.clock, directory);
    if (auto opened = core_->shared_users->open(); !opened) return opened;
    parts_->shared_functions = std::make_unique<SharedFunctions>(parts_->faces.functions(), environment.disk,
                                                                 environment.clock, directory);
    core_->shared_functions = parts_->shared_functions.get();
    if (auto opened = core_->shared_functions->open(); !opened) return opened;
    settings->level_host = make_level_host(*core_);
    core_->control = std::make_unique<ControlPlane>(*core_->cluster, environment.disk, environment.clock,
                                                    std::move(*settings));
    const auto note_reaping = [this]() -> Result<void> {
        core_->cluster->rounds->take_part(core_->config.text("early-reaping") == "yes");
        core_->control->set_tombstone_limit(std::stoll(core_->config.text("tombstone-limit")));
        return {};
    };
    for (const char* name : {"early-reaping", "tombstone-limit"}) config.on_change(name, note_reaping);
    (void)note_reaping();
    if (auto opened = core_->control->open(); !opened) return opened;
    require_log_at_start();
    return check_policies_against_ring(*core_->cluster, config.text("cluster-linearizable") == "yes");
}

Result<void> Node::apply_key_policies() {
    const auto words = split_config_words(core_->config.text("key-policy"));
    TORC_CHECK(words.has_value());
    auto policies = KeyPolicies::parse(*words);
    if (!policies) return fail(policies.error());
    // Keys would belong elsewhere, all at once.
    if (core_->control != nullptr && policies->replication_factors() != core_->cluster->placement.factors())
        return fail(ErrorKind::refused,
                    "the replication-factor of a prefix can only be changed by a restart");
    core_->cluster->set_key_policies(
        policies->empty() ? nullptr : std::make_shared<const KeyPolicies>(std::move(*policies)));
    return {};
}

Result<void> Node::load_cluster(bool has_gaps) {
    const auto cells = load_cells(*core_->store, *core_->cluster, core_->environment.clock.wall_ms());
    if (!cells) {
        if (cells.error().kind == ErrorKind::refused && parts_->cluster_data_is_new)
            remove_node_identity(core_->environment.disk, core_->config.text("dir"));
        return fail(cells.error());
    }
    // First, because the round file removes the mark of lost records.
    if (auto opened = load_groups(*core_, has_gaps); !opened) return opened;
    if (auto opened = parts_->round_file->open(has_gaps); !opened) return opened;
    if (cells->adopted != 0) log_notice("{} keys were converted for the cluster", cells->adopted);
    if (cells->damaged != 0)
        log_warning("{} keys can't be read; other replicas' copies will replace them", cells->damaged);
    // Some of the records are tombstones.
    core_->loaded_keys = 0;
    for (const ShardCells& shard : core_->cluster->cells)
        core_->loaded_keys += static_cast<uint64_t>(shard.keys.load());
    return {};
}

void Node::restore_damaged(const std::string& key) {
    std::lock_guard guard(core_->workers_mutex);
    if (core_->workers.empty()) return;
    WorkerCore* const worker = core_->workers.front();
    worker->host.post([worker, key] {
        coordinator_of(*worker).peers().runner.run(&kRelogCommand, {"relog", key}, {},
                                                   [](std::string_view) {});
    });
}

}  // namespace torc
