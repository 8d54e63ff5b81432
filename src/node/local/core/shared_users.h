// The users of a cluster: every node has all of them. What ACL SETUSER, DELUSER and LOAD change on one node
// holds on all (shared_book.h).
//
// Users that stand in the configuration, and requirepass, are each node's own until one of these commands
// names them.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "node/local/core/shared_book.h"

namespace torc {

class Clients;
class UserTable;

inline constexpr std::string_view kUsersFileName = "cluster-users";

class SharedUsers final : public SharedBook {
  public:
    /// `directory`: of the data. The rest outlives this. The table has what the configuration says.
    SharedUsers(UserTable& users, Clients& clients, Disk& disk, const Clock& clock, std::string directory);

  private:
    void gather() override;
    void adopt(const std::string& name, const Entry& entry) override;

    UserTable& users_;
    Clients& clients_;
};

}  // namespace torc
