#include "commands/acl/admin_passwords.h"

#include <algorithm>
#include <set>

#include "commands/acl/user_table.h"
#include "commands/command_table.h"

namespace torc {
namespace {

bool may_change_users(const AccessRules& rules) {
    constexpr std::string_view kWords[] = {"acl", "setuser", "default"};
    return rules.allows(*CommandTable::instance().row_for(kWords), kWords);
}

bool may_use_all_keys(const AccessRules& rules) {
    constexpr std::string_view kGet[] = {"get", "key"}, kSet[] = {"set", "key", "value"};
    const CommandTable& commands = CommandTable::instance();
    return rules.selectors().size() == 1 && rules.selectors().front().keys() == "~*" &&
           rules.allows(*commands.find(kGet[0]), kGet) && rules.allows(*commands.find(kSet[0]), kSet);
}

}  // namespace

AdminPasswords admin_passwords(const UserTable& users) {
    auto enabled = users.all();
    std::erase_if(enabled, [](const auto& user) { return !user.second->is_on(); });
    std::ranges::stable_partition(enabled, [](const auto& user) { return user.first == kDefaultUser; });
    const bool has_default = !enabled.empty() && enabled[0].first == kDefaultUser;
    const bool needs_no_login = has_default && enabled[0].second->needs_no_password();
    if (needs_no_login && may_change_users(*enabled[0].second)) return {.is_open = true, .hashes = {}};

    AdminPasswords found;
    std::set<std::string_view> seen;
    const auto add = [&](const AccessRules& rules, std::vector<std::string>& hashes) {
        for (const std::string& hash : rules.passwords())
            if (seen.insert(hash).second) hashes.push_back(hash);
    };
    for (const auto& [name, rules] : enabled)
        if (may_change_users(*rules)) add(*rules, found.hashes);
    if (found.hashes.empty() && has_default && may_use_all_keys(*enabled[0].second))
        add(*enabled[0].second, found.hashes);
    if (!found.hashes.empty()) return found;
    for (const auto& [name, rules] : enabled) add(*rules, found.application_hashes);
    found.is_open = needs_no_login && found.application_hashes.empty();
    return found;
}

}  // namespace torc
