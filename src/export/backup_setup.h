// A node's *setup* is what protects its keys without being data: the ACL users, the directives that set the
// keys' consistency, and the ring's linearizable prefixes. A backup records it, so that restored keys are no
// less protected than the original ones. docs/internals/disk-formats.md has the bytes.
//
// Thread rule: values. The functions with a Disk wait for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/ring/ring.h"

namespace torc {

class Config;
class UserTable;

/// What differs from a server that was started without any configuration.
struct NodeSetup {
    using Texts = std::map<std::string, std::string>;

    Texts users;     // their rules, with the passwords hashed
    Texts settings;  // by directive
    /// The configured rules of the users that commands have changed since.
    Texts outdated_users = {};

    /// True if a target with these rules has only what the source's files had, and so lacks the backup's.
    bool supersedes(const std::string& user, const std::string& rules) const;
    bool empty() const { return users.empty() && settings.empty(); }
    auto operator<=>(const NodeSetup&) const = default;
};

/// True for the user `default` while it may do everything without a password. `rules` are as in ACL LIST.
bool is_unset_user(std::string_view name, std::string_view rules);
bool is_unset_setting(std::string_view directive, std::string_view value);
NodeSetup::Texts users_of_setup(const UserTable& users);
/// Empty on a single server, where the configured users come back with each start.
NodeSetup::Texts outdated_users_of_setup(const UserTable& users, const Config& config);
/// Empty on a single server, where these directives have no effect.
NodeSetup::Texts settings_of_setup(const Config& config);

/// The start of a chain's note of definitions (engine/archive/chain.h). A chain has the ring in other notes.
std::string encode_setup_note(const NodeSetup& setup);
/// Removes it from the start of `note`. Returns nothing for the note of a release that recorded no setup.
std::optional<NodeSetup> take_setup_note(std::string_view& note);

/// The file in a BGSAVE folder, and what is left of it once a server has started there.
inline constexpr std::string_view kBackupSetupName = "backup-setup", kRestoredSetupName = "restored-setup";

struct SetupFile {
    NodeSetup setup;
    NodeId node = 0;
    RingState ring;  // its cluster id is 0 for a single server

    bool empty() const { return setup.empty() && ring.cluster_id == 0; }
    friend bool operator==(const SetupFile&, const SetupFile&) = default;
};

/// Only its owner may read a file with users.
Result<void> store_setup_file(Disk& disk, const std::string& directory, std::string_view name,
                              const SetupFile& file);
/// not_found if there is none; corrupt, with a remedy, if it is damaged.
Result<SetupFile> load_setup_file(Disk& disk, const std::string& directory, std::string_view name);

}  // namespace torc
