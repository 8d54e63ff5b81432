#include "tools/restore/setup_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "commands/acl/user_table.h"
#include "tools/backup/backup_files.h"

namespace torc {
namespace {
namespace setup_restore_cc {

/// Returns the patterns that an operator has added, by their slots. A ring learns the others again.
std::map<SlotId, std::vector<std::string>> manual_patterns(const Colocation& colocation) {
    std::map<SlotId, std::vector<std::string>> groups;
    for (const ColocationRule& rule : colocation.rules.all())
        if (rule.learned_in == 0) groups[rule.slot].push_back(rule.keys.written());
    return groups;
}

bool has_manual_colocation(const Colocation& colocation) {
    return !colocation.learns || !manual_patterns(colocation).empty();
}

/// Returns the parts that the setup has, as words for a sentence.
std::vector<std::string_view> parts_of(const PastSetup& past) {
    std::vector<std::string_view> parts;
    if (past.node && !past.node->users.empty()) parts.emplace_back("ACL users");
    if (past.node && !past.node->settings.empty()) parts.emplace_back("consistency settings");
    if (!past.ring.linearizable.empty()) parts.emplace_back("linearizable prefixes");
    if (has_manual_colocation(past.ring.colocation)) parts.emplace_back("co-location rules");
    return parts;
}

/// Reads the reply to ACL LIST, whose lines are "user NAME RULES".
NodeSetup::Texts listed_users(const ReplyTree& list) {
    NodeSetup::Texts users;
    for (const ReplyTree& line : list.items) {
        const size_t name = line.text.find(' ') + 1, end = line.text.find(' ', name);
        if (end != std::string::npos) users[line.text.substr(name, end - name)] = line.text.substr(end + 1);
    }
    return users;
}

}  // namespace setup_restore_cc
}  // namespace

std::vector<std::string> lacking_setup(const PastSetup& past, bool is_to_file) {
    std::vector<std::string> lines;
    if (!past.node)
        lines.push_back(fmt::format(
            "This moment was recorded by release 0.5 or earlier, so the backup has no ACL users{}",
            past.ring.cluster_id != 0 ? ", key policies or consistency settings" : ""));
    if (const auto parts = setup_restore_cc::parts_of(past); is_to_file && !parts.empty())
        lines.push_back(
            fmt::format("An RDB file can't hold the backup's {}. Restore into a server to get them",
                        fmt::join(parts, " and ")));
    return lines;
}

Result<std::optional<ReplyTree>> SetupRestorer::ask(std::string_view what, const Words& words,
                                                    const std::string& node) {
    auto reply = target_.call(0, words, node);
    if (reply) return std::move(*reply);
    if (reply.error().kind != ErrorKind::refused) return fail(reply.error());
    if (terms_.mode == SetupMode::compare)
        report_.remarks.push_back(fmt::format("Not compared: {} ({})", what, reply.error().message));
    else
        report_.setup_refused.add(0, what, reply.error().message);
    return std::nullopt;
}

Result<bool> SetupRestorer::change(std::string_view what, const Words& words, const std::string& node) {
    if (terms_.is_dry_run) return true;
    return ask(what, words, node).transform([](const auto& reply) { return reply.has_value(); });
}

bool SetupRestorer::may_write(std::string_view what, bool is_set_in_target) {
    if (terms_.mode == SetupMode::replace || (terms_.mode == SetupMode::add && !is_set_in_target))
        return true;
    (is_set_in_target ? report_.setup_kept : report_.setup_missing).add(0, what);
    return false;
}

/// Redis refuses the question, and so does Torc for a user who can't make backups.
Result<void> SetupRestorer::identify_target() {
    const auto node = target_.call(0, {"TORC.BACKUP", "NODES"});
    if (!node && node.error().kind != ErrorKind::refused) return fail(node.error());
    bool is_source = false;
    if (node) {
        terms_.is_cluster =
            !(*node)["cluster"].text.empty();  // also behind a port that looks like one server
        is_source = leading_hex((*node)[terms_.is_cluster ? "cluster" : "id"].text) == past_.source_id;
    }
    if (terms_.mode == SetupMode::automatic)
        terms_.mode = is_source || !terms_.takes_all_keys ? SetupMode::compare : SetupMode::add;
    return {};
}

Result<void> SetupRestorer::before_keys() {
    if (setup_restore_cc::parts_of(past_).empty()) terms_.mode = SetupMode::skip;
    if (terms_.mode == SetupMode::skip) return {};
    if (auto identified = identify_target(); !identified) return identified;
    if (!terms_.is_cluster) return {};  // one server has no weaker level, and no slots
    if (auto done = restore_prefixes(); !done) return done;
    for (const auto& [directive, value] : past_.node.value_or(NodeSetup()).settings)
        if (auto done = restore_setting(directive, value); !done) return done;
    return restore_colocation();
}

Result<void> SetupRestorer::after_keys() {
    if (terms_.mode == SetupMode::skip || !past_.node || past_.node->users.empty()) return {};
    if (auto done = restore_users(); !done) return done;
    return terms_.is_cluster || terms_.is_dry_run || report_.users_written.count == 0 ? Result<void>()
                                                                                      : save_users();
}

Result<void> SetupRestorer::restore_prefixes() {
    if (past_.ring.linearizable.empty()) return {};
    const auto stop = [](const Error& why) {
        return fail(why.kind,
                    fmt::format("the backup has linearizable keys, but the target can't give them that "
                                "level: {}. --setup skip restores them at the target's own level",
                                why.message));
    };
    const auto listed = target_.call(0, {"TORC.RING", "LINEARIZABLE", "LIST"});
    if (!listed && terms_.mode != SetupMode::compare) return stop(listed.error());
    if (!listed) {
        report_.remarks.push_back(
            fmt::format("Not compared: linearizable prefixes ({})", listed.error().message));
        return {};
    }
    LinearizableKeys keys;
    for (const ReplyTree& prefix : listed->items) keys.prefixes.push_back(prefix.text);
    for (const std::string& prefix : past_.ring.linearizable.prefixes) {
        if (keys.covers(prefix) || !may_write(fmt::format("linearizable prefix '{}'", prefix), false))
            continue;
        report_.prefixes_written.add(0, prefix);
        if (terms_.is_dry_run) continue;
        if (keys.empty() && past_.ring.has_one_group)
            if (const auto done = restore_one_coordinator(); !done) return stop(done.error());
        if (const auto added = target_.call(0, {"TORC.RING", "LINEARIZABLE", "ADD", prefix}); !added)
            return stop(added.error());
    }
    return {};
}

/// Otherwise each shard would get a group, and the first command on several slots a long pause. A ring whose
/// mode is decided stays as it is.
Result<void> SetupRestorer::restore_one_coordinator() {
    constexpr int kMaxLooks = 100;
    for (int look = 0; look < kMaxLooks; ++look) {
        const auto ring = target_.call(0, {"TORC.RING"});
        if (!ring) return fail(ring.error());
        if (const std::string& mode = (*ring)["mode"].text; mode != "provisional" && mode != "undecided")
            break;
        if (look == 0) {
            const auto ordered = target_.call(0, {"TORC.RING", "COORDINATORS", "ONE"});
            if (!ordered) return fail(ordered.error());
            report_.remarks.emplace_back("The cluster now has one coordinator, as that of the backup had");
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    return {};
}

/// Each member has its own settings.
Result<void> SetupRestorer::restore_setting(const std::string& directive, const std::string& value) {
    const std::string line = fmt::format("{} {}", directive, value);
    const auto present = ask(line, {"CONFIG", "GET", directive});
    if (!present) return fail(present.error());
    if (!*present) return {};
    const std::string& theirs = (**present)[directive].text;
    if (theirs == value || !may_write(line, !is_unset_setting(directive, theirs))) return {};
    const auto nodes = ask(line, {"TORC.BACKUP", "NODES"});
    if (!nodes) return fail(nodes.error());
    if (!*nodes) return {};
    std::vector<ReplyTree> members = (**nodes)["members"].items;
    // The node that we have asked comes last, so that the next run completes an interrupted one.
    std::ranges::stable_partition(members, [&](const ReplyTree& member) {
        return !member.items.empty() && member.items[0].text != (**nodes)["id"].text;
    });
    for (const ReplyTree& member : members) {
        if (member.items.size() < 3) continue;
        const std::string& host = member.items[1].text;
        const std::string address =
            fmt::format("{}:{}", host.contains(':') ? "[" + host + "]" : host, member.items[2].text);
        const auto is_set = change(line, {"CONFIG", "SET", directive, value}, address);
        if (!is_set) return fail(is_set.error());
        if (!*is_set) return {};
    }
    report_.settings_written.add(0, line);
    return {};
}

/// The rules only make commands faster, and only a sharded ring takes them. So a refusal is no failure.
Result<void> SetupRestorer::restore_colocation() {
    const Colocation& past = past_.ring.colocation;
    if (!setup_restore_cc::has_manual_colocation(past)) return {};
    const auto listed = target_.call(0, {"TORC.RING", "COLOCATE", "LIST"});
    if (!listed && listed.error().kind != ErrorKind::refused) return fail(listed.error());
    const ReplyTree present = listed.value_or(ReplyTree());
    const auto is_present = [&present](const std::string& pattern) {
        return std::ranges::any_of(present["rules"].items,
                                   [&](const ReplyTree& rule) { return rule["keys"].text == pattern; });
    };
    std::vector<std::vector<std::string>> edits;
    if (!past.learns && present["auto"].text != "off") edits.push_back({"AUTO", "OFF"});
    for (auto& [slot, patterns] : setup_restore_cc::manual_patterns(past)) {
        if (std::ranges::all_of(patterns, is_present)) continue;
        patterns.insert(patterns.begin(), "ADD");
        edits.push_back(std::move(patterns));
    }
    for (const std::vector<std::string>& edit : edits) {
        Words words = {"TORC.RING", "COLOCATE"};
        words.insert(words.end(), edit.begin(), edit.end());
        const std::string line = fmt::format("{}", fmt::join(words, " "));
        if (!may_write(line, false)) continue;
        const auto done = terms_.is_dry_run ? Result<ReplyTree>() : target_.call(0, words);
        if (!done && done.error().kind != ErrorKind::refused) return fail(done.error());
        if (done)
            report_.rules_written.add(0, line);
        else
            report_.remarks.push_back(fmt::format("Not restored: {} ({})", line, done.error().message));
    }
    return {};
}

Result<void> SetupRestorer::restore_users() {
    const auto listed = ask("ACL users", {"ACL", "LIST"});
    if (!listed) return fail(listed.error());
    if (!*listed) return {};
    const NodeSetup::Texts present = setup_restore_cc::listed_users(**listed);
    std::vector<std::pair<std::string, std::string>> users(past_.node->users.begin(),
                                                           past_.node->users.end());
    const std::string_view own = terms_.own_user.empty() ? kDefaultUser : std::string_view(terms_.own_user);
    std::ranges::stable_partition(users, [own](const auto& user) { return user.first != own; });
    for (const auto& [name, rules] : users) {
        const auto theirs = present.find(name);
        if (theirs != present.end() && theirs->second == rules) continue;
        const std::string what = "user " + name;
        const bool has_own = theirs != present.end() && !is_unset_user(name, theirs->second) &&
                             !past_.node->supersedes(name, theirs->second);
        if (!may_write(what, has_own)) continue;
        const std::vector<std::string> split = split_rules(rules);
        Words words = {"ACL", "SETUSER", name, "reset"};
        words.insert(words.end(), split.begin(), split.end());
        const auto is_set = change(what, words);
        if (!is_set) return fail(is_set.error());
        if (!*is_set) continue;
        report_.users_written.add(0, name);
        if (name == kDefaultUser && !terms_.is_dry_run)
            report_.remarks.emplace_back("The user default now has the password and the rules of the backup");
    }
    return {};
}

/// A cluster stores its users by itself. Without an aclfile, it is for the operator to rewrite the
/// configuration.
Result<void> SetupRestorer::save_users() {
    const auto saved = target_.call(0, {"ACL", "SAVE"});
    if (!saved && saved.error().kind != ErrorKind::refused) return fail(saved.error());
    if (!saved)
        report_.remarks.emplace_back(
            "The target forgets the restored users at its next start, unless you send it CONFIG REWRITE or "
            "ACL SAVE");
    return {};
}

}  // namespace torc
