// A user's permissions, built from Redis' ACL rules word by word. Shared copies must be const.
//
// A user has passwords and selectors. A command may run when one selector allows all of it: the command, its
// keys and its channels. The first selector is the one that rules outside of parentheses change.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"

namespace torc {

/// The separators in an ACL file. It has no quoting, so names and rules must not contain them.
inline constexpr std::string_view kBetweenRules{" \t\r\n\v\f\0", 7};
std::vector<std::string> split_rules(std::string_view line);

/// The reason for refusing a command. Reasons are ordered from the least to the most specific.
struct Denial {
    enum class Reason : uint8_t { none, command, key, channel };
    Reason reason = Reason::none;
    std::string object;  // the command's full name, the key or the channel

    explicit operator bool() const { return reason != Reason::none; }
};

/// Commands, keys and channels that belong together.
class AccessSelector {
  public:
    /// Applies one rule. If it is invalid, returns the reason and changes nothing.
    std::optional<std::string> apply(std::string_view rule);

    /// As a Denial, whose object views the arguments.
    struct Refusal {
        Denial::Reason reason = Denial::Reason::none;
        std::string_view object = {};
    };
    Refusal check(const CommandSpec& spec, std::string_view full_name, Args args) const;
    /// `flags`: KeySpecFlag.
    bool allows_key(std::string_view key, uint32_t flags) const;
    /// True if one pattern allows every key that begins with the prefix.
    bool allows_prefix(std::string_view prefix, uint32_t flags) const;
    bool allows_channel(std::string_view channel, bool is_pattern) const;
    bool is_unrestricted() const {
        return all_keys_ && all_channels_ && all_commands_ && command_rules_.empty();
    }

    std::string commands() const;  // "+@all -flushall"
    std::string keys() const;      // "~a* %R~b*"
    std::string channels() const;  // "&*"
    std::string describe() const;  // as in a configuration file

  private:
    struct KeyPattern {
        bool read, write;
        std::string pattern;
        /// A pattern such as `user:*` is matched by a prefix of this length. kGlob asks for glob matching.
        static constexpr size_t kGlob = ~size_t{0};
        size_t prefix = kGlob;
    };

    std::optional<std::string> change_command(std::string_view name, bool allow);
    std::optional<std::string> add_key(std::string_view rule);
    std::optional<std::string> add_channel(std::string_view pattern);
    void note_rule(std::string rule, bool allow);
    void allow_all(bool allow);
    bool allows(size_t command, Args args) const;
    Refusal check_keys(const CommandSpec& spec, Args args) const;

    bool all_keys_ = false, all_channels_ = false, all_commands_ = false;
    std::vector<KeyPattern> keys_;
    std::vector<std::string> channels_;
    std::vector<bool> commands_;  // by command_number()
    /// +select|0: commands that are allowed with these first arguments only.
    std::map<size_t, std::vector<std::string>> first_arguments_;
    std::vector<std::string> command_rules_;  // as given, except overridden ones
};

class AccessRules {
  public:
    /// Nothing is allowed, and the user is off.
    AccessRules() : selectors_(1) {}
    /// Returns the initial rules of `default`, which allow everything without a password.
    static AccessRules unrestricted();

    /// Applies one word of ACL SETUSER.
    std::optional<std::string> apply(std::string_view word);
    /// Applies all words, or returns the error of ACL SETUSER and changes nothing.
    std::optional<std::string> apply_all(const std::vector<std::string>& words);

    bool is_on() const { return on_; }
    bool needs_no_password() const { return nopass_; }
    bool accepts(std::string_view password) const;
    const std::vector<std::string>& passwords() const { return passwords_; }  // SHA-256
    const std::vector<AccessSelector>& selectors() const { return selectors_; }

    bool allows(const CommandSpec& spec, Args args) const;
    /// Checks a command, and returns the reason if it is refused.
    Denial check(const CommandSpec& spec, std::string_view full_name, Args args) const;
    /// Whether the key patterns of some selector allow reading this key.
    bool may_read(std::string_view key) const;
    /// Whether one selector allows the command, and all keys that begin with one of the prefixes.
    bool allows_prefixes(const CommandSpec& spec, Args args, std::span<const std::string> prefixes,
                         uint32_t flags) const;
    bool is_unrestricted() const { return selectors_[0].is_unrestricted(); }
    /// "on nopass ~* &* +@all"
    std::string describe() const;

  private:
    std::optional<std::string> change_password(std::string_view word);

    bool on_ = false, nopass_ = false;
    std::vector<std::string> passwords_;
    std::vector<AccessSelector> selectors_;
};

/// Returns a name such as "get" or "config|get".
std::string full_command_name(const CommandSpec& spec);

}  // namespace torc
