#include "node/local/core/shared_users.h"

#include "base/io/log.h"
#include "commands/acl/user_table.h"

namespace torc {

SharedUsers::SharedUsers(UserTable& users, Clients& clients, Disk& disk, const Clock& clock,
                         std::string directory)
    : ReplicatedMap("users", kUsersFileName, disk, clock, std::move(directory), Readers::owner),
      users_(users),
      clients_(clients) {
    users_.take_changed();  // configured users are not replicated
}

void SharedUsers::gather() {
    for (const std::string& name : users_.take_changed()) {
        const auto rules = users_.find(name);
        note(name, rules == nullptr ? std::nullopt : std::optional(rules->describe()));
    }
}

void SharedUsers::adopt(const std::string& name, const Entry& entry) {
    if (const auto why = users_.adopt(name, entry.text))
        log_warning("This version can't parse a peer's rules for user \"{}\" and ignores them: {}", name,
                    *why);
    if (!entry.text) close_connections_of(clients_, name);
}

}  // namespace torc
