// Replicates the changes of ACL SETUSER, DELUSER and LOAD to all nodes (replicated_map.h).
//
// Users that stand in the configuration, and requirepass, are each node's own until one of these commands
// names them.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "node/local/core/replicated_map.h"

namespace torc {

class Clients;
class UserTable;

inline constexpr std::string_view kUsersFileName = "cluster-users";

class SharedUsers final : public ReplicatedMap {
  public:
    /// `users` must hold the configured users already. The references must outlive this.
    SharedUsers(UserTable& users, Clients& clients, Disk& disk, const Clock& clock, std::string directory);

  private:
    void gather() override;
    void adopt(const std::string& name, const Entry& entry) override;

    UserTable& users_;
    Clients& clients_;
};

}  // namespace torc
