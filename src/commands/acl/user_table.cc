#include "commands/acl/user_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/config.h"
#include "base/config/plain_text.h"
#include "base/config/settings_file.h"
#include "base/io/disk.h"
#include "base/text/split.h"
#include "commands/args.h"
#include "commands/clients.h"

namespace torc {
namespace {

/// Redis merges equal refusals within a minute into one entry.
constexpr int64_t kSameRefusalMs = 60'000;

/// Replaces all passwords, as requirepass does. An empty one means that none is needed.
void give_password(AccessRules& rules, std::string_view password) {
    rules.apply("resetpass");
    rules.apply(password.empty() ? "nopass" : fmt::format(">{}", password));
}

/// The first rule of a new or reset user under `acl-pubsub-default allchannels`.
constexpr std::string_view kAllChannels = "allchannels";

}  // namespace

AccessRules UserTable::new_user() const {
    AccessRules rules;
    if (allows_all_channels_) rules.apply(kAllChannels);
    return rules;
}

std::optional<std::string> UserTable::change(AccessRules& rules,
                                             const std::vector<std::string>& words) const {
    if (!allows_all_channels_) return rules.apply_all(words);
    std::vector<std::string> all;
    for (const std::string& word : words) {
        all.push_back(word);
        if (word_is(word, "reset")) all.emplace_back(kAllChannels);
    }
    return rules.apply_all(all);
}

UserTable::UserTable() {
    put(kDefaultUser, AccessRules::unrestricted());
}

void UserTable::put(std::string_view name, AccessRules rules) {
    users_.insert_or_assign(std::string(name), std::make_shared<const AccessRules>(std::move(rules)));
    generation_.fetch_add(1);
}

UserTable::Rules UserTable::find(std::string_view name) const {
    const std::lock_guard guard(mutex_);
    const auto found = users_.find(name);
    return found == users_.end() ? nullptr : found->second;
}

std::vector<std::pair<std::string, UserTable::Rules>> UserTable::all() const {
    const std::lock_guard guard(mutex_);
    return {users_.begin(), users_.end()};
}

std::optional<std::string> UserTable::set(std::string_view name, const std::vector<std::string>& words) {
    if (name.find_first_of(kBetweenRules) != std::string_view::npos)
        return "ERR Usernames can't contain spaces or null characters";
    const std::lock_guard guard(mutex_);
    const auto found = users_.find(name);
    AccessRules rules = found == users_.end() ? new_user() : *found->second;
    if (auto why = change(rules, words)) return why;
    put(name, std::move(rules));
    changed_.emplace(name);
    return std::nullopt;
}

bool UserTable::remove(std::string_view name) {
    const std::lock_guard guard(mutex_);
    const auto found = users_.find(name);
    if (found == users_.end()) return false;
    users_.erase(found);
    changed_.emplace(name);
    generation_.fetch_add(1);
    return true;
}

std::set<std::string> UserTable::take_changed() {
    const std::lock_guard guard(mutex_);
    return std::exchange(changed_, {});
}

std::optional<std::string> UserTable::adopt(std::string_view name, const std::optional<std::string>& words) {
    if (!words) {
        const std::lock_guard guard(mutex_);
        if (const auto found = users_.find(name); found != users_.end()) users_.erase(found);
        generation_.fetch_add(1);
        return std::nullopt;
    }
    AccessRules rules;
    if (auto why = rules.apply_all(split_rules(*words))) return why;
    const std::lock_guard guard(mutex_);
    put(name, std::move(rules));
    return std::nullopt;
}

void UserTable::set_default_password(std::string_view password) {
    const std::lock_guard guard(mutex_);
    AccessRules rules = *users_.find(kDefaultUser)->second;
    give_password(rules, password);
    put(kDefaultUser, std::move(rules));
}

void UserTable::mark_as_configured(bool was_written) {
    const std::lock_guard guard(mutex_);
    configured_ = {{}, was_written};
    for (const auto& [name, rules] : users_) configured_.rules.emplace(name, rules->describe());
}

UserTable::Configured UserTable::configured() const {
    const std::lock_guard guard(mutex_);
    return configured_;
}

// ---- connections

void close_connections_of(Clients& clients, std::string_view user, uint64_t but_id) {
    std::vector<uint64_t> connections;
    clients.for_each([&](ClientState& client) {
        const std::lock_guard guard(client.names_mutex);
        if (client.user == user && client.id != but_id) connections.push_back(client.id);
    });
    for (const uint64_t id : connections) clients.kill(id);
}

UserTable::Rules UserTable::refresh(ClientState& client) const {
    const uint64_t generation = generation_.load();
    if (client.access_generation != generation) {
        client.access = client.user == kPeerUser ? everything_ : find(client.user);
        client.access_generation = generation;
    }
    return client.access;
}

void UserTable::greet(ClientState& client) const {
    const Rules rules = refresh(client);
    client.authenticated = rules != nullptr && rules->is_on() && rules->needs_no_password();
}

bool UserTable::login(ClientState& client, std::string_view name, std::string_view password) const {
    const Rules rules = find(name);
    return rules != nullptr && rules->accepts(password) && login_without_password(client, name);
}

bool UserTable::login_without_password(ClientState& client, std::string_view name) const {
    const Rules rules = find(name);
    if (rules == nullptr || !rules->is_on()) return false;
    {
        const std::lock_guard guard(client.names_mutex);
        client.user = name;
    }
    client.access_generation = 0;
    client.authenticated = true;
    return true;
}

Denial UserTable::check(ClientState& client, const CommandSpec& spec, Args args) const {
    if (client.access_generation != generation_.load(std::memory_order_relaxed)) refresh(client);
    if (__builtin_expect(client.access != nullptr && client.access->is_unrestricted(), 1)) return {};
    if ((spec.flags & (kNoAuth | kInternal)) != 0) return {};
    if (client.access != nullptr && client.access->allows(spec, args)) return {};
    Denial denial{Denial::Reason::command, {}};  // the user is gone
    if (client.access != nullptr) denial = client.access->check(spec, spec.name, args);
    // The full name is built only when the command is refused.
    if (denial.reason == Denial::Reason::command) denial.object = full_command_name(spec);
    return denial;
}

bool UserTable::may_listen(ClientState& client) const {
    const Rules rules = refresh(client);
    if (rules == nullptr) return false;
    for (size_t kind = 0; kind < kChannelKinds; ++kind)
        for (const std::string& name : client.listens_to[kind]) {
            const auto allows = [&](const AccessSelector& selector) {
                return selector.allows_channel(name, static_cast<ChannelKind>(kind) == ChannelKind::pattern);
            };
            if (std::ranges::none_of(rules->selectors(), allows)) return false;
        }
    return true;
}

std::string denial_text(const Denial& denial, std::string_view user) {
    switch (denial.reason) {
        case Denial::Reason::command:
            return fmt::format("User {} has no permissions to run the '{}' command", user, denial.object);
        case Denial::Reason::key:
            return "No permissions to access a key";
        case Denial::Reason::channel:
            return "No permissions to access a channel";
        case Denial::Reason::none:
            break;
    }
    return {};
}

// ---- the file

std::string users_file(const Config& config) {
    const std::string path = config.text("aclfile");
    return path.empty() || path.starts_with('/') ? path : config.text("dir") + "/" + path;
}

Result<void> UserTable::load(const std::string& path) {
    const auto bytes = read_file(posix_disk(), path);
    if (!bytes) return fail(bytes.error());
    const auto text = plain_text(*bytes);
    if (!text) return fail(text.error().kind, fmt::format("{}: {}", path, text.error().message));
    std::map<std::string, AccessRules, std::less<>> read;
    size_t number = 0;
    for (const std::string_view line : split_at(*text, "\n")) {
        ++number;
        const std::vector<std::string> words = split_rules(line);
        if (words.empty() || words[0].starts_with('#')) continue;
        const auto bad = [&](std::string_view why) {
            return fail(ErrorKind::invalid, fmt::format("{}:{}: {}", path, number, why));
        };
        if (words.size() < 2 || words[0] != "user") return bad("a line is \"user NAME RULE ...\"");
        AccessRules rules = new_user();
        if (const auto why = change(rules, {words.begin() + 2, words.end()})) return bad(*why);
        if (!read.emplace(words[1], std::move(rules)).second)
            return bad(fmt::format("Duplicate user '{}'", words[1]));
    }
    read.emplace(kDefaultUser, AccessRules::unrestricted());
    const std::lock_guard guard(mutex_);
    for (const auto& [name, rules] : users_) changed_.insert(name);
    users_.clear();
    for (auto& [name, rules] : read) {
        changed_.insert(name);
        put(name, std::move(rules));
    }
    return {};
}

std::string UserTable::lines(std::string_view requirepass) const {
    AccessRules usual = AccessRules::unrestricted();
    give_password(usual, requirepass);
    std::string text;
    for (const auto& [name, rules] : all())
        if (name != kDefaultUser || rules->describe() != usual.describe())
            text += fmt::format("{}{} {}", text.empty() ? "" : "\n", name, rules->describe());
    return text;
}

Result<void> UserTable::save(const std::string& path) const {
    std::string text;
    for (const auto& [name, rules] : all()) text += fmt::format("user {} {}\n", name, rules->describe());
    return replace_settings_file(path, text, /*has_secrets=*/true);
}

// ---- what was refused

void UserTable::note(RefusedAccess refused, size_t max_count) {
    const std::lock_guard guard(mutex_);
    ++refusal_counts_[refused.reason];
    const auto same = std::ranges::find_if(refused_, [&](const RefusedAccess& old) {
        return old.reason == refused.reason && old.context == refused.context &&
               old.object == refused.object && old.user == refused.user &&
               refused.last_ms - old.last_ms <= kSameRefusalMs;
    });
    if (same != refused_.end()) {
        refused.id = same->id;
        refused.first_ms = same->first_ms;
        refused.count = same->count;
        refused_.erase(same);
    } else {
        refused.id = next_refusal_++;
    }
    ++refused.count;
    refused_.push_front(std::move(refused));
    if (refused_.size() > max_count) refused_.resize(max_count);
}

std::vector<RefusedAccess> UserTable::refusals(size_t max_count) const {
    const std::lock_guard guard(mutex_);
    const auto count = static_cast<std::ptrdiff_t>(std::min(max_count, refused_.size()));
    return {refused_.begin(), refused_.begin() + count};
}

uint64_t UserTable::refusal_count(const std::string& reason) const {
    const std::lock_guard guard(mutex_);
    const auto found = refusal_counts_.find(reason);
    return found == refusal_counts_.end() ? 0 : found->second;
}

void UserTable::reset_refusal_counts() {
    const std::lock_guard guard(mutex_);
    refusal_counts_.clear();
}

void UserTable::forget_refusals() {
    const std::lock_guard guard(mutex_);
    refused_.clear();
}

}  // namespace torc
