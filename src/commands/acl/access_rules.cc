#include "commands/acl/access_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/check.h"
#include "base/hashing/sha.h"
#include "base/secret.h"
#include "base/text/glob.h"
#include "base/text/split.h"
#include "commands/absent_commands.h"
#include "commands/command_table.h"
#include "commands/server/command_info.h"

namespace torc {
namespace {

constexpr std::string_view kUnknown = "Unknown command or category name in ACL";
constexpr std::string_view kSyntax = "Syntax error";

/// Numbers all commands and subcommands.
struct Commands {
    struct Entry {
        const CommandSpec* spec;
        const CommandSpec* container;  // null for a top-level command
        size_t only_key;               // the key's position; 0 unless it always has exactly one
    };
    std::vector<Entry> all;

    /// Returns null for a command that ACLs don't cover.
    const Entry* find(const CommandSpec& spec) const {
        for (size_t at = place_of(spec);; at = (at + 1) % kPlaces) {
            if (places_[at] == 0) return nullptr;
            const Entry& entry = all[places_[at] - 1U];
            if (entry.spec == &spec) return &entry;
        }
    }
    size_t number(const CommandSpec& spec) const { return static_cast<size_t>(find(spec) - all.data()); }

    Commands() {
        const auto add = [this](const CommandSpec& spec, const CommandSpec* container) {
            all.push_back({&spec, container, only_key(spec)});
            TORC_CHECK(all.size() < kPlaces / 2);
            size_t at = place_of(spec);
            while (places_[at] != 0) at = (at + 1) % kPlaces;
            places_[at] = static_cast<uint16_t>(all.size());
        };
        for (const CommandSpec* spec : CommandTable::instance().all()) {
            add(*spec, nullptr);
            for (const CommandSpec& subcommand : spec->subcommands) add(subcommand, spec);
        }
    }
    static size_t only_key(const CommandSpec& spec) {
        if (spec.get_keys != nullptr || spec.keys.size() != 1) return 0;
        const KeySpec& key = spec.keys[0];
        const bool is_one = key.begin == KeySpec::Begin::index && key.find == KeySpec::Find::range &&
                            key.begin_index > 0 && key.last_key == 0 && (key.flags & kKeyNotKey) == 0;
        return is_one ? static_cast<size_t>(key.begin_index) : 0;
    }
    static const Commands& instance() {
        static const Commands commands;
        return commands;
    }

