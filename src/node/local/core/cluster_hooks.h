// The calls from the single server's code into the cluster. Each worker of a clustered node has one object
// of this interface, a Coordinator (node/coordinator.h). A single server has none.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "cluster/ring/ring_mode.h"
#include "cluster/wire/node_id.h"
#include "commands/args.h"

namespace torc {

struct ClientCore;
struct CommandEvents;
struct CommandSender;
struct CommandSpec;
struct KeyChange;
struct KeyEvent;
struct Peer;
struct Prepared;
struct Topology;
struct TraceRoute;
class EvictionChoice;
class WriteAcks;

/// The outcome of routing a command.
enum class Routed : uint8_t {
    here,       // the command runs on this node, now
    elsewhere,  // it was forwarded, and its reply comes by a ticket
    wait,       // the client is paused, and the command is routed again when it resumes
    refused,    // the error text says why
    answered,   // its reply is written already
};

class ClusterHooks {
  public:
    virtual ~ClusterHooks() = default;

    // ---- one iteration of the worker's loop, in this order
    virtual void begin_turn() = 0;
    /// Runs the work that this iteration's commands left for its end.
    virtual void end_turn() = 0;
    /// Writes the log, and then hands the iteration's frames to the links.
    virtual void send_frames() = 0;
    virtual void on_timer() = 0;

    // ---- answers to peers, which wait for the log as replies to clients do
    virtual bool holds_answers() const = 0;
    /// True if some held answers came after the last release_answers().
    virtual bool has_new_answers() const = 0;
    /// True if an answer that waits for a sync of the log may be sent.
    virtual bool has_synced_answers() const = 0;
    /// Sends the answers that depend on the log up to `durable` only.
    virtual void release_answers(Lsn durable) = 0;
    /// Answers all with a refusal, because the log can't be written.
    virtual void refuse_answers() = 0;

    // ---- a command
    /// Prefetches what route() reads for a key of this shard.
    virtual void prefetch_plan(ShardId shard) const = 0;
    /// Chooses where the command runs. Sets `error` if the result is Routed::refused.
    virtual Routed route(ClientCore& client, const Prepared& command, Args args, std::string& error) = 0;
    /// Replicates the changes of a command that ran here, or checks what it read against other replicas.
    /// Its reply begins at `mark` of the output and depends on the log up to `lsn`. It wrote up to `own`.
    virtual void ran(ClientCore& client, const Prepared& command, Args args, size_t mark, Lsn lsn,
                     Lsn own) = 0;
    /// For a command with ClusterClient::entry, under its locks: see node/linearizable/groups/entry_writer.h.
    virtual bool begin_entry(const ClientCore& client) = 0;
    virtual Lsn commit_entry(ClientCore& client, const Prepared& command) = 0;
    virtual void cancel_entry() = 0;
    /// Tells the client's own node that its forwarded command now waits for elements.
    virtual void tell_blocked(const ClientCore& client) = 0;
    /// Passes a command's encoded trace on towards its client's node.
    virtual void send_trace(const TraceRoute& route, std::string_view bytes) = 0;
    /// The lowest sequence number of the stream ids that this node makes in the shard (StreamId::next_of).
    virtual uint64_t least_sequence(ShardId shard) = 0;
    /// Sends a command to all live peers, and gives the client the encoded `reply` when they have answered or
    /// timed out. Returns false, without a reply, if there is no live peer or `reply` is empty.
    virtual bool run_on_peers(ClientCore& client, Args words, std::string reply) = 0;

    /// The text that was sent ahead of a forwarded EVALSHA, by its SHA-1 in lower case. Valid during the
    /// command.
    virtual std::optional<std::string_view> forwarded_script(const ClientCore& client,
                                                             const std::string& name) = 0;

    /// Sends a command's messages to all nodes, and its keyspace events to those that have asked for them.
    virtual void relay_events(const CommandEvents& command) = 0;
    /// Calls `done` on this thread when the live nodes have the messages and events that `publishers` have
    /// published so far, or have been waited for long enough (node/message_flush.h).
    virtual void flush_messages(const std::vector<NodeId>& publishers, std::function<void()> done) = 0;
    /// Sends the names of the keys that a command has changed to the nodes with caching clients.
    virtual void report_changes(std::span<const KeyChange> changes, const CommandSender& sender) = 0;

    // ---- keys of several slots (node/routing/coordinator_switch.h)
    /// How this node would run a command that needs several slots.
    virtual ModeTraits mode() const = 0;
    /// A sentence that tells the client how its command can get several slots.
    virtual std::string_view several_slots_remedy() const = 0;
    /// The error of a script's KEYS or the like, if this node's copy may lack keys; else empty.
    virtual std::string_view refusal_of_walk(const ClientCore& client, const CommandSpec& spec,
                                             Args args) = 0;

    // ---- a connection
    /// Holds the reply that begins at `mark` until the peers know of the subscriptions that its command has
    /// changed. ran() does that too.
    virtual void confirm_subscriptions(ClientCore& client, size_t mark) = 0;
    /// Sends those of the connection's held commands whose turn has come (node/routing/hold_queue.h).
    virtual void release_held(ClientCore& client) = 0;
    /// Ends the connection's WATCH, also on another node.
    virtual void end_watch(ClientCore& client) = 0;
    /// Ends what this and other nodes keep for a connection that closes.
    virtual void forget(ClientCore& client) = 0;
    /// Asks the replicas that acknowledged these writes to report when they are on disk (WAITAOF).
    virtual void ask_synced(const WriteAcks& writes) = 0;

    // ---- corrupt local copies
    /// True if the shard has a replica on another node.
    virtual bool has_others(ShardId shard) = 0;
    /// True if ask_others() is possible and wasn't tried for this command yet.
    virtual bool may_ask_others(const ClientCore& client, ShardId shard) = 0;
    /// Pauses a command that hasn't run until its keys are fetched from the other replicas.
    virtual void ask_others(ClientCore& client, const Prepared& command, Args args) = 0;
    /// Repairs a corrupt key from the other replicas in the background, with no client waiting.
    virtual void restore(const std::string& key) = 0;
    /// Reads the key's pages in the background, and repairs the key if one of them is corrupt.
    virtual void check_pages(std::string_view key) = 0;

    // ---- the cluster as this iteration sees it
    virtual const Topology& topology() const = 0;
    /// A member whose release can't store collections, or null.
    virtual const Peer* knows_strings_only() const = 0;
    /// Chooses the keys that this node may evict.
    virtual EvictionChoice& eviction_choice() = 0;
};

}  // namespace torc
