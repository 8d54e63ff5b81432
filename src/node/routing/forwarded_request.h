// A command or a transaction on its way to the node that is to run it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "bus/packed_commands.h"
#include "commands/client_state.h"
#include "node/local/dispatch/gates.h"
#include "node/peers/bus_executor.h"
#include "node/routing/retry_order.h"

namespace torc {

/// A SELECT in a transaction stays in force afterwards. When the transaction runs on another node, the
/// client's own node learns from the reply which of its SELECTs took effect.
///
/// Thread rule: the worker's thread.
class QueuedSelects {
  public:
    QueuedSelects() = default;
    explicit QueuedSelects(const ClientState& client);

    bool empty() const { return selects_.empty(); }
    /// Switches the client to the database of the last SELECT that succeeded, if any did.
    void apply(std::string_view exec_reply, ClientState& client) const;

  private:
    struct Select {
        size_t place = 0;  // in the queue
        DbId db = 0;
    };
    std::vector<Select> selects_;
};

struct ForwardedRequest {
    // ---- what runs. The fields without a comment are those of ForwardMessage.
    PackedCommands commands;
    bool transaction = false;
    bool watches = false;
    bool relayed = false;
    bool local = false;
    bool resp3 = false, readonly = false;
    uint8_t read_level = ForwardMessage::kDefaultLevel, write_level = ForwardMessage::kDefaultLevel;
    std::optional<std::string> user;
    bool write = false;                // it may change data
    bool resendable = false;           // it may be sent again although an earlier attempt may have run
    bool waits = false;                // it may block until there are elements
    bool scripts_cross_slots = false;  // as in RequestOptions; only for this node
    bool finishable = false;  // it may be answered from its receipt (node/leaderless/quorum/write_finisher.h)

    // ---- where it runs
    ShardId shard = 0;  // on this shard's coordinator, which may be this node
    NodeId node = 0;    // or, if not 0, on this node only
    /// The client's later commands on its keys go to the same node, and so needn't wait for it.
    bool is_on_path = false;

    // ---- who sent it
    uint64_t session = 0;                // the client's id
    std::shared_ptr<ReplyQueue> origin;  // null: no client
    uint64_t order = 0;                  // among the client's requests; 0: any, as for parts of one command
    std::shared_ptr<WriteAcks> writes;   // counts the replicas of a write that runs on this node
    TraceRoute trace = {kTraced};        // by default no node counts it
    QueuedSelects selects;               // of a transaction
    BusExecutor::Sink done;              // gets the reply, once

    // ---- attempts
    int64_t deadline_ms = 0;  // monotonic; 0: the request timeout from when it is sent
    int attempts = 0;
    TouchedKeys keys;                  // empty: its retries need no order beyond `order`
    RetryOrder::Place place = 0;       // in its client's RetryOrder, which has taken `keys`; 0: none
    bool has_firm_deadline = false;    // a read that doesn't wait longer for a busy node
    bool gives_up_on_suspect = false;  // a write whose sender settles an attempt in doubt by itself

    /// Takes what Forwarder::bind_part() has set from the client.
    void copy_client_fields(const ForwardedRequest& from);
    /// Null if no client waits for the reply.
    ClientCore* client() const { return origin == nullptr ? nullptr : origin->client(); }
    bool has_lost_client() const { return origin != nullptr && origin->client() == nullptr; }
    bool is_part_of_write() const { return write && order == 0; }
    /// Takes over a blocked XREAD with its `$` resolved, so that it misses no entry if it is sent again.
    /// Ignores words that are empty, malformed or of another command.
    void adopt_resolved_read(std::string_view packed_words);
};

/// True if the command may be sent to a second coordinator although the first may have run it. A write
/// that both run is two writes, and a later deletion of one leaves the other.
inline bool is_resendable(const CommandSpec& spec) {
    return !may_change_data(spec);
}

/// The time to the deadline of a request that may wait for ever.
inline constexpr int64_t kForeverMs = int64_t{1} << 40;

}  // namespace torc
