#include "commands/acl/admin_passwords.h"

#include <algorithm>
#include <set>

#include "commands/acl/user_table.h"
#include "commands/command_table.h"

namespace torc {
namespace {

bool may_change_users(const AccessRules& rules) {
    constexpr std::string_view kWords[] = {"acl", "setuser", "default"};
    const CommandSpec* const acl = CommandTable::instance().find(kWords[0]);
    return rules.allows(*CommandTable::find_subcommand(*acl, kWords[1]), kWords);
}

}  // namespace

AdminPasswords admin_passwords(const UserTable& users) {
    auto enabled = users.all();
    std::erase_if(enabled, [](const auto& user) { return !user.second->is_on(); });
    std::ranges::stable_partition(enabled, [](const auto& user) { return user.first == kDefaultUser; });
    const bool needs_no_login =
        !enabled.empty() && enabled[0].first == kDefaultUser && enabled[0].second->needs_no_password();
    if (needs_no_login && may_change_users(*enabled[0].second)) return {.is_open = true, .hashes = {}};

    AdminPasswords found;
    std::set<std::string_view> seen;
    for (const bool admins_only : {true, false}) {
        for (const auto& [name, rules] : enabled) {
            if (admins_only && !may_change_users(*rules)) continue;
            for (const std::string& hash : rules->passwords())
                if (seen.insert(hash).second) found.hashes.push_back(hash);
        }
        if (!found.hashes.empty()) return found;
    }
    found.is_open = needs_no_login;
    return found;
}

}  // namespace torc
