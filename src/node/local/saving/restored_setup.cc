#include "node/local/saving/restored_setup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "control/control_plane.h"
#include "engine/format/manifest.h"
#include "engine/format/segment_file.h"
#include "engine/log/reserved_disk.h"
#include "node/local/core/node_core.h"
#include "node/local/core/shared_users.h"

namespace torc {
namespace {
namespace restored_setup_cc {

constexpr int64_t kBetweenStepsNs = 200'000'000;
/// A new member has the cluster's users by then, which win over those of its backup.
constexpr int64_t kUsersArriveNs = 3'000'000'000;
constexpr int64_t kAfterFailedSwitchNs = 2'000'000'000;

std::vector<std::string> prefixes_missing_in(const RingState& ring, const RingState& saved) {
    std::vector<std::string> missing = saved.linearizable.prefixes;
    std::erase_if(missing, [&ring](const std::string& prefix) { return ring.linearizable.covers(prefix); });
    return missing;
}

/// Gives the entries their present texts, and removes those that have none.
void follow(NodeSetup::Texts& kept, const NodeSetup::Texts& present) {
    std::erase_if(kept, [&present](const auto& entry) { return !present.contains(entry.first); });
    for (auto& [name, text] : kept) text = present.at(name);
}

void log_manual_colocation(const Colocation& colocation) {
    for (const ColocationRule& rule : colocation.rules.all())
        if (rule.learned_in == 0)
            log_warning("The backup's co-location rule {:?} is not restored: add it with TORC.RING COLOCATE",
                        rule.keys.written());
    if (!colocation.learns)
        log_warning("The backup's TORC.RING COLOCATE AUTO OFF is not restored: send it again");
}

}  // namespace restored_setup_cc
}  // namespace

Result<void> save_setup_in(const std::string& folder, const NodeCore& node) {
    SetupFile file;
    file.setup = {users_of_setup(node.users), settings_of_setup(node.config),
                  outdated_users_of_setup(node.users, node.config)};
    if (node.cluster != nullptr) {
        file.node = node.cluster->self;
        file.ring = node.cluster->topology()->ring->state();
    }
    return store_setup_file(node.environment.disk, folder, kBackupSetupName, file);
}

void RestoredSetup::warn_of_earlier_backup() const {
    const auto has = [this, directory = node_.config.text("dir")](std::string_view name) {
        return node_.environment.disk.exists(path_in(directory, name));
    };
    // A directory in which a server has run has one of the last three.
    if (!has(kManifestName) || has(kBackupSetupName) || has("LOCK") || has(kReserveName) ||
        has(kNodeFileName))
        return;
    log_warning(
        "This directory seems to be a BGSAVE folder of release 0.5 or earlier, which has no ACL users{}. "
        "Set them up before clients connect",
        node_.config.live.cluster_enabled.load() ? ", key policies or linearizable prefixes" : "");
}

/// After a crash in between, the next start does the same again.
Result<void> RestoredSetup::take_over_backup() {
    Disk& disk = node_.environment.disk;
    const std::string directory = node_.config.text("dir");
    const auto file = load_setup_file(disk, directory, kBackupSetupName);
    if (!file) return fail(file.error());
    restored_setup_cc::log_manual_colocation(file->ring.colocation);
    if (auto stored = store_setup_file(disk, directory, kRestoredSetupName, *file); !stored) return stored;
    if (auto removed = disk.remove(path_in(directory, kBackupSetupName)); !removed) return removed;
    return disk.sync_directory(directory);
}

Result<void> RestoredSetup::open() {
    Disk& disk = node_.environment.disk;
    const std::string directory = node_.config.text("dir");
    if (disk.exists(path_in(directory, kBackupSetupName)))
        if (auto taken = take_over_backup(); !taken) return taken;
    if (!disk.exists(path_in(directory, kRestoredSetupName))) return {};
    const auto file = load_setup_file(disk, directory, kRestoredSetupName);
    if (!file) return fail(file.error());
    // The next start refuses a cluster's backup without cluster-enabled, and still needs the whole file.
    if (node_.cluster == nullptr && file->ring.cluster_id != 0) return {};
    left_ = stored_ = *file;
    if (left_.empty()) return disk.remove(path_in(directory, kRestoredSetupName));
    if (node_.cluster == nullptr) {
        node_.users.mark_as_read();
        take_users();
    } else {
        founds_cluster_ = node_.config.text("cluster-seeds").empty();
        take_settings();
        founds_cluster_ ? take_users() : take_users_until_joined();
        prepare_levels();
    }
    store_changes();
    return {};
}

/// What the cluster has set or removed wins, and so does a configuration other than that of the backup's
/// source.
bool RestoredSetup::lacks_user(const std::string& name, const std::string& rules) const {
    if (node_.shared_users != nullptr && node_.shared_users->has_changed(name)) return false;
    const NodeSetup::Texts configured = node_.users.configured().rules;
    const auto own = configured.find(name);
    if (own == configured.end() || is_unset_user(name, own->second) ||
        left_.setup.supersedes(name, own->second))
        return true;
    if (own->second != rules)
        log_warning("The ACL user {:?} keeps its configured rules; the backup has others", name);
    return false;
}

/// The other restored nodes admit this one by the backup's passwords. No peer hears of these users yet.
void RestoredSetup::take_users_until_joined() {
    for (const auto& [name, rules] : left_.setup.users)
        if (lacks_user(name, rules)) (void)node_.users.adopt(name, rules);  // take_users() reports a refusal
}

void RestoredSetup::take_users() {
    std::erase_if(left_.setup.users, [&](const auto& user) {
        const auto& [name, rules] = user;
        if (!lacks_user(name, rules)) return true;
        const auto refusal = node_.users.set(name, split_rules("reset " + rules));
        if (refusal)
            log_warning("The backup's ACL user {:?} can't be restored: {}", name, *refusal);
        else
            log_notice("The ACL user {:?} is taken from the backup", name);
        return refusal.has_value();
    });
    if (node_.shared_users == nullptr) return;
    (void)node_.shared_users->commit_with_configuration();  // it warns of an error, and tries again later
    left_.setup.users.clear();
}

void RestoredSetup::take_settings() {
    std::erase_if(left_.setup.settings, [this](const auto& setting) {
        const auto& [directive, value] = setting;
        if (node_.config.was_given(directive)) return true;
        const auto applied = node_.config.set({{directive, value}});
        log_warning("The backup has `{} {}`, which {}. Put it into the configuration of all nodes", directive,
                    value, applied ? "applies on this node" : "is NOT applied: " + applied.error().message);
        return !applied;
    });
}

void RestoredSetup::prepare_levels() {
    const RingState& saved = left_.ring;
    waiting_prefixes_ =
        restored_setup_cc::prefixes_missing_in(node_.cluster->topology()->ring->state(), saved).size();
    if (waiting_prefixes_ == 0) return;
    const auto owners = std::ranges::count_if(
        saved.members, [&saved](const RingMember& member) { return holds_tokens(saved.tokens, member.id); });
    const bool suffices = founds_cluster_ && RingTable(saved).owned(left_.node).all();
    awaited_members_ = suffices ? 1 : static_cast<size_t>(owners);
    if (suffices)
        log_notice(
            "The backup has all keys, and some are linearizable: start the other nodes with empty "
            "directories");
    else
        for (const std::string& prefix : saved.linearizable.prefixes)
            log_warning("The prefix {:?} becomes linearizable again once the cluster has {} members", prefix,
                        owners);
}

void RestoredSetup::step() {
    if (stored_.empty()) return;
    const int64_t now_ns = node_.environment.clock.monotonic_ns();
    if (now_ns < next_step_ns_) return;
    next_step_ns_ = now_ns + restored_setup_cc::kBetweenStepsNs;
    if (node_.cluster != nullptr) tend_cluster(now_ns);
    store_changes();
}

void RestoredSetup::tend_cluster(int64_t now_ns) {
    const auto topology = node_.cluster->topology();
    const RingState& ring = topology->ring->state();
    if (ring.member(node_.cluster->self) == nullptr) return;
    if (ring.cluster_id == left_.ring.cluster_id) {
        left_.setup.users.clear();
        left_.ring = {};
    }
    if (!member_since_ns_) member_since_ns_ = now_ns;
    if (!left_.setup.users.empty() && now_ns - *member_since_ns_ >= restored_setup_cc::kUsersArriveNs)
        take_users();
    switch_next_prefix(ring, now_ns);
}

void RestoredSetup::switch_next_prefix(const RingState& ring, int64_t now_ns) {
    const std::vector<std::string> missing = restored_setup_cc::prefixes_missing_in(ring, left_.ring);
    if (waiting_prefixes_.exchange(missing.size()) != 0 && missing.empty() && left_.ring.cluster_id != 0)
        log_notice("The backup's linearizable prefixes are restored");
    if (missing.empty()) {
        left_.ring = {};
        return;
    }
    LevelChangeQueue& changes = node_.control->level_changes();
    if (switch_) {
        const auto outcome = changes.outcome(*switch_);
        if (!outcome) return;
        switch_.reset();
        if (!*outcome) next_switch_ns_ = now_ns + restored_setup_cc::kAfterFailedSwitchNs;
    }
    if (now_ns < next_switch_ns_ || ring.move || ring.members.size() < awaited_members_) return;
    // Otherwise each shard would get a group, and the first command on several slots a long pause.
    if (left_.ring.has_one_group && ring.linearizable.empty() && ring.may_switch_to_one())
        return node_.control->set_coordinators(Coordinators::one);
    switch_ = changes.add({.kind = LevelChange::Kind::add_prefix, .prefix = missing.front()});
}

void RestoredSetup::store_changes() {
    using restored_setup_cc::follow;
    if (stored_.empty()) return;
    follow(left_.setup.settings, settings_of_setup(node_.config));
    if (node_.cluster == nullptr) {
        follow(left_.setup.users, users_of_setup(node_.users));
        for (const auto& [name, rules] : node_.users.configured().rules)
            if (!is_unset_user(name, rules)) left_.setup.users.erase(name);
    }
    if (left_ == stored_) return;
    Disk& disk = node_.environment.disk;
    const std::string directory = node_.config.text("dir");
    const bool is_done = left_.empty();
    Result<void> stored = is_done ? disk.remove(path_in(directory, kRestoredSetupName))
                                  : store_setup_file(disk, directory, kRestoredSetupName, left_);
    if (stored && is_done) stored = disk.sync_directory(directory);
    if (stored || (is_done && stored.error().kind == ErrorKind::not_found)) {
        stored_ = left_;
        return;
    }
    constexpr int64_t kAfterErrorNs = 10'000'000'000;
    log_warning("{}", stored.error().message);
    next_step_ns_ += kAfterErrorNs;
}

}  // namespace torc
