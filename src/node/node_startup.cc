// The part of Node that opens and loads its directory, and applies its configuration.
#include <algorithm>
#include <limits>

#include "base/config/config_file.h"
#include "base/io/log.h"
#include "control/cluster_settings.h"
#include "control/control_plane.h"
#include "engine/format/manifest.h"
#include "keyspace/cells/cell_store.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/watched_disk.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/psync/command_source.h"
#include "node/local/saving/redis_files.h"
#include "node/log_progress.h"
#include "node/node.h"
#include "node/node_parts.h"

namespace torc {
namespace {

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

void apply_key_event_settings(Notifier& notifier, TrackingTable& tracking, const Config& config) {
    notifier.choose(config.text("notify-keyspace-events"));
    tracking.set_most_keys(std::stoull(config.text("tracking-table-max-keys")));
}

/// Runs before the data load: a replica must not expire keys, even before it reaches its primary.
void follow_configured_primary(FollowBoard& follow, const Config& config) {
    const auto source = split_config_words(config.text("replicaof"));
    if (!source || source->size() != 2) return;
    follow.follow(source->front(), std::atoi(source->back().c_str()));
}

/// Reads requirepass, the lines `user ...` and the file of users, in this order.
Result<void> open_users(UserTable& users, Config& config) {
    users.set_default_password(config.text("requirepass"));
    config.on_change("requirepass", [&users, &config]() -> Result<void> {
        users.set_default_password(config.text("requirepass"));
        return {};
    });
    const auto note_channels = [&users, &config]() -> Result<void> {
        users.let_new_users_hear_all(config.text("acl-pubsub-default") == "allchannels");
        return {};
    };
    config.on_change("acl-pubsub-default", note_channels);
    (void)note_channels();
    const std::string lines = config.text("user"), path = users_file(config);
    if (!lines.empty() && !path.empty())
        return fail(ErrorKind::invalid,
                    "users are defined both in the configuration (`user`) and in an ACL file (`aclfile`): "
                    "keep one of them");
    if (!path.empty()) return users.load(path);
    for (std::string_view rest = lines; !rest.empty();) {
        const size_t end = std::min(rest.find('\n'), rest.size());
        auto words = split_config_words(rest.substr(0, end));
        rest.remove_prefix(std::min(end + 1, rest.size()));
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

}  // namespace

Result<void> Node::open() {
    if (core_->config.live.cluster_enabled.load()) {
        parts_->clock_file = std::make_unique<ClockFile>(core_->environment.disk, core_->environment.clock,
                                                         core_->config.text("dir"));
        parts_->clock_file->restore();
        require_log_at_start();
    }
    if (auto opened = open_store(); !opened) return opened;
    follow_configured_primary(core_->follow, core_->config);
    watch_settings();
    auto renamed = RenamedCommands::parse(core_->config.text("rename-command"));
    if (!renamed) return fail(renamed.error());
    core_->renamed = std::move(*renamed);
    if (auto users = open_users(core_->users, core_->config); !users) return users;
    if (auto functions = parts_->faces.functions().open(); !functions) return functions;
    if (auto opened = open_cluster(); !opened) return opened;
    parts_->faces.clients().attach(*core_->store, core_->cluster.get());
    return {};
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
    options.max_open_tables = core_->environment.max_open_tables;
    options.random_seed = core_->environment.random_seed;
    Disk& disk = core_->environment.disk;
    if (auto prepared = prepare_cluster_directory(disk, core_->config); !prepared) return prepared;
    const bool is_half_imported = disk.exists(options.directory + "/" + std::string(kImportMarkName));
    const bool has_own_data =
        disk.exists(options.directory + "/" + std::string(kManifestName)) && !is_half_imported;
    auto store = Store::open(*core_->store_disk, core_->environment.clock, options);
    if (!store) return fail(store.error());
    core_->store = std::move(*store);
    core_->disk_free_bytes = disk.free_bytes(options.directory).value_or(0);
    core_->snapshots = std::make_unique<Snapshots>(*core_->store, core_->config, core_->environment.clock,
                                                   parts_->faces.functions(), core_->news_wishes);
    core_->followers.attach(*core_->store,
                            std::make_unique<CommandSource>(*core_->snapshots, core_->news_wishes));
    const bool on_cluster = live.cluster_enabled.load();
    if (!has_own_data && !on_cluster)
        parts_->redis_data = torc::redis_data(disk, core_->config);
    else if (const auto message = about_redis_files(foreign_redis_files(disk, core_->config), on_cluster);
             !message.empty())
        log_warning("{}", message);
    core_->importing = !parts_->redis_data.empty() || is_half_replaced();
    return {};
}

void Node::watch_settings() {
    apply_memory_policy(*core_->store, core_->config.live);
    for (const char* name :
         {"maxmemory", "maxmemory-policy", "maxmemory-samples", "lfu-log-factor", "lfu-decay-time"})
        core_->config.on_change(name, [this]() -> Result<void> {
            apply_memory_policy(*core_->store, core_->config.live);
            return {};
        });
    core_->usage->configure(core_->config);
    for (const char* name : UsageStats::kDirectives)
        core_->config.on_change(name, [this]() -> Result<void> {
            core_->usage->configure(core_->config);
            return {};
        });
    for (const char* name : {"notify-keyspace-events", "tracking-table-max-keys"})
        core_->config.on_change(name, [this]() -> Result<void> {
            apply_key_event_settings(core_->notifier, core_->tracking, core_->config);
            return {};
        });
    apply_key_event_settings(core_->notifier, core_->tracking, core_->config);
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
    const auto report = core_->store->load();
    if (!report) return fail(report.error());
    for (const std::string& message : report->messages) log_warning("{}", message);
    if (report->damaged_records != 0 || report->unreadable_ranges != 0)
        log_warning("{} damaged records and {} unreadable ranges in the data directory: run `torc check`",
                    report->damaged_records, report->unreadable_ranges);
    core_->store->log().on_progress([core = core_.get()] {
        notify_log_progress(core->workers_mutex, core->workers);
        if (core->cluster != nullptr) core->cluster->groups->on_log_progress();
    });
    start_maintenance();
    core_->loaded_keys = report->keys;
    if (core_->cluster != nullptr) {
        if (auto loaded = load_cluster(report->unreadable_ranges != 0); !loaded) return loaded;
    }
    parts_->faces.backup_access()->start(report->unreadable_ranges != 0);
    log_notice("{} keys found in {}", core_->loaded_keys.load(), core_->config.text("dir"));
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

}  // namespace torc
