// One connection's state as commands see it. Owned by the session (or a test); commands run on the session's
// thread. What other threads read (CLIENT LIST, CLIENT KILL) is atomic or under `names_mutex`.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "cluster/wire/shard_set.h"
#include "commands/block_status.h"
#include "commands/channels.h"
#include "commands/tracking.h"

namespace torc {

class AccessRules;
struct Call;
struct CommandSpec;

/// Why a command has no reply yet. The dispatcher keeps the connection waiting (later commands stay unread)
/// until the condition holds or the deadline passes, and then calls `finish` to write the reply.
struct Block {
    enum class Kind : uint8_t {
        none,
        time,        // only the deadline ends it
        synced,      // Log::synced_lsn() >= lsn ends it too
        replicated,  // Clients::writes_replicated() >= arguments[0] ends it too
        /// Clients::writes_synced(), if arguments[0] asks for that, and
        /// Clients::replicas_synced() >= arguments[1] end it too
        synced_by_replicas,
        backup,    // Persistence::backups_ended() > arguments[0] ends it too
        elements,  // the command run anew ends it, once a key of its may hold something (commands/blocking.h)
        repair,    // ClusterView::repair_report(arguments[0]) ends it too
        script_kill,   // Scripts::outcome_on_peers(arguments[0]) ends it too
        founding,      // ClusterView::founding_outcome(arguments[0]) ends it too
        level_change,  // ClusterView::level_change_outcome(arguments[0]) ends it too
        slot_map,      // a ClusterView::picture() that isn't provisional ends it too
        /// Clients::unblock() is repeated with the two arguments until its result is final. arguments[1] then
        /// holds that result.
        unblock,
    };
    Kind kind = Kind::none;
    int64_t deadline_ms = 0;  // wall clock; 0: never
    Lsn lsn = 0;
    int64_t arguments[2] = {0, 0};                    // for finish
    void (*finish)(Call&, bool timed_out) = nullptr;  // null: nothing to say
    /// Of `elements`: what the command has to say when it's run anew, where that's not what it said.
    std::vector<std::string> words = {};
};

struct QueuedCommand {
    const CommandSpec* spec = nullptr;
    std::vector<std::string> words;  // owned: the input buffer moves on
};

enum class ReplyMode : uint8_t { on, off, skip, skip_next };

/// The limit for which a connection is closed.
enum class Excess : uint8_t {
    none,
    query_limit,      // client-query-buffer-limit
    output_limit,     // client-output-buffer-limit
    client_memory,    // maxmemory-clients
    unsent_replies,   // the bound that holds where neither of those two is set (node/local/clients/output_bounds.h)
    unauthenticated,  // it writes without reading before AUTH
};
inline constexpr size_t kExcessKinds = 6;

/// How a cluster presents itself to a connection. The port that the client connected to decides.
enum class PortView : uint8_t {
    mixed,         // no `cluster-client-port` is set, so one port serves both plain and cluster clients
    standalone,    // the usual ports beside a `cluster-client-port`: one Redis with all keys and events
    cluster_node,  // `cluster-client-port`: a node of Redis Cluster, with its share of keys and events
};

struct ClientState {
    // ---- fixed when the connection is made
    uint64_t id = 0;
    std::string address;  // "ip:port" or "path:0"
    std::string local_address;
    int64_t created_ms = 0;
    int fd = -1;
    bool local = false;  // unix socket or loopback, for enable-debug-command local and protected-mode
    bool is_http = false;  // it runs the commands of an HTTP request
    PortView port_view = PortView::mixed;  // also `mixed` on a single server, and inside the process
    uint64_t source_epoch = 0;  // it brings what a followed server sends (FollowBoard::epoch()); 0: it doesn't

    // ---- read by other threads
    std::atomic<unsigned> db{0};
    std::atomic<int> protocol{2};
    std::atomic<int64_t> last_used_ms{0};
    std::atomic<const CommandSpec*> last_command{nullptr};  // a subcommand's spec, where there is one
    std::atomic<const CommandSpec*> last_container{nullptr};
    std::atomic<unsigned> channels{0}, patterns{0}, shard_channels{0};  // that it listens to
    std::atomic<int> queued_commands{-1};  // -1: not in MULTI
    std::atomic<unsigned> watched_keys{0};
    std::atomic<uint64_t> input_bytes{0}, input_free{0}, output_bytes{0}, total_memory{0};
    std::atomic<uint64_t> arguments_bytes{0};
    std::atomic<bool> follows{false};  // as a replica of redis-server does
    std::atomic<bool> monitor{false}, no_evict{false}, no_touch{false};
    BlockStatus block_status;
    std::atomic<bool> paused{false};   // CLIENT PAUSE holds its next command
    std::atomic<bool> readonly{false};  // READONLY: reads from the nearest replica will do
    std::atomic<bool> takes_redirects{false};  // CLIENT CAPA REDIRECT; only the filter CAPA looks at it
    std::atomic<bool> close_asap{false};
    std::atomic<Excess> closed_for{Excess::none};  // unless none, its unsent replies are dropped
    TrackingChoice tracking;
    std::mutex names_mutex;
    std::string name, library_name, library_version,
        user = "default";  // written by its own thread under the mutex
    /// Of a forwarded command: the user who sent it, while `user` says whose rules apply. Under the same mutex.
    std::optional<std::string> origin_user;

    mutable std::mutex watch_mutex;  // guards the pointer `watch` for other threads

    // ---- only its own thread
    bool authenticated = false;
    std::shared_ptr<const AccessRules> access;  // of its user; as of this state of the users (UserTable)
    uint64_t access_generation = 0;
    bool close_after_reply = false;
    ReplyMode reply_mode = ReplyMode::on;
    /// Names of channels by ChannelKind; changed through note_listening().
    std::set<std::string, std::less<>> listens_to[kChannelKinds];
    std::vector<QueuedCommand> queue;  // MULTI
    uint64_t queued_bytes = 0;         // of its words, since it was empty
    uint64_t founding_trial = 0;       // ClusterView::create()'s number for a queued TORC.RING CREATE, or 0
    uint64_t channel_bytes = 0, watched_bytes = 0;  // of the names that it listens to, and watches
    bool in_multi = false;
    bool multi_failed = false;  // EXEC answers -EXECABORT
    Block block;
    /// The shards that CLUSTER NODES has last listed as this node's share; null if it has listed no share.
    /// `redis-cli --cluster backup` sends SYNC next, and expects a file with their keys.
    std::unique_ptr<const ShardSet> listed_shards;
    Lsn last_write_lsn = 0;  // for WAITAOF
    /// What WATCH left: owned by keyspace/watch.h.
    std::shared_ptr<struct WatchState> watch;
};

/// After a change of listens_to: tells the other threads.
inline void note_listening(ClientState& client) {
    client.channels = static_cast<unsigned>(client.listens_to[0].size());
    client.patterns = static_cast<unsigned>(client.listens_to[1].size());
    client.shard_channels = static_cast<unsigned>(client.listens_to[2].size());
}
/// Its own thread, or any that can do with a moment ago.
inline bool is_listening(const ClientState& client) {
    return client.channels.load(std::memory_order_relaxed) + client.patterns.load(std::memory_order_relaxed) +
               client.shard_channels.load(std::memory_order_relaxed) !=
           0;
}

}  // namespace torc
