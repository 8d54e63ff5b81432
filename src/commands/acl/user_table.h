// The users of this node and their permissions. Thread-safe: a mutex guards the table. A connection reads its
// user's rules without it, and returns to the table only after a change.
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
/// The user of forwarded commands, which the sending node has checked. No real user can have this name.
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
    /// Creates or changes a user. On failure it returns an error reply and changes nothing.
    std::optional<std::string> set(std::string_view name, const std::vector<std::string>& words);
    bool remove(std::string_view name);
    /// Returns the users that local commands or load() have changed or removed since the last call.
    std::set<std::string> take_changed();
    /// Applies a peer's version of a user, given as rules; without `words` it removes the user. On failure it
    /// returns an error reply and changes nothing.
    std::optional<std::string> adopt(std::string_view name, const std::optional<std::string>& words);
    /// Sets `acl-pubsub-default`: whether new and reset users may use all channels.
    void let_new_users_hear_all(bool all) { allows_all_channels_ = all; }
    /// Sets `requirepass`, the only password of `default`. If it is empty, none is needed.
    void set_default_password(std::string_view password);

    struct Configured {
        std::map<std::string, std::string> rules;  // of each user
        bool was_written = false;                  // by CONFIG REWRITE or ACL SAVE
    };
    /// These note that the configuration describes the users as they are now.
    void mark_as_read() { mark_as_configured(false); }
    void mark_as_written() { mark_as_configured(true); }
    /// Returns the users at the last such call.
    Configured configured() const;

    /// Logs a new connection in as `default` if that user needs no password.
    void greet(ClientState& client) const;
    /// False when the name or the password is wrong, or the user is off.
    bool login(ClientState& client, std::string_view name, std::string_view password) const;
    /// For a client that has proved its name in another way. False when there's no such user, or it is off.
    bool login_without_password(ClientState& client, std::string_view name) const;

    /// Checks a command against the connection's user. For an unrestricted user this costs one comparison.
    Denial check(ClientState& client, const CommandSpec& spec, Args args) const;
    /// True if all subscriptions of the client are still allowed. Call it on the client's thread.
    bool may_listen(ClientState& client) const;
    /// Changes whenever a user changes.
    uint64_t generation() const { return generation_.load(); }

    // ---- the file of users (aclfile)
    /// All lines are read, or none.
    Result<void> load(const std::string& path);
    Result<void> save(const std::string& path) const;
    /// Returns a configuration line for each user. It omits `default` if requirepass alone describes it.
    std::string lines(std::string_view requirepass) const;

    // ---- what was refused
    void note(RefusedAccess refused, size_t max_count);
    std::vector<RefusedAccess> refusals(size_t max_count) const;
    void forget_refusals();
    /// Counts the refusals for this reason, including those that ACL LOG has dropped.
    uint64_t refusal_count(const std::string& reason) const;
    void reset_refusal_counts();

  private:
    void mark_as_configured(bool was_written);
    AccessRules new_user() const;
    std::optional<std::string> change(AccessRules& rules, const std::vector<std::string>& words) const;
    Rules refresh(ClientState& client) const;
    void put(std::string_view name, AccessRules rules);

    mutable std::mutex mutex_;
    std::map<std::string, Rules, std::less<>> users_;
    std::set<std::string> changed_;
    Configured configured_;
    const Rules everything_ = std::make_shared<const AccessRules>(AccessRules::unrestricted());
    std::atomic<uint64_t> generation_{1};
    std::atomic<bool> allows_all_channels_{false};
    std::deque<RefusedAccess> refused_;  // the latest first
    uint64_t next_refusal_ = 0;
    std::map<std::string, uint64_t> refusal_counts_;
};

/// Returns the path of `aclfile`, which is relative to `dir` as in Redis, or an empty string.
std::string users_file(const Config& config);

/// Closes the connections of a removed user.
void close_connections_of(Clients& clients, std::string_view user, uint64_t but_id = 0);

/// Returns the NOPERM error for the client.
std::string denial_text(const Denial& denial, std::string_view user);

}  // namespace torc
