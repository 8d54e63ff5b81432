#include "node/node.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <mutex>
#include <vector>

#include "base/check.h"
#include "base/config/config_file.h"
#include "base/config/key_policy.h"
#include "base/io/log.h"
#include "base/random/rng.h"
#include "base/text/split.h"
#include "cluster/paxos/node_identity.h"
#include "cluster/paxos/numbering_file.h"
#include "commands/cluster/quorum_reach.h"
#include "control/cluster_settings.h"
#include "control/cluster_snapshot.h"
#include "control/control_plane.h"
#include "engine/format/manifest.h"
#include "engine/log/segment_set.h"
#include "export/cluster_data.h"
#include "keyspace/cells/cell_loader.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/misplaced_cells.h"
#include "keyspace/cells/sorted_set_repair.h"
#include "keyspace/cells/torn_values.h"
#include "keyspace/entries/damaged_copy.h"
#include "node/coordinator.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/linearizable/groups/group_layer.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/shared_users.h"
#include "node/local/core/watched_disk.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/psync/replica_source.h"
#include "node/local/psync/snapshots.h"
#include "node/local/saving/redis_files.h"
#include "node/node_level_host.h"
#include "node/node_parts.h"
#include "node/peers/cell_feed/cell_source.h"

namespace torc {
namespace {

constexpr unsigned kWarmBudget = 512;  // keys per step
/// A log that no reply waits for is written when it has waited this long. The wait begins and ends with a sync
/// step, once a second, so a change reaches the file within the five seconds that the manual promises.
constexpr int64_t kLeisureMs = 3000;
constexpr int64_t kMaxSnapshotAgeMs = 2500;

void sample_free_space(NodeCore& node) {
    const auto free_bytes = node.environment.disk.free_bytes(node.config.text("dir"));
    node.disk_free_bytes = free_bytes.value_or(0);
    node.disk_reports_size = free_bytes.has_value();
}

Result<void> prepare_cluster_directory(Disk& disk, const Config& config) {
    if (!config.live.cluster_enabled.load()) return {};
    const auto settings = cluster_settings(config);
    if (!settings) return fail(settings.error());
    return set_former_self_aside(disk, settings->directory, settings->replaces);
}

void apply_memory_policy(Store& store, const LiveSettings& live) {
    store.set_memory_policy(static_cast<uint64_t>(live.maxmemory_bytes.load()),
                            static_cast<MaxmemoryPolicy>(live.maxmemory_policy.load()),
                            static_cast<unsigned>(live.maxmemory_samples.load()),
                            static_cast<unsigned>(live.lfu_log_factor.load()),
                            static_cast<unsigned>(live.lfu_decay_time_minutes.load()),
                            live.has_automatic_limit());
}

/// Calls `apply` now, and after each change of one of the directives.
template <class Names = std::initializer_list<const char*>>
void keep_applied(Config& config, const Names& directives, const std::function<void()>& apply) {
    apply();
    for (const char* name : directives)
        config.on_change(name, [apply]() -> Result<void> {
            apply();
            return {};
        });
}

/// Runs before the data load: a replica must not expire keys, even before it reaches its primary.
void follow_configured_primary(FollowBoard& follow, const Config& config) {
    const auto source = split_config_words(config.text("replicaof"));
    if (!source || source->size() != 2) return;
    follow.follow(source->front(), std::atoi(source->back().c_str()));
}

/// Reads requirepass, the lines `user ...` and the file of users, in this order.
Result<void> open_users(UserTable& users, Config& config) {
    keep_applied(config, {"requirepass"}, [&] { users.set_default_password(config.text("requirepass")); });
    keep_applied(config, {"acl-pubsub-default"},
                 [&] { users.let_new_users_hear_all(config.text("acl-pubsub-default") == "allchannels"); });
    const std::string lines = config.text("user"), path = users_file(config);
    if (!lines.empty() && !path.empty())
        return fail(ErrorKind::invalid,
                    "users are defined both in the configuration (`user`) and in an ACL file (`aclfile`): "
                    "keep one of them");
    if (!path.empty()) return users.load(path);
    for (const std::string_view line : split_at(lines, "\n")) {
        auto words = split_config_words(line);
        if (!words || words->empty()) continue;
        const std::string name = words->front();
        words->erase(words->begin());
        // As in Redis a line says all about its user.
        words->insert(words->begin(), "reset");
        if (const auto why = users.set(name, *words))
            return fail(ErrorKind::invalid, fmt::format("user {}: {}", name, *why));
    }
    return {};
}

/// As in Redis, `aclfile` and a line `user default` replace requirepass, which an operator may not expect.
void warn_if_requirepass_is_replaced(const UserTable& users, const Config& config) {
    const std::string password = config.text("requirepass");
    const auto rules = users.find(kDefaultUser);
    if (password.empty() || (rules->accepts(password) && !rules->needs_no_password())) return;
    log_warning(
        "requirepass is ignored{}. Set the password of the user default in {}",
        rules->is_on() && rules->needs_no_password() ? ", and clients need no password" : "",
        config.text("aclfile").empty() ? "the line `user default`, or remove that line" : "the aclfile");
}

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

constexpr int64_t kRetryRequiredLogNs = 1'000'000'000;

bool ring_requires_log(const ClusterCore& cluster) {
    return cluster.topology()->ring->has_levels();
}

/// Call it when the log has advanced or its state has changed. `mutex` guards `workers`. Any thread.
void notify_log_progress(std::mutex& mutex, const std::vector<WorkerCore*>& workers) {
    std::atomic_thread_fence(std::memory_order_seq_cst);  // pairs with the one in WorkerCore::send_round
    const std::lock_guard guard(mutex);
    for (WorkerCore* worker : workers)
        if (worker->waiting_count.load(std::memory_order_relaxed) != 0 &&
            !worker->progress_posted.exchange(true))
            worker->host.post([worker] { worker->release_waiting(); });
}

Result<void> refuse_cluster_data(const std::string& directory) {
    return fail(ErrorKind::refused,
                "The data in " + directory + " belongs to a cluster node: start it with cluster-enabled yes");
}

}  // namespace

Node::Node(Config& config, Environment environment)
    : core_(std::make_unique<NodeCore>(config, std::move(environment))),
      parts_(std::make_unique<NodeParts>(*core_)) {
    core_->view = &parts_->faces;
    core_->scripts = &parts_->faces.scripts();
    core_->transactions = &parts_->faces.transactions();
    core_->usage = parts_->faces.usage();
}

Node::~Node() = default;

bool Node::loading() const {
    return core_->loading.load(std::memory_order_acquire);
}

void Node::take_samples() {
    sample_free_space(*core_);
    const int64_t now_ms = core_->environment.clock.wall_ms();
    if (!core_->load_history.is_due(now_ms)) return;
    const NodeFacts facts = parts_->faces.facts();
    core_->load_history.note(now_ms, {facts.traffic.commands, facts.memory.used, facts.persistence.log_bytes},
                             core_->command_stats);
}

void Node::flush_at_leisure() {
    int64_t& unwritten_since_ms = parts_->unwritten_since_ms;
    Log& log = core_->store->log();
    const int64_t now_ms = core_->environment.clock.wall_ms();
    if (log.buffered_bytes() == 0) {
        unwritten_since_ms = 0;
        return;
    }
    if (unwritten_since_ms == 0 || unwritten_since_ms > now_ms) unwritten_since_ms = now_ms;
    if (!core_->flush_requested.exchange(false) && now_ms - unwritten_since_ms < kLeisureMs) return;
    log.flush();
    unwritten_since_ms = 0;
}

void Node::sync_step() {
    take_samples();
    core_->left_out.notice_removal();
    if (loading() || !core_->store->log_enabled()) return;
    Log& log = core_->store->log();
    core_->disk_health->begin_sync();
    if (log.state() != Log::State::ok) log.retry();
    const bool waited_for = core_->replies_wait_for_log();
    if (waited_for)
        log.flush();
    else
        flush_at_leisure();
    const bool save_is_due = parts_->faces.backups().save_is_due();
    const auto policy = static_cast<AppendFsync>(core_->config.live.appendfsync.load());
    if (core_->sync_requested.exchange(false) || save_is_due || (waited_for && policy != AppendFsync::no)) {
        const auto synced = log.sync();
        if (!synced) parts_->sync_trouble.say(synced.error().message);
        if (save_is_due) parts_->faces.backups().note_save(synced.has_value());
    }
    core_->disk_health->end_sync();
    notify_log_progress(core_->workers_mutex, core_->workers);
}

void Node::on_sync_wanted(std::function<void()> wanted) {
    core_->sync_wanted = std::move(wanted);
}

void Node::on_maintenance_wanted(std::function<void()> wanted) {
    core_->maintenance_wanted = std::move(wanted);
}

int64_t Node::maintenance_step() {
    const WatchedDisk::BackgroundWork background;
    if (loading()) return StoreMaintenance::kIdleWaitUs;
    if (core_->cluster != nullptr) {
        keep_required_log();
        if (core_->control->has_cluster_time()) parts_->clock_file->save_if_due();
    }
    const bool saving = parts_->faces.backups().run_if_wanted();
    if (parts_->round_file != nullptr) parts_->round_file->step();
    const int64_t wait_us = parts_->maintenance.step(saving);
    if (core_->log_refuses_data()) sample_free_space(*core_);  // for DiskHealth::borrow_space()
    return wait_us;
}

bool Node::help_merge() {
    const WatchedDisk::BackgroundWork background;
    return !loading() && core_->store->help_merge();
}

int64_t Node::memory_step() {
    return parts_->resident_limit.step(static_cast<uint64_t>(core_->config.live.maxmemory_bytes.load()));
}

bool Node::warm_step() {
    const WatchedDisk::BackgroundWork background;
    return !loading() && core_->store->warm_step(kWarmBudget, is_no_tombstone);
}

Result<void> Node::shutdown() {
    if (core_->shared_users) core_->shared_users->store_last_changes();
    if (core_->shared_functions) core_->shared_functions->store_last_changes();
    if (parts_->search) parts_->search->shut_down();
    parts_->faces.backup_access()->restored_setup().store_changes();
    if (core_->store == nullptr || loading() || core_->leaves_unsaved.load()) return {};
    parts_->faces.backups().save_rdb_at_exit();
    if (core_->store->log_enabled()) core_->store->checkpoint();  // spares the next start the deltas
    // Without a log, only a backup that has failed already can have left something unwritten.
    if (auto closed = core_->store->log().close(); !closed && core_->store->log_enabled()) return closed;
    return parts_->promise_file != nullptr && has_kept_all() ? parts_->promise_file->note_clean_stop()
                                                             : Result<void>();
}

void Node::stop_searching() {
    if (parts_->search) parts_->search->stop();
}

bool Node::has_kept_all() const {
    return core_->store != nullptr && core_->store->log_enabled() && !core_->leaves_unsaved.load();
}

void Node::shut_down_by_signal(std::string_view directive) {
    if (parts_->faces.backups().shutdown_is_pending() || core_->is_stopping.load())
        return core_->request_stop();
    const std::string options = core_->config.text(directive);
    const auto has = [&](std::string_view word) { return options.find(word) != std::string::npos; };
    // "nosave" holds "save" too.
    const Persistence::ShutdownWish wish{.save = has("save") && !has("nosave"),
                                         .nosave = has("nosave"),
                                         .now = has("now"),
                                         .force = has("force")};
    (void)parts_->faces.backups().request_shutdown(wish);
}

const Clock& Node::clock() const {
    return core_->environment.clock;
}

BusControl* Node::bus_control() {
    return core_->control.get();
}

Config& Node::config() {
    return core_->config;
}

bool Node::serves_clients() const {
    if (core_->cluster == nullptr) return true;
    if (core_->cluster->topology()->ring->state().members.size() < 2) return true;
    return !loading() && core_->cluster->gathered();
}

bool Node::looks_for_peers() const {
    return core_->cluster != nullptr && !core_->cluster->gathered();
}

std::string Node::why_not_ready() const {
    if (core_->is_stopping.load()) return "stopping";
    if (loading() || core_->importing.load()) return "loading";
    if (std::string fault = core_->disk_health->why_not_ready(); !fault.empty()) return fault;
    if (core_->cluster == nullptr) return {};
    const auto seen = core_->control->snapshot();
    if (seen == nullptr) return "loading";
    // Only a sync of the cluster's files blocks that thread. Peers then take this node for down.
    if (core_->environment.clock.monotonic_ns() / 1'000'000 - seen->made_ms > kMaxSnapshotAgeMs)
        return "disk fault: the cluster's control thread does not respond";
    std::string why = seen->why_not_ready(core_->cluster->gathered(), !core_->log_refuses_data());
    if (why.empty() && !reaches_quorum(seen->picture, core_->config.live))
        return "no quorum: too few other nodes are reachable and can write their logs";
    return why;
}

NodeView& Node::view() {
    return parts_->faces;
}

bool Node::may_connect(bool local, std::string& refusal) {
    if (core_->clients.size() >= static_cast<uint64_t>(core_->config.live.maxclients.load())) {
        refusal = "-ERR max number of clients reached\r\n";
        count_rejected_connection();
        return false;
    }
    if (!local && core_->config.live.protected_mode.load() &&
        core_->users.find(kDefaultUser)->needs_no_password()) {
        refusal =
            "-DENIED Torc runs in protected mode and no password is set for the default user: only "
            "connections from this machine are accepted. Set a password (requirepass), or, if the network is "
            "trusted, turn protected mode off (protected-mode no).\r\n";
        count_rejected_connection();
        return false;
    }
    return true;
}

void Node::count_rejected_connection() {
    core_->rejected_connections.fetch_add(1, std::memory_order_relaxed);
}

// ---- opening and loading the directory

Result<void> Node::open() {
    keep_applied(core_->config, {"hide-user-data-from-log"},
                 [this] { hide_user_data_from_log(core_->config.text("hide-user-data-from-log") == "yes"); });
    if (core_->config.live.cluster_enabled.load()) {
        parts_->clock_file = std::make_unique<ClockFile>(core_->environment.disk, core_->environment.clock,
                                                         core_->config.text("dir"));
        parts_->clock_file->restore();
        require_log_at_start();
    }
    RestoredSetup& restored_setup = parts_->faces.backup_access()->restored_setup();
    restored_setup.warn_of_earlier_backup();
    if (auto opened = open_store(); !opened) return opened;
    follow_configured_primary(core_->follow, core_->config);
    watch_settings();
    auto renamed = RenamedCommands::parse(core_->config.text("rename-command"));
    if (!renamed) return fail(renamed.error());
    core_->renamed = std::move(*renamed);
    if (auto users = open_users(core_->users, core_->config); !users) return users;
    warn_if_requirepass_is_replaced(core_->users, core_->config);
    if (auto functions = parts_->faces.functions().open(); !functions) return functions;
    if (auto opened = open_cluster(); !opened) return opened;
    if (auto opened = restored_setup.open(); !opened) return opened;
    parts_->search = std::make_unique<SearchService>(*core_);
    core_->search = parts_->search.get();
    core_->indexer = &parts_->search->indexer();
    return parts_->search->open();
}

Result<void> Node::open_store() {
    constexpr int64_t kMostDatabases = std::numeric_limits<DbId>::max() + 1;
    const LiveSettings& live = core_->config.live;
    if (live.databases.load() > kMostDatabases) {
        log_warning("databases {} is above the limit: SELECT can choose from only {}", live.databases.load(),
                    kMostDatabases);
        core_->config.note("databases", fmt::to_string(kMostDatabases));
    }
    Store::Options options;
    options.directory = core_->config.text("dir");
    options.databases = static_cast<unsigned>(live.databases.load());
    options.log_enabled = core_->wants_log();
    options.all_types = true;
    const std::string tables = core_->config.text("tables");
    if (tables == "yes") options.merging = Store::Options::Merging::automatic;
    if (tables == "eager") options.merging = Store::Options::Merging::eager;
    options.log.segment_bytes = static_cast<uint64_t>(live.segment_bytes.load());
    options.log.buffer_bytes = static_cast<uint64_t>(live.log_buffer_bytes.load());
    options.random_seed = core_->environment.random_seed;
    Disk& disk = core_->environment.disk;
    if (auto prepared = prepare_cluster_directory(disk, core_->config); !prepared) return prepared;
    const auto need = prepare_import(disk, core_->config);
    if (!need) return fail(need.error());
    auto store = Store::open(*core_->store_disk, core_->environment.clock, options);
    if (!store) return fail(store.error());
    core_->store = std::move(*store);
    sample_free_space(*core_);
    core_->snapshots = std::make_unique<Snapshots>(*core_->store, core_->config, core_->environment.clock,
                                                   parts_->faces, core_->news_wishes);
    core_->followers.attach(*core_->store,
                            std::make_unique<CommandSource>(*core_->snapshots, core_->news_wishes));
    core_->left_out.open(disk, options.directory);
    parts_->must_import = *need == RedisImportNeed::due;
    core_->importing = parts_->must_import || is_half_replaced();
    if (parts_->must_import) return {};
    const std::string ignored =
        about_redis_files(foreign_redis_files(disk, core_->config), live.cluster_enabled.load());
    if (ignored.empty()) return {};
    log_warning("{}", ignored);
    if (*need == RedisImportNeed::left_to_operator) return core_->left_out.add(0, 1, {ignored});
    return {};
}

void Node::watch_settings() {
    NodeCore& node = *core_;
    keep_applied(node.config, {"maxmemory", "maxmemory-policy", "maxmemory-samples", "lfu-log-factor", "lfu-decay-time"},
                 [&node] { apply_memory_policy(*node.store, node.config.live); });
    keep_applied(node.config, UsageStats::kDirectives, [&node] { node.usage->configure(node.config); });
    keep_applied(node.config, {"notify-keyspace-events", "tracking-table-max-keys"}, [&node] {
        node.notifier.choose(node.config.text("notify-keyspace-events"));
        node.tracking.set_most_keys(std::stoull(node.config.text("tracking-table-max-keys")));
    });
    core_->config.on_change("repl-field-expiry", [this]() -> Result<void> {
        core_->followers.break_off();
        return {};
    });
    core_->config.on_change("save", [this] { return apply_log_setting(); });
    core_->config.on_change("appendonly", [this]() -> Result<void> {
        if (auto applied = apply_log_setting(); !applied) return applied;
        // From now on replies wait for the log, so it has all that was answered before.
        if (core_->loading.load() || !core_->replies_wait_for_log()) return {};
        return core_->store->log().sync();
    });
}

Result<void> Node::apply_log_setting() {
    const bool wanted = core_->wants_log();
    ArchiveKeeper& keeper = parts_->faces.backup_access()->keeper();
    if (core_->loading.load() || (!keeper.has_borrowed_log() && wanted == core_->store->log_enabled()))
        return {};  // load() ends with a call of this
    // It locks every shard in its turn and waits for it; EXEC may hold some.
    if (inside_exec()) return fail(ErrorKind::refused, "not allowed inside a transaction");
    return keeper.switch_log(wanted);
}

Result<void> Node::load() {
    if (core_->environment.allocator_use)
        core_->base_memory_bytes = core_->environment.allocator_use().allocated;
    const LoadedDirectory data{*core_->store, core_->cluster.get(), core_->environment.disk,
                               core_->config.text("dir")};
    const bool needs_repair = needs_sorted_set_repair(data.disk, data.path);
    if (needs_repair) mark_upgrade(data.disk, data.path);
    const auto report = core_->store->load();
    if (!report) return fail(report.error());
    const auto databases = static_cast<unsigned>(core_->config.live.databases.load());
    if (core_->cluster == nullptr && holds_only_cells(*core_->store, databases))
        return refuse_cluster_data(core_->config.text("dir"));
    for (const std::string& message : report->messages) log_warning("{}", message);
    if (report->damaged_records != 0 || report->unreadable_ranges != 0)
        log_warning("{} damaged records and {} unreadable ranges in the data directory: run `torc check`",
                    report->damaged_records, report->unreadable_ranges);
    core_->store->log().on_progress([core = core_.get()] {
        notify_log_progress(core->workers_mutex, core->workers);
        if (core->cluster != nullptr) core->cluster->groups->on_log_progress();
    });
    const int64_t now_ms = core_->environment.clock.wall_ms();
    if (auto checked = give_up_torn_values(data, report->lost_after, now_ms); !checked) return checked;
    if (needs_repair) repair_sorted_sets(data, now_ms);
    start_maintenance();
    core_->loaded_keys = report->keys;
    if (core_->cluster != nullptr) {
        if (auto loaded = load_cluster(report->unreadable_ranges != 0); !loaded) return loaded;
        for (const SlotId slot : report->slots_of_lost_pages) core_->cluster->lost_records.report_page(slot);
    }
    parts_->faces.backup_access()->start(report->unreadable_ranges != 0);
    log_notice("{} keys found in {}", core_->loaded_keys.load(), core_->config.text("dir"));
    parts_->search->load();
    core_->loading.store(false, std::memory_order_release);
    if (auto applied = apply_log_setting(); !applied) return applied;  // CONFIG SET while it was loading
    if (core_->control != nullptr) core_->control->set_ready();
    return {};
}

void Node::start_maintenance() {
    parts_->maintenance.set_archiver([service = parts_->faces.backup_access()](bool is_disk_short) {
        return service->step(is_disk_short);
    });
    parts_->maintenance.start(*core_->store, [this](SpaceId db, SlotId slot, const std::string& name) {
        if (core_->cluster == nullptr) return;
        const int64_t now_ms = core_->environment.clock.wall_ms();
        if (const auto key = holds_pages(db) ? restore_page(*core_->store, slot, name, now_ms) : name)
            restore_damaged(*key);
    });
}

// ---- a cluster node's identity, shared state and control plane

Result<void> Node::open_cluster() {
    Config& config = core_->config;
    Environment& environment = core_->environment;
    const std::string directory = config.text("dir");
    if (!config.live.cluster_enabled.load()) {
        if (environment.disk.exists(directory + "/" + std::string(kNodeFileName)))
            return refuse_cluster_data(directory);
        if (!config.text("cluster-seeds").empty())
            log_warning(
                "cluster-seeds has no effect without cluster-enabled yes: this server runs standalone");
        return {};
    }
    // First, for it changes nothing: with an identity the directory is a cluster node's for good.
    auto settings = cluster_settings(config);
    if (!settings) return fail(settings.error());
    if (auto chosen = choose_reaping_default(environment.disk, config); !chosen) return chosen;
    Rng entropy(environment.random_seed);
    const auto identity = open_node_identity(environment.disk, directory, entropy.next());
    if (!identity) return fail(identity.error());
    settings->self.id = identity->node;
    settings->comes_back = has_former_self(environment.disk, directory);
    settings->random_seed = entropy.next();
    parts_->cluster_data_is_new = identity->starts == 1;
    core_->cluster =
        std::make_unique<ClusterCore>(identity->node, identity->actor, settings->self.datacenter);
    core_->cluster->script_kills.kill_here = [&script = core_->running_script](Scripts::Kind kind) {
        return script.kill(kind, RunningScript::kPeerKillsAfterMs);
    };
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
    parts_->promise_file = std::make_unique<PromiseFile>(core_->store->segments().disk(), directory);
    core_->promises = parts_->promise_file.get();
    core_->followers.attach(*core_->store, std::make_unique<CellSource>(*core_, parts_->faces.functions()));
    core_->tracking.is_on_cluster(core_->cluster->tracking_peers);
    core_->cluster->changed_keys.use_clock(environment.clock);
    core_->cluster->changed_keys.mirror_in(core_->news_wishes, KeyNews::kChanges);
    core_->shared_users = std::make_unique<SharedUsers>(core_->users, config, parts_->faces.clients(),
                                                        environment.disk, environment.clock, directory);
    if (auto opened = core_->shared_users->open(); !opened) return opened;
    if (const auto stored = core_->shared_users->commit_with_configuration(); !stored)
        log_warning("The configured users can't be stored: {}", stored.error().message);
    parts_->shared_functions = std::make_unique<SharedFunctions>(parts_->faces.functions(), environment.disk,
                                                                 environment.clock, directory);
    core_->shared_functions = parts_->shared_functions.get();
    if (auto opened = core_->shared_functions->open(); !opened) return opened;
    settings->level_host = make_level_host(*core_);
    settings->evicts_keys = [this] {
        return core_->evicts() && core_->config.live.maxmemory_bytes.load() != 0;
    };
    settings->check_disk = [this] { core_->disk_health->check_for_hung_call(); };
    core_->control = std::make_unique<ControlPlane>(*core_->cluster, environment.disk, environment.clock,
                                                    std::move(*settings));
    keep_applied(config, {"early-reaping", "tombstone-limit"}, [this] {
        const std::string early_reaping = core_->config.text("early-reaping");
        core_->cluster->rounds->take_part(early_reaping != "no", early_reaping == "auto");
        core_->control->set_tombstone_limit(std::stoll(core_->config.text("tombstone-limit")));
    });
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

/// A BGSAVE folder has the cells of co-located keys, but not the ring with their rules.
static Result<void> undo_colocation_of_backup(NodeCore& node, bool is_first_start) {
    Disk& disk = node.environment.disk;
    const std::string directory = node.config.text("dir");
    if (node.cluster->topology()->ring->state().colocation.has_had_rules() ||
        !may_have_colocated_names(disk, directory).value_or(false))
        return {};
    CellStore cells(*node.store, *node.cluster);
    const int64_t now_ms = node.environment.clock.wall_ms();
    if (is_first_start)
        if (auto dropped = drop_lock_tables(cells, now_ms); !dropped) return dropped;
    return undo_colocation(cells, now_ms);
}

Result<void> Node::load_cluster(bool has_gaps) {
    const auto cells = load_cells(*core_->store, *core_->cluster, core_->environment.clock.wall_ms());
    if (!cells) {
        if (cells.error().kind == ErrorKind::refused && parts_->cluster_data_is_new)
            remove_node_identity(core_->environment.disk, core_->config.text("dir"));
        return fail(cells.error());
    }
    if (auto renamed = undo_colocation_of_backup(*core_, parts_->cluster_data_is_new); !renamed)
        return renamed;
    // First, because the round file removes the mark of lost records.
    if (auto opened = load_groups(*core_, has_gaps); !opened) return opened;
    if (auto opened = parts_->round_file->open(has_gaps); !opened) return opened;
    // This is a restored backup. The backups of the other nodes may be older, and need its tombstones.
    if (parts_->cluster_data_is_new && cells->adopted == 0 && !core_->cluster->is_empty())
        core_->cluster->rounds->pause_for(core_->cluster->self,
                                          core_->config.live.tombstone_horizon_seconds.load() * 1000);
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
    core_->post_to_first_worker([key](WorkerCore& worker) {
        coordinator_of(worker).peers().runner.run(&kRelogCommand, {"relog", key}, {},
                                                  [](std::string_view) {});
    });
}

// ---- Linearizable keys keep the log on until the next start, whatever `appendonly` says. Without it, replicas
// that restart in turn would forget committed entries.

void Node::require_log_at_start() {
    const Config& config = core_->config;
    const bool may_found = config.text("cluster-linearizable") == "yes";
    bool is_required = false;
    if (core_->cluster == nullptr) {
        // The store opens before the ring is read, so this errs on the side of the log.
        is_required = may_found || core_->environment.disk.exists(config.text("dir") + "/" +
                                                                  std::string(kPromiseFileName));
    } else if (core_->required_log == RequiredLog::on) {
        is_required = ring_requires_log(*core_->cluster) ||
                      (may_found && core_->cluster->topology()->ring->state().cluster_id == 0);
    }
    core_->required_log = is_required ? RequiredLog::on : RequiredLog::no;
}

void Node::keep_required_log() {
    if (core_->required_log == RequiredLog::no) {
        if (!ring_requires_log(*core_->cluster)) return;
        core_->required_log = RequiredLog::starting;
    }
    const bool overrides = !core_->config.live.appendonly.load();
    if (std::exchange(parts_->overrides_appendonly, overrides) != overrides && overrides)
        log_warning(
            "appendonly no is ignored: this node logs all writes, because linearizable keys need that");
    // A CONFIG SET that began earlier may have switched the log off again.
    if (core_->required_log == RequiredLog::on && core_->store->log_enabled()) return;
    const int64_t now_ns = core_->environment.clock.monotonic_ns();
    if (now_ns < parts_->next_log_attempt_ns) return;
    parts_->next_log_attempt_ns = now_ns + kRetryRequiredLogNs;
    Result<void> started = apply_log_setting();
    if (started && overrides) started = core_->store->log().sync();
    if (started)
        core_->required_log = RequiredLog::on;
    else
        parts_->required_log_trouble.say("The log for linearizable keys can't be started: " +
                                         started.error().message);
}

// ---- marking the data as incomplete while an import or a full synchronization fills them

bool Node::must_import() const {
    return parts_->must_import;
}

LeftOutFile& Node::left_out() {
    return core_->left_out;
}

Result<void> Node::mark_half_done(std::string_view name) {
    Disk& disk = core_->environment.disk;
    const std::string mark = core_->config.text("dir") + "/" + std::string(name);
    if (disk.exists(mark)) return {};
    if (auto made = disk.create(mark); !made) return fail(made.error());
    return disk.sync_directory(core_->config.text("dir"));
}

Result<void> Node::mark_done(std::string_view name) {
    const std::string directory = core_->config.text("dir");
    if (core_->store->log_enabled())
        if (auto synced = core_->store->log().sync(); !synced) return synced;
    if (auto removed = core_->environment.disk.remove(directory + "/" + std::string(name)); !removed)
        return removed;
    core_->importing = false;
    return core_->environment.disk.sync_directory(directory);
}

void Node::begin_import(bool has_commands) {
    core_->replays_commands = has_commands;
}

Result<void> Node::end_import() {
    parts_->must_import = false;
    core_->replays_commands = false;
    // The next start won't import again, so a node without a log writes the data once, as for a backup.
    if (Store& store = *core_->store; !store.log_enabled()) {
        if (const auto logged = store.set_log_enabled(true); !logged)
            log_warning("The imported data is in memory only: {}", logged.error().message);
        (void)store.set_log_enabled(core_->wants_log());
    }
    return mark_done(kImportMarkName);
}

FollowBoard& Node::following() {
    return core_->follow;
}

Result<void> Node::begin_replacing() {
    core_->importing = true;
    // They keep their data until this node's are complete again.
    core_->followers.break_off();
    return mark_half_done(kReplacementMarkName);
}

Result<void> Node::end_replacing() {
    return mark_done(kReplacementMarkName);
}

bool Node::is_half_replaced() const {
    return core_->environment.disk.exists(core_->config.text("dir") + "/" +
                                          std::string(kReplacementMarkName));
}

}  // namespace torc
