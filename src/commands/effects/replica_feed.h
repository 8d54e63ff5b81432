// Repeats what a command has done in commands that a redis-server 7.0 replica can run. A command that does
// the same on every server goes verbatim, so that a large collection isn't sent whole for one element. A
// result that depends on chance, the clock or floating-point arithmetic is sent as that result. The
// ReplicateFn in the command's row chooses.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"
#include "commands/effects/key_change.h"
#include "commands/keyspace.h"

namespace torc {

struct CommandThatRan {
    const CommandSpec& spec;
    Args args;
    std::string_view reply;
    /// The time by which the command saw keys and fields expire. 0: it came from this server's primary, and
    /// so saw nothing as expired.
    int64_t expiry_now_ms = 0;
    Keyspace& keys;  // the command's database; its keys are still locked
};

/// The argument of a row's ReplicateFn, which is called on the command's thread if a key has changed and a
/// replica is attached. Looking at a large value may throw PageIsDamaged, which the caller handles.
class ReplicaFeed {
  public:
    explicit ReplicaFeed(const CommandThatRan& ran) : ran_(ran) {}
    virtual ~ReplicaFeed() = default;

    const CommandThatRan& ran() const { return ran_; }
    Args args() const { return ran_.args; }
    /// The last change of each key, in order. Empty only for a row with kAlwaysReplicated.
    virtual std::span<const KeyChange* const> changes() const = 0;
    /// The expired fields that the command has cleared out of its hash.
    virtual std::span<const std::string> dropped_fields() const = 0;
    /// The commands that it has passed to Keyspace::note_for_replicas().
    virtual std::span<const std::vector<std::string>> notes() const = 0;

    /// Sends one command, to be run in the command's database.
    virtual void send_words(Args words) = 0;
    /// Sends a command that only Torc replicas run.
    virtual void send_to_torc(Args words) = 0;
    /// Sends a command that only the replicas run that know the expiry of hash fields.
    virtual void send_field_expiry(std::initializer_list<std::string_view> words) = 0;
    /// Sends each changed key whole, as SET, RESTORE or DEL.
    virtual void send_values() = 0;

    void send(std::initializer_list<std::string_view> words) { send_words({words.begin(), words.size()}); }
    /// Sends `first`, followed by the command's own words from args[from] on.
    void send_with_rest(std::initializer_list<std::string_view> first, size_t from);
    /// Sends `command key` for each changed key.
    void send_for_each_key(std::string_view command);
    /// Returns the strings in the command's reply, which is a string or an array of strings.
    std::vector<std::string_view> reply_strings() const;

  private:
    const CommandThatRan& ran_;
};

/// Sends each changed key whole. This is correct for any command, but costs as much as the values are large.
void replicate_values(ReplicaFeed& feed);
/// Sends the command as it came. It must exist in Redis 7.0 and give the same result there.
void replicate_verbatim(ReplicaFeed& feed);
/// Sends the absolute expiry of each changed key, for commands that change nothing else.
void replicate_expiry(ReplicaFeed& feed);

}  // namespace torc
