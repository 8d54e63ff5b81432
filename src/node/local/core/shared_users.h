// Replicates the changes of ACL SETUSER, DELUSER and LOAD, and of CONFIG SET requirepass, to all nodes
// (replicated_map.h). The map also carries the shared directives (shared_settings.h).
//
// Configured users, including requirepass, are each node's own until one of these commands names them. From
// then on the later change wins, separately for a user's passwords and its permissions:
//
// - A node keeps its configured users in a file, and so notices at a start which parts were edited.
// - For each edited part it adds an override to the map. An override applies only on nodes whose
//   configuration has that same value. So a rolling restart changes one node at a time, and nodes that join
//   later follow.
// - A command that changes the part ends its overrides.
// - CONFIG REWRITE and ACL SAVE copy what commands have set into the configuration. If the earlier file comes
//   back, as a deployment tool may arrange, that is no edit: it would undo those commands on all nodes.
//
// Thread rule: any thread.
#pragma once

#include <array>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "node/local/core/replicated_map.h"
#include "node/local/core/shared_settings.h"

namespace torc {

class Clients;
class UserTable;

inline constexpr std::string_view kUsersFileName = "cluster-users";
inline constexpr std::string_view kConfiguredUsersFileName = "cluster-configured-users";

class SharedUsers final : public ReplicatedMap {
  public:
    /// `users` must hold the configured users already. The references must outlive this.
    SharedUsers(UserTable& users, Config& config, Clients& clients, Disk& disk, const Clock& clock,
                std::string directory);

    /// As commit(), and also stores the configured users. Call it after open(), and after a command has
    /// changed users or shared directives, or written them to the configuration.
    Result<void> commit_with_configuration();
    /// True if a command on any node has changed or removed this user.
    bool has_changed(std::string_view user) const;

  private:
    enum Part : uint8_t { kPasswords, kPermissions };
    /// A user's rules, indexed by Part. Both are empty if there is no such user.
    using Parts = std::array<std::string, 2>;
    using Users = std::map<std::string, std::string>;  // the rules of each name

    void gather() override;
    void adopt(const std::string& name, const Entry& entry) override;
    void read_from_disk() override;
    void after_merge() override { settings_.apply(); }

    // ---- with the mutex held
    void share_password(std::string_view password);
    void close_late_logins(const std::string& user, const std::string& passwords_before, uint64_t stamp);
    Parts replicated(const std::string& user) const;
    std::optional<std::string> overriding(const std::string& user, Part part) const;
    Parts in_force(const std::string& user) const;
    void apply(const std::string& user);
    void reconfigure(Users configured, bool was_written);
    std::string configuration_text() const;
    void end_overrides(const std::string& user, Part part);
    void warn_of_ignored_passwords() const;

    UserTable& users_;
    Clients& clients_;
    Disk& disk_;
    const std::string directory_;
    const uint64_t started_us_;
    SharedSettings settings_;
    Users configured_;
    Users before_copy_;        // by "USER PART": what the configuration had before the server wrote that part
    std::mutex stored_mutex_;  // taken before the map's mutexes
    std::string stored_;       // the file of configured users
};

}  // namespace torc
