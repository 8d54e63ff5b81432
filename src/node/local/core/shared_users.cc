#include "node/local/core/shared_users.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "base/hashing/sha.h"
#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "commands/acl/user_table.h"
#include "commands/client_state.h"
#include "commands/clients.h"

namespace torc {
namespace {
namespace shared_users_cc {

// An override is an entry of the map. Its name is "USER PART DIGEST", where DIGEST identifies the configured
// value; no user's name has a space. Its text has the lines "override", the part's new rules, and the rules
// that these replace. The first line is no ACL rule, so earlier releases pass the entry on without applying
// it.
constexpr std::string_view kOverrideMark = "override";
constexpr std::string_view kPartNames[] = {"passwords", "permissions"};

std::string override_prefix(std::string_view user, size_t part) {
    return fmt::format("{} {} ", user, kPartNames[part]);
}

std::string override_name(std::string_view user, size_t part, std::string_view configured) {
    return override_prefix(user, part) + sha256_hex(configured);
}

std::vector<std::string> lines_of(std::string_view text) {
    std::vector<std::string> lines;
    while (!text.empty()) {
        const size_t end = std::min(text.find('\n'), text.size());
        lines.emplace_back(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

/// Splits what AccessRules::describe() returns into the passwords and the rest.
std::array<std::string, 2> parts_of(std::string_view rules) {
    if (rules.empty()) return {};
    std::vector<std::string> passwords, permissions;
    for (std::string& rule : split_rules(rules))
        (rule == "nopass" || rule.starts_with('#') ? passwords : permissions).push_back(std::move(rule));
    if (passwords.empty()) passwords.emplace_back("resetpass");
    return {fmt::format("{}", fmt::join(passwords, " ")), fmt::format("{}", fmt::join(permissions, " "))};
}

std::array<std::string, 2> parts_in(const std::map<std::string, std::string>& users,
                                    const std::string& user) {
    const auto found = users.find(user);
    return parts_of(found == users.end() ? "" : found->second);
}

/// Returns the hashes in `passwords` that `others` lacks, as rules.
std::string hashes_without(std::string_view passwords, std::string_view others) {
    std::vector<std::string> hashes = split_rules(passwords);
    std::erase_if(hashes,
                  [&](const std::string& rule) { return !rule.starts_with('#') || others.contains(rule); });
    return fmt::format("{}", fmt::join(hashes, " "));
}

/// Returns a user's passwords once the configuration no longer has any. That must not open a user whom a
/// command has given other passwords, or has locked.
std::string after_removal(std::string_view configured, const std::string& current) {
    if (current == "resetpass" && current != configured) return current;
    const std::string others = hashes_without(current, configured);
    return others.empty() ? "nopass" : others;
}

/// Returns true if `before` lets a client in that `after` doesn't.
bool revokes(const std::string& before, const std::string& after) {
    return after != "nopass" && (before == "nopass" || !hashes_without(before, after).empty());
}

/// Splits each line after its first one or two words.
std::map<std::string, std::string> decode_users(std::string_view text, size_t name_words) {
    std::map<std::string, std::string> users;
    for (const std::string& line : lines_of(text)) {
        size_t space = line.find(' ');
        if (name_words == 2 && space != std::string::npos) space = line.find(' ', space + 1);
        if (space != std::string::npos) users.emplace(line.substr(0, space), line.substr(space + 1));
    }
    return users;
}

}  // namespace shared_users_cc
}  // namespace

SharedUsers::SharedUsers(UserTable& users, Config& config, Clients& clients, Disk& disk, const Clock& clock,
                         std::string directory)
    : ReplicatedMap("users and settings", kUsersFileName, disk, clock, directory, Readers::owner),
      users_(users),
      clients_(clients),
      disk_(disk),
      directory_(std::move(directory)),
      started_us_(now_us()),
      settings_(config, {entries(), std::bind_front(&SharedUsers::note_anew, this), mutex_}) {
    users_.take_changed();  // configured users are not replicated
    users_.mark_as_read();
    configured_ = users_.configured().rules;
}

/// Without the file, as in the directory of an earlier release, nothing tells an edited password from one
/// that a command has replaced. The configuration then counts as unchanged, so no revoked password returns.
void SharedUsers::read_from_disk() {
    const auto text = load_cluster_file(disk_, directory_, kConfiguredUsersFileName);
    if (text) {
        stored_ = *text;
        const size_t gap = std::min(text->find("\n\n"), text->size());
        before_copy_ = shared_users_cc::decode_users(text->substr(gap), 2);
        settings_.notice_edits(before_copy_);
        reconfigure(std::exchange(configured_, shared_users_cc::decode_users(text->substr(0, gap), 1)),
                    false);
        for (const auto& [name, entry] : entries())
            if (!name.contains(' ')) apply(name);
    } else if (text.error().kind != ErrorKind::not_found) {
        log_warning("{}/{} can't be read, so the configured users count as unchanged", directory_,
                    kConfiguredUsersFileName);
    }
    warn_of_ignored_passwords();
    settings_.warn_of_ignored_values();
}

bool SharedUsers::has_changed(std::string_view user) const {
    const std::lock_guard guard(mutex_);
    return entries().contains(user);
}

Result<void> SharedUsers::commit_with_configuration() {
    const std::lock_guard storing(stored_mutex_);
    const UserTable::Configured configured = users_.configured();
    std::string text;
    {
        const std::lock_guard guard(mutex_);
        gather();
        if (configured.rules != configured_) reconfigure(configured.rules, configured.was_written);
        text = configuration_text();
    }
    settings_.apply();
    // The overrides are stored first. After a crash in between, the next start finds the same edits again.
    if (auto committed = commit(); !committed || text == stored_) return committed;
    const auto stored = store_cluster_file(disk_, directory_, kConfiguredUsersFileName, text, Readers::owner);
    if (!stored)
        return fail(stored.error().kind,
                    "ERR The users have changed, but a restart may undo that: " + stored.error().message);
    stored_ = std::move(text);
    return {};
}

std::string SharedUsers::configuration_text() const {
    std::string text;
    const Users settings = settings_.fingerprints();
    for (const Users* some : {&configured_, &before_copy_, &settings}) {
        for (const auto& [name, rules] : *some) text += fmt::format("{} {}\n", name, rules);
        text += '\n';
    }
    return text;
}

void SharedUsers::gather() {
    for (const std::string& name : users_.take_changed()) {
        const auto found = users_.find(name);
        auto rules = found == nullptr ? std::nullopt : std::optional(found->describe());
        const Parts before = in_force(name), after = shared_users_cc::parts_of(rules.value_or(""));
        for (const Part part : {kPasswords, kPermissions})
            if (before[part] != after[part]) end_overrides(name, part);
        note(name, std::move(rules));
    }
    const SharedSettings::Texts set = settings_.gather();
    if (const auto password = set.find("requirepass"); password != set.end())
        share_password(password->second);
}

/// It counts as a change even if this node has that password already, because other nodes may not.
void SharedUsers::share_password(std::string_view password) {
    const std::string user(kDefaultUser);
    users_.set_default_password(password);
    end_overrides(user, kPasswords);
    note_anew(user, users_.find(user)->describe());
}

/// A node that was down or cut off has gone on accepting a revoked password. Nothing tells which password a
/// connection has used, so all that the user has opened since the change must log in again.
void SharedUsers::close_late_logins(const std::string& user, const std::string& passwords_before,
                                    uint64_t stamp) {
    constexpr int64_t kUsualDelayMs = 1000;
    if (!shared_users_cc::revokes(passwords_before, in_force(user)[kPasswords])) return;
    const int64_t since_ms = stamp < started_us_ ? 0 : static_cast<int64_t>(stamp / 1000) + kUsualDelayMs;
    std::vector<uint64_t> late;
    clients_.for_each([&](ClientState& client) {
        const std::lock_guard guard(client.names_mutex);
        if (client.user == user && !client.origin_user && client.created_ms >= since_ms)
            late.push_back(client.id);
    });
    for (const uint64_t id : late) clients_.kill(id);
}

void SharedUsers::adopt(const std::string& name, const Entry& entry) {
    if (settings_.adopt(name)) return;
    const std::string user = name.substr(0, name.find(' '));
    if (name == user) {
        const auto before = users_.find(user);
        apply(user);
        if (before != nullptr)
            close_late_logins(user, shared_users_cc::parts_of(before->describe())[kPasswords], entry.stamp);
        return;
    }
    const Parts configured = shared_users_cc::parts_in(configured_, user);
    for (const Part part : {kPasswords, kPermissions})
        if (name == shared_users_cc::override_name(user, part, configured[part]) && entries().contains(user))
            apply(user);
}

/// Returns the user as commands have left it, or as configured if none has named it.
SharedUsers::Parts SharedUsers::replicated(const std::string& user) const {
    const auto entry = entries().find(user);
    if (entry == entries().end()) return shared_users_cc::parts_in(configured_, user);
    return shared_users_cc::parts_of(entry->second.text.value_or(""));
}

/// Returns the rules that override this part of the replicated user on this node, if any do.
std::optional<std::string> SharedUsers::overriding(const std::string& user, Part part) const {
    using namespace shared_users_cc;
    const auto entry = entries().find(user);
    const auto found = entries().find(override_name(user, part, parts_in(configured_, user)[part]));
    if (entry == entries().end() || found == entries().end()) return std::nullopt;
    const std::vector<std::string> lines = lines_of(found->second.text.value_or(""));
    if (lines.size() < 2) return std::nullopt;
    // A node that has yet to restart sends its old value along with any change to the user's other part.
    const bool is_replaced_value =
        std::find(lines.begin() + 2, lines.end(), replicated(user)[part]) != lines.end();
    if (found->second.stamp < entry->second.stamp && !is_replaced_value) return std::nullopt;
    return lines[1];
}

SharedUsers::Parts SharedUsers::in_force(const std::string& user) const {
    Parts parts = replicated(user);
    for (const Part part : {kPasswords, kPermissions}) {
        const auto rules = overriding(user, part);
        if (!rules) continue;
        // A user comes and goes as a whole.
        if (rules->empty() || parts[part].empty()) return shared_users_cc::parts_in(configured_, user);
        parts[part] = *rules;
    }
    return parts;
}

void SharedUsers::apply(const std::string& user) {
    const Parts parts = in_force(user);
    std::optional<std::string> rules;
    if (!parts[kPermissions].empty()) rules = parts[kPasswords] + ' ' + parts[kPermissions];
    if (const auto why = users_.adopt(user, rules))
        log_warning("This version can't parse a peer's rules for user {:?} and ignores them: {}", user, *why);
    if (!rules) close_connections_of(clients_, user);
}

/// Adds an override for each part in which `configured` differs from the configuration so far.
void SharedUsers::reconfigure(Users configured, bool was_written) {
    using namespace shared_users_cc;
    std::set<std::string> users;
    for (const Users* some : {&configured_, &configured})
        for (const auto& [user, rules] : *some) users.insert(user);
    for (const std::string& user : users) {
        const Parts from = parts_in(configured_, user), to = parts_in(configured, user);
        const Parts shared = replicated(user), current = in_force(user);
        for (const Part part : {kPasswords, kPermissions}) {
            if (to[part] == from[part]) continue;
            const std::string user_and_part = fmt::format("{} {}", user, kPartNames[part]);
            if (was_written && to[part] == current[part]) {
                before_copy_.try_emplace(user_and_part, from[part]);
            } else if (const auto before = before_copy_.extract(user_and_part);
                       before && before.mapped() == to[part]) {
                continue;
            }
            const std::string name = override_name(user, part, to[part]);
            if (entries().contains(name)) note(name, std::nullopt);  // the same text again needs a new stamp
            if (to[part] == shared[part]) continue;
            const std::string rules =
                to[part] == "nopass" ? after_removal(from[part], current[part]) : to[part];
            note(name, fmt::format("{}\n{}\n{}\n{}\n", kOverrideMark, rules, shared[part], current[part]));
        }
    }
    configured_ = std::move(configured);
}

void SharedUsers::end_overrides(const std::string& user, Part part) {
    const std::string prefix = shared_users_cc::override_prefix(user, part);
    for (auto at = entries().lower_bound(prefix); at != entries().end() && at->first.starts_with(prefix);
         ++at)
        note(at->first, std::nullopt);
}

void SharedUsers::warn_of_ignored_passwords() const {
    using namespace shared_users_cc;
    for (const auto& [user, rules] : configured_)
        if (!hashes_without(parts_of(rules)[kPasswords], in_force(user)[kPasswords]).empty())
            log_warning(
                "The configured password of user {:?} is ignored, because a command has changed the "
                "user. To use it, set it with ACL SETUSER",
                user);
}

}  // namespace torc
