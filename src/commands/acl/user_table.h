// The users of this node, and what each may do. Any thread: a mutex guards the table; a connection looks at
// its user's rules without one, and at the table again only after a change.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "commands/acl/access_rules.h"

namespace torc {

class Clients;
class Config;
struct ClientState;

inline constexpr std::string_view kDefaultUser = "default";
/// Of commands that peers send, which have been permitted where they came in. No user can have this name.
inline constexpr std::string_view kPeerUser{"\0", 1};

/// One line of ACL LOG.
struct RefusedAccess {
    uint64_t id = 0, count = 0;
    std::string reason, context, object, user, client;
    int64_t first_ms = 0, last_ms = 0;
};

class UserTable {
  public:
    UserTable();

    using Rules = std::shared_ptr<const AccessRules>;
    /// Null when there's no such user.
    Rules find(std::string_view name) const;
    std::vector<std::pair<std::string, Rules>> all() const;
    /// Makes or changes a user. The whole error, and nothing has changed.
    std::optional<std::string> set(std::string_view name, const std::vector<std::string>& words);
    bool remove(std::string_view name);
    /// The names of whom the above and load() have changed or removed since the last call.
    std::set<std::string> take_changed();
    /// What a peer says of a user, in the words of a configuration file; none: there's no such user. The
    /// whole error, and nothing has changed.
    std::optional<std::string> adopt(std::string_view name, const std::optional<std::string>& words);
    /// `acl-pubsub-default`: may who is made from now on, or reset, listen to all channels?
    void let_new_users_hear_all(bool all) { new_users_hear_all_ = all; }
    /// `requirepass`: the one password of `default`; empty: none is asked for.
    void set_default_password(std::string_view password);

    /// A new connection is `default`'s when that needs no password.
    void greet(ClientState& client) const;
    /// False when the name or the password is wrong, or the user is off.
    bool login(ClientState& client, std::string_view name, std::string_view password) const;
    /// For a client that has proved its name in another way. False when there's no such user, or it is off.
    bool login_without_password(ClientState& client, std::string_view name) const;

    /// May this connection's user run it? One comparison for who may do everything.
    Denial check(ClientState& client, const CommandSpec& spec, Args args) const;
    /// May it go on listening to all that it does? Its own thread.
    bool may_listen(ClientState& client) const;
    /// Another number after each change of a user.
    uint64_t generation() const { return generation_.load(); }

    // ---- the file of users (aclfile)
    /// All lines are read, or none.
    Result<void> load(const std::string& path);
    Result<void> save(const std::string& path) const;
    /// For a configuration without one: a line for each user, but for a `default` that is as requirepass
    /// makes it.
    std::string lines(std::string_view requirepass) const;

    // ---- what was refused
    void note(RefusedAccess refused, size_t most);
    std::vector<RefusedAccess> refusals(size_t most) const;
    void forget_refusals();
    /// How many there were for this reason, also those that ACL LOG has forgotten.
    uint64_t refusal_count(const std::string& reason) const;
    void reset_refusal_counts();

  private:
    AccessRules new_user() const;
    std::optional<std::string> change(AccessRules& rules, const std::vector<std::string>& words) const;
    Rules refresh(ClientState& client) const;
    void put(std::string_view name, AccessRules rules);

    mutable std::mutex mutex_;
    std::map<std::string, Rules, std::less<>> users_;
    std::set<std::string> changed_;
    const Rules everything_ = std::make_shared<const AccessRules>(AccessRules::unrestricted());
    std::atomic<uint64_t> generation_{1};
    std::atomic<bool> new_users_hear_all_{false};
    std::deque<RefusedAccess> refused_;  // the latest first
    uint64_t next_refusal_ = 0;
    std::map<std::string, uint64_t> refusal_counts_;
};

/// `aclfile`, which is relative to `dir` as in Redis; empty: there's none.
std::string users_file(const Config& config);

/// Of a user who has been removed.
void close_connections_of(Clients& clients, std::string_view user, uint64_t but_id = 0);

/// As clients read it: "NOPERM ...".
std::string denial_text(const Denial& denial, std::string_view user);

}  // namespace torc
