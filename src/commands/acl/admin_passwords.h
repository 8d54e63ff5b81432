// Which passwords give full control of a node. A peer on the cluster bus has that control, so these are the
// passwords that it must prove.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <vector>

namespace torc {

class UserTable;

struct AdminPasswords {
    bool is_open = false;             // clients need no password, and there is none to ask for
    std::vector<std::string> hashes;  // SHA-256 in hexadecimal, each once, those of `default` first
    /// If `hashes` is empty: those of all enabled users, by which releases before 0.4.0 admitted nodes.
    std::vector<std::string> application_hashes = {};
};

/// The passwords of the enabled users that may run ACL SETUSER, and so can give themselves any right. With
/// requirepass alone, that is the one. If no such user has a password, those of `default` count if it may
/// read and write all keys. Otherwise there is none, and only cluster-secret can admit a new node.
AdminPasswords admin_passwords(const UserTable& users);

}  // namespace torc