  private:
    /// The size of the hash table that finds a command by its address.
    static constexpr size_t kPlaces = 2048;
    static size_t place_of(const CommandSpec& spec) {
        return reinterpret_cast<uintptr_t>(&spec) / alignof(CommandSpec) * 0x9e3779b97f4a7c15 >> 53;
    }
    std::array<uint16_t, kPlaces> places_{};  // number in `all` + 1; 0: free
};

}  // namespace

std::vector<std::string> split_rules(std::string_view line) {
    return words_in(line, kBetweenRules);
}

std::string full_command_name(const CommandSpec& spec) {
    const Commands::Entry* const found = Commands::instance().find(spec);
    const CommandSpec* const container = found == nullptr ? nullptr : found->container;
    return container == nullptr ? std::string(spec.name) : fmt::format("{}|{}", container->name, spec.name);
}

// ---- a selector's rules

void AccessSelector::allow_all(bool allow) {
    all_commands_ = allow;
    commands_.assign(Commands::instance().all.size(), allow);
    first_arguments_.clear();
    command_rules_.clear();
}

/// Drops earlier rules for the same command or its subcommands.
void AccessSelector::note_rule(std::string rule, bool allow) {
    std::erase_if(command_rules_, [&](const std::string& old) {
        const std::string_view name = std::string_view(old).substr(1);
        return name == rule || (name.starts_with(rule) && name[rule.size()] == '|');
    });
    command_rules_.push_back((allow ? "+" : "-") + rule);
}

std::optional<std::string> AccessSelector::change_command(std::string_view name, bool allow) {
    const Commands& commands = Commands::instance();
    if (commands_.empty()) commands_.assign(commands.all.size(), false);
    const std::string lower = lower_case(name);
    if (lower == "@all") {
        allow_all(allow);
        return std::nullopt;
    }
    if (only_redis_has(lower)) {
        note_rule(lower, allow);
        return std::nullopt;
    }
    if (lower.starts_with('@')) {
        const uint64_t category = category_by_name(std::string_view(lower).substr(1));
        if (category == 0) return std::string(kUnknown);
        for (size_t i = 0; i < commands.all.size(); ++i) {
            if ((commands.all[i].spec->categories & category) == 0) continue;
            commands_[i] = allow;
            first_arguments_.erase(i);
        }
        note_rule(lower, allow);
        return std::nullopt;
    }
    const size_t bar = lower.find('|');
    const CommandSpec* const spec = CommandTable::instance().find(std::string_view(lower).substr(0, bar));
    if (spec == nullptr) return std::string(kUnknown);
    const size_t number = commands.number(*spec);
    if (bar == std::string::npos) {
        commands_[number] = allow;
        first_arguments_.erase(number);
        for (const CommandSpec& subcommand : spec->subcommands)
            commands_[commands.number(subcommand)] = allow;
    } else if (!spec->subcommands.empty()) {
        const CommandSpec* const subcommand =
            CommandTable::find_subcommand(*spec, std::string_view(lower).substr(bar + 1));
        if (subcommand == nullptr) return std::string(kUnknown);
        commands_[commands.number(*subcommand)] = allow;
    } else {
        if (lower.rfind('|') != bar) return std::string(kUnknown);
        if (!allow) return "Allowing first-arg of a subcommand is not supported with the minus sign";
        if (commands_[number] && !first_arguments_.contains(number)) return std::nullopt;
        first_arguments_[number].push_back(lower.substr(bar + 1));
        commands_[number] = true;
    }
    note_rule(lower, allow);
    return std::nullopt;
}

std::optional<std::string> AccessSelector::add_key(std::string_view rule) {
    KeyPattern pattern{true, true, {}};
    if (rule.starts_with('%')) {
        const size_t tilde = rule.find('~');
        if (tilde == std::string_view::npos || tilde == 1) return std::string(kSyntax);
        pattern.read = pattern.write = false;
        for (const char c : rule.substr(1, tilde - 1)) {
            bool& right = c == 'R' || c == 'r' ? pattern.read : pattern.write;
            if ((c != 'R' && c != 'r' && c != 'W' && c != 'w') || right) return std::string(kSyntax);
            right = true;
        }
        rule.remove_prefix(tilde);
    }
    pattern.pattern = rule.substr(1);
    const size_t prefix = pattern.pattern.empty() ? 0 : pattern.pattern.size() - 1;
    if (pattern.pattern.ends_with('*') &&
        glob_is_literal(std::string_view(pattern.pattern).substr(0, prefix)))
        pattern.prefix = prefix;
    if (all_keys_ && pattern.pattern != "*")
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
               "any effect. "
               "Try 'resetkeys' to start with an empty list of patterns";
    if (pattern.pattern == "*" && pattern.read && pattern.write) {
        all_keys_ = true;
        keys_.clear();
        return std::nullopt;
    }
    const auto known = std::ranges::find(keys_, pattern.pattern, &KeyPattern::pattern);
    if (known == keys_.end()) {
        keys_.push_back(std::move(pattern));
        return std::nullopt;
    }
    known->read |= pattern.read;
    known->write |= pattern.write;
    all_keys_ |= known->pattern == "*" && known->read && known->write;
    return std::nullopt;
}

std::optional<std::string> AccessSelector::add_channel(std::string_view pattern) {
    if (all_channels_ && pattern != "*")
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
               "have any "
               "effect. Try 'resetchannels' to start with an empty list of channels";
    if (pattern == "*") {
        all_channels_ = true;
        channels_.clear();
    } else if (std::ranges::find(channels_, pattern) == channels_.end()) {
        channels_.emplace_back(pattern);
    }
    return std::nullopt;
}

std::optional<std::string> AccessSelector::apply(std::string_view rule) {
    const auto is = [rule](std::string_view word) { return word_is(rule, word); };
    if (rule.empty() || rule.find_first_of(kBetweenRules) != std::string_view::npos)
        return std::string(kSyntax);
    if (is("allkeys")) return add_key("~*");
    if (is("allchannels")) return add_channel("*");
    // Valkey's rules for databases. It writes the first into every line.
    if (is("alldbs")) return std::nullopt;
    if (is("resetdbs") || word_is(rule.substr(0, 3), "db="))
        return std::string("Torc can't restrict a user to some databases");
    if (is("allcommands")) return change_command("@all", true);
    if (is("nocommands")) return change_command("@all", false);
    if (is("resetkeys")) {
        all_keys_ = false;
        keys_.clear();
        return std::nullopt;
    }
    if (is("resetchannels")) {
        all_channels_ = false;
        channels_.clear();
        return std::nullopt;
    }
    if (rule[0] == '~' || rule[0] == '%') return add_key(rule);
    if (rule[0] == '&') return add_channel(rule.substr(1));
    if (rule[0] == '+' || rule[0] == '-') return change_command(rule.substr(1), rule[0] == '+');
    return std::string(kSyntax);
}

// ---- a selector's decision

bool AccessSelector::allows(size_t command, Args args) const {
    if (command >= commands_.size() || !commands_[command]) return false;
    if (first_arguments_.empty()) return true;
    const auto first = first_arguments_.find(command);
    return first == first_arguments_.end() ||
           (args.size() > 1 && std::ranges::any_of(first->second, [&](const std::string& word) {
                return word_is(word, lower_case(args[1]));
            }));
}

bool AccessSelector::allows_key(std::string_view key, uint32_t flags) const {
    const bool reads = (flags & kKeyAccess) != 0;
    const bool writes = (flags & (kKeyInsert | kKeyDelete | kKeyUpdate)) != 0;
    return all_keys_ || std::ranges::any_of(keys_, [&](const KeyPattern& pattern) {
               return (pattern.read || !reads) && (pattern.write || !writes) &&
                      (pattern.prefix == KeyPattern::kGlob
                           ? glob_matches(pattern.pattern, key)
                           : key.starts_with(std::string_view(pattern.pattern).substr(0, pattern.prefix)));
           });
}

bool AccessSelector::allows_prefix(std::string_view prefix, uint32_t flags) const {
    return all_keys_ || std::ranges::any_of(keys_, [&](const KeyPattern& pattern) {
               return (pattern.read || (flags & kKeyAccess) == 0) &&
                      (pattern.write || (flags & kKeyDelete) == 0) && pattern.prefix != KeyPattern::kGlob &&
                      prefix.starts_with(std::string_view(pattern.pattern).substr(0, pattern.prefix));
           });
}

bool AccessSelector::allows_channel(std::string_view channel, bool is_pattern) const {
    // A subscription by pattern needs permission for exactly that pattern.
    return all_channels_ || std::ranges::any_of(channels_, [&](const std::string& pattern) {
               return is_pattern ? pattern == channel : glob_matches(pattern, channel);
           });
}

AccessSelector::Refusal AccessSelector::check_keys(const CommandSpec& spec, Args args) const {
    thread_local std::vector<KeyPosition> keys;
    keys.clear();
    find_keys(spec, args, keys);
    for (const KeyPosition& position : keys) {
        const std::string_view key = args[static_cast<size_t>(position.index)];
        if (!allows_key(key, position.flags)) return {Denial::Reason::key, key};
    }
    // The keys that a pattern names aren't known in advance, so the user must be allowed to read all keys.
    const std::string_view pattern = spec.key_pattern != nullptr ? spec.key_pattern(args) : "";
    const auto reads_all = [](const KeyPattern& one) { return one.read && one.pattern == "*"; };
    if (!pattern.empty() && std::ranges::none_of(keys_, reads_all)) return {Denial::Reason::key, pattern};
    return {};
}

/// This is on the hot path of every restricted user.
AccessSelector::Refusal AccessSelector::check(const CommandSpec& spec, std::string_view full_name,
                                              Args args) const {
    const Commands& commands = Commands::instance();
    const Commands::Entry* const found = commands.find(spec);
    if (found == nullptr || !allows(static_cast<size_t>(found - commands.all.data()), args))
        return {Denial::Reason::command, full_name};
    const size_t only_key = found->only_key;
    if (all_keys_) {
        // No key needs to be checked.
    } else if (only_key == 0 || only_key >= args.size()) {
        if (const Refusal refusal = check_keys(spec, args); refusal.reason != Denial::Reason::none)
            return refusal;
    } else if (!allows_key(args[only_key], spec.keys[0].flags)) {
        return {Denial::Reason::key, args[only_key]};
    }
    if (all_channels_ || (spec.flags & (kPublishes | kSubscribes)) == 0 || args.size() < 2) return {};
    const bool is_pattern = (spec.flags & kTakesPatterns) != 0;
    for (const std::string_view channel :
         args.subspan(1, (spec.flags & kPublishes) != 0 ? 1 : args.size() - 1))
        if (!allows_channel(channel, is_pattern)) return {Denial::Reason::channel, channel};
    return {};
}

// ---- in words

std::string AccessSelector::commands() const {
    return fmt::format("{}@all{}{}", all_commands_ ? '+' : '-', command_rules_.empty() ? "" : " ",
                       fmt::join(command_rules_, " "));
}

std::string AccessSelector::keys() const {
    if (all_keys_) return "~*";
    std::string text;
    for (const KeyPattern& key : keys_) {
        if (!text.empty()) text += ' ';
        if (!key.read || !key.write) text += key.read ? "%R" : "%W";
        text += '~' + key.pattern;
    }
    return text;
}

std::string AccessSelector::channels() const {
    if (all_channels_) return "&*";
    std::string text;
    for (const std::string& channel : channels_) text += (text.empty() ? "&" : " &") + channel;
    return text;
}

std::string AccessSelector::describe() const {
    std::string text = keys();
    if (!text.empty()) text += ' ';
    if (!all_channels_) text += "resetchannels ";
    if (const std::string listed = channels(); !listed.empty()) text += listed + ' ';
    return text + commands();
}

// ---- a user's rules

AccessRules AccessRules::unrestricted() {
    AccessRules rules;
    rules.on_ = rules.nopass_ = true;
    for (const char* word : {"allkeys", "allchannels", "allcommands"}) rules.selectors_[0].apply(word);
    return rules;
}

std::optional<std::string> AccessRules::change_password(std::string_view word) {
    const char sign = word[0];
    const bool hashed = sign == '#' || sign == '!';
    const std::string hash = hashed ? std::string(word.substr(1)) : sha256_hex(word.substr(1));
    if (hashed && (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != std::string::npos))
        return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
               "characters";
    const auto found = std::ranges::find(passwords_, hash);
    if (sign == '>' || sign == '#') {
        if (found == passwords_.end()) passwords_.push_back(hash);
        nopass_ = false;
    } else if (found == passwords_.end()) {
        return "The password you are trying to remove from the user does not exist";
    } else {
        passwords_.erase(found);
    }
    return std::nullopt;
}

std::optional<std::string> AccessRules::apply(std::string_view word) {
    const auto is = [word](std::string_view name) { return word_is(word, name); };
    if (is("on") || is("off")) {
        on_ = is("on");
    } else if (is("nopass")) {
        nopass_ = true;
        passwords_.clear();
    } else if (is("resetpass")) {
        nopass_ = false;
        passwords_.clear();
    } else if (is("sanitize-payload") || is("skip-sanitize-payload")) {
        // Every payload is checked.
    } else if (is("clearselectors")) {
        selectors_.resize(1);
    } else if (is("reset")) {
        *this = AccessRules();
    } else if (!word.empty() && std::string_view("><#!").find(word[0]) != std::string_view::npos) {
        return change_password(word);
    } else if (word.starts_with('(') && word.ends_with(')')) {
        AccessSelector selector;
        for (const std::string& rule : split_rules(word.substr(1, word.size() - 2)))
            if (auto why = selector.apply(rule)) return why;
        selectors_.push_back(std::move(selector));
    } else {
        return selectors_[0].apply(word);
    }
    return std::nullopt;
}

std::optional<std::string> AccessRules::apply_all(const std::vector<std::string>& words) {
    AccessRules changed = *this;
    for (size_t i = 0; i < words.size(); ++i) {
        std::string word = words[i];
        // A selector may be split over several words.
        while (word.starts_with('(') && !word.ends_with(')')) {
            if (++i == words.size())
                return fmt::format("ERR Unmatched parenthesis in acl selector starting at '{}'.", word);
            word += ' ' + words[i];
        }
        if (const auto why = changed.apply(word))
            return fmt::format("ERR Error in ACL SETUSER modifier '{}': {}", word, *why);
    }
    *this = std::move(changed);
    return std::nullopt;
}

bool AccessRules::accepts(std::string_view password) const {
    if (nopass_) return true;
    const std::string hash = sha256_hex(password);
    bool right = false;
    for (const std::string& known : passwords_) right |= secrets_equal(known, hash);
    return right;
}

bool AccessRules::allows(const CommandSpec& spec, Args args) const {
    return std::ranges::any_of(selectors_, [&](const AccessSelector& selector) {
        return selector.check(spec, {}, args).reason == Denial::Reason::none;
    });
}

bool AccessRules::may_read(std::string_view key) const {
    return std::ranges::any_of(
        selectors_, [&](const AccessSelector& selector) { return selector.allows_key(key, kKeyAccess); });
}

bool AccessRules::allows_prefixes(const CommandSpec& spec, Args args, std::span<const std::string> prefixes,
                                  uint32_t flags) const {
    return std::ranges::any_of(selectors_, [&](const AccessSelector& selector) {
        return selector.check(spec, spec.name, args).reason == Denial::Reason::none &&
               std::ranges::all_of(
                   prefixes, [&](std::string_view prefix) { return selector.allows_prefix(prefix, flags); });
    });
}

Denial AccessRules::check(const CommandSpec& spec, std::string_view full_name, Args args) const {
    AccessSelector::Refusal worst;
    for (const AccessSelector& selector : selectors_) {
        const AccessSelector::Refusal refusal = selector.check(spec, full_name, args);
        if (refusal.reason == Denial::Reason::none) return {};
        if (refusal.reason > worst.reason) worst = refusal;
    }
    return {worst.reason, std::string(worst.object)};
}

std::string AccessRules::describe() const {
    std::string text = on_ ? "on" : "off";
    if (nopass_) text += " nopass";
    for (const std::string& hash : passwords_) text += " #" + hash;
    text += ' ' + selectors_[0].describe();
    for (size_t i = 1; i < selectors_.size(); ++i) text += fmt::format(" ({})", selectors_[i].describe());
    return text;
}

}  // namespace torc
