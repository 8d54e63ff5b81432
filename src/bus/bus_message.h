// What nodes say to each other on data links (docs/internals/bus-protocol.md). A frame is a header and any
// number of messages:
//
//   frame     u64 cluster id | u64 ring epoch | FrameLsns, if the epoch's top bit is set | messages
//   message   u8 kind | u32 length of the body | body
//
// Bodies begin with the operation's id, which the answer repeats. Decoders check every bound; a malformed
// frame breaks its link. Views point into the frame.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "base/types.h"
#include "bus/packed_commands.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/shard_set.h"
#include "cluster/wire/wire.h"

namespace torc {

enum class BusKind : uint8_t {
    merge = 1,  // join these cells        -> ack
    ack = 2,
    read = 3,  // digest or cells of keys -> read_reply, or ack
    read_reply = 4,
    forward = 5,  // run this command        -> forward_reply
    forward_reply = 6,
    exchange = 7,  // repl/merkle/exchange.h         -> exchange_reply
    exchange_reply = 8,
    session_end = 9,  // of forwards: the connection is gone, or watches nothing any more
    reap = 10,        // drop these tombstones   -> ack
    sync = 11,        // is your log synced?     -> ack, when it is
    question = 12,    // do you send me your writes?  -> sending, on the same link
    sending = 13,
    doubt = 14,      // fences a node that has been replaced as coordinator
    publish = 15,    // to who listens at the receiver
    users = 16,      // node/local/core/shared_users.h
    patch = 17,      // a merge of what has changed in cells  -> ack
    functions = 18,  // node/local/scripting/shared_functions.h
    tracking = 19,   // keyspace/cluster_state/tracking_peers.h, as the next two  -> telling
    telling = 20,
    changed = 21,
    round = 22,  // keyspace/cluster_state/reaping_rounds.h, as the next
    progress = 23,
    events = 24,          // send me keyspace events  -> publish
    consensus = 25,       // consensus/group.h
    transfer = 26,        // node/linearizable/state_transfer
    leader_request = 27,  // node/linearizable/origin  -> leader_reply
    leader_reply = 28,
    subscribers = 29,  // node/peers/subscriber_sync.h  -> confirm
    confirm = 30,
    written = 31,        // as `changed`, by a client of the receiver
    unblock = 32,        // ends a forwarded WAIT or WAITAOF
    flush = 33,          // node/message_flush.h  -> ack
    lease_request = 34,  // keyspace/cluster_state/read_leases.h  -> lease_grant, on the same link
    lease_grant = 35,
    script = 36,   // node/peers/script_relay.h
    backlog = 37,  // node/linearizable/groups/backlog_horizon.h  -> backlog, on the same link
    used = 38,     // node/peers/use_reporter.h
};

/// How an operation ended at the peer.
enum class BusStatus : uint8_t {
    done = 0,
    refused = 1,    // not carried out, for good
    elsewhere = 2,  // not carried out: by this node's ring another one has to
    too_late = 3,   // not carried out: the deadline had passed
    later = 4,      // not carried out: try again
    partly = 5,     // a merge from outside of the ring, but for what AckMessage::refused names
    doubted = 6,    // a merge isn't acknowledged: its sender was held for down, and has to hear of it first
    called = 7,     // a forward found nothing, and now there may be elements: try again if somebody still waits
    unlike = 8,     // a patch isn't of what is here: send the whole
    blocked = 9,    // a forward found nothing, and takes nothing unless it is sent again. Another reply follows
    concurrent = 10,  // a write was joined, but isn't acknowledged: it was made without another coordinator's
    trace = 11,       // the bytes are a forward's trace (stats/command_trace.h). Another reply follows
};

/// Bytes of a message before its body.
inline constexpr size_t kMessageHead = 5;

/// How far the sender's log was when the frame left (node/peers/lsn_sync.h).
struct FrameLsns {
    Lsn logged = 0;    // its own last change
    Lsn followed = 0;  // the highest LSN that it has taken from other nodes
    static constexpr size_t kSize = 16;
};

struct BusFrameHead {
    uint64_t cluster_id = 0;
    uint64_t epoch = 0;
    std::optional<FrameLsns> lsns = std::nullopt;
    static constexpr size_t kSize = 16;  // without `lsns`
};
void append_frame_head(std::string& frame, const BusFrameHead& head);
/// Does nothing if the frame's head has no LSNs.
void replace_frame_lsns(std::string& frame, const FrameLsns& lsns);

/// Why a merge is sent: what the receiver may do with it differs.
enum class MergeReason : uint8_t {
    write = 0,     // an owner's share of a write
    stand_in = 1,  // for an owner that's down: counts against the hint limit
    repair = 2,    // read repair, hand-off, anti-entropy
};

struct MergeMessage {
    uint64_t op = 0;
    MergeReason reason = MergeReason::write;
    std::string_view changes;  // see append_change()
    /// Of a write with deltas: the dots of other actors that it has seen (repl/cell/unseen_writes.h).
    std::optional<std::string_view> seen = std::nullopt;
    /// Encoded as in write_receipt.h, or empty. A receipt goes with a forwarded write, and an author with a
    /// write that is sent again by the node that forwarded it.
    std::string_view receipt = {}, author = {};
};
/// An owner's share of a write to large cells. As a merge, but for cells that the receiver should hold as
/// they were before it there's a patch (repl/cell/cell_patch.h).
struct PatchMessage {
    uint64_t op = 0;
    std::string_view changes;
};
struct AckMessage {
    uint64_t op = 0;
    BusStatus status = BusStatus::done;
    /// With `partly` alone: a bit for each change of the merge, lowest first. Set: it wasn't joined.
    std::string_view refused = {};
    /// With `done` alone: so many operations with the numbers behind `op` are done as well.
    uint16_t more = 0;
};
struct ReadMessage {
    uint64_t op = 0;
    bool cells = false;  // else one digest over all keys
    boost::container::small_vector<std::string_view, 1> keys;
    /// Of a digest: where it's this one, an ack says so (and may say it for many, AckMessage::more).
    std::optional<uint64_t> expected = std::nullopt;
    /// Of one key's cell: what a copy with this digest lacks, as deltas or whole (0: whole). Without it, a
    /// cell in pages comes as its head.
    std::optional<uint64_t> since = std::nullopt;
    /// Of one key: a step of fetching its collection (keyspace/cells/collection_fetch.h).
    std::string_view question = {};
};
struct ReadReply {
    uint64_t op = 0;
    BusStatus status = BusStatus::done;
    uint64_t digest = 0;
    std::string_view changes;  // cells: keys that are there
};
/// "torc.as USER" stands before a command that runs a script for a user who may not do everything, and as a
/// command of its own before a transaction with one.
inline constexpr std::string_view kRunAs = "torc.as";
struct ForwardMessage {
    uint64_t op = 0;
    uint64_t session = 0;     // of the origin's connection: forwards of one session run in order
    int64_t deadline_ms = 0;  // deadline time (base/node_clock.h)
    uint64_t stamp = 0;       // of the origin
    bool resp3 = false;
    bool readonly = false;
    bool joined = false;   // the answer must be of what a quorum has
    bool relayed = false;  // by a node that leaves the shard to the receiver: it ends there
    uint8_t read_level = kDefaultLevel;
    uint8_t write_level = kDefaultLevel;
    /// One command; several: the queue of a transaction, run by one EXEC.
    bool transaction = false;
    bool watches = false;  // the transaction's session must still watch what it was told to
    bool local = false;    // the client is on the sender's machine
    /// The user who sent a transaction, for ACL WHOAMI and the like. The receiver grants no rights by it.
    std::optional<std::string_view> user = std::nullopt;
    DbId db = 0;  // that the client has selected. Only 0 before bus_since::kDatabases
    std::vector<std::vector<std::string_view>> commands;
    /// When sending, in place of `commands` and `db`.
    const PackedCommands* packed = nullptr;

    static constexpr uint8_t kDefaultLevel = 0xff;
};
struct ForwardReply {
    uint64_t op = 0;
    BusStatus status = BusStatus::done;
    std::string_view bytes;  // RESP
};
struct ExchangeMessage {  // and its reply
    uint64_t op = 0;
    BusStatus status = BusStatus::done;  // of a reply
    std::string_view bytes;
    /// Of a request: only keys with so many copies or more are compared (shared_copy.h).
    Copies least = kAllOwners;
    /// A request sets it if its sender only asks which keys it may drop. That sender need not be a member.
    bool is_for_handoff = false;
};
struct SessionEnd {
    uint64_t session = 0;
    static constexpr BusKind kKind = BusKind::session_end;
    auto fields() { return std::tie(session); }
};
struct FlushMessage {
    uint64_t op = 0;
    bool onward = false;  // the receiver first flushes its own messages to its peers
    static constexpr BusKind kKind = BusKind::flush;
    auto fields() { return std::tie(op, onward); }
};
struct UnblockMessage {
    uint64_t client = 0;  // its id on the sender
    bool with_error = false;
    static constexpr BusKind kKind = BusKind::unblock;
    auto fields() { return std::tie(client, with_error); }
};
/// Answered once everything that the receiver had logged when this came is synced.
struct SyncMessage {
    uint64_t op = 0;
    static constexpr BusKind kKind = BusKind::sync;
    auto fields() { return std::tie(op); }
};
/// Tombstones that nobody needs any more: each goes where it still has this digest.
struct ReapMessage {
    uint64_t op = 0;
    std::vector<std::pair<std::string_view, uint64_t>> keys;
};

/// From who was dialled to who dialled, on that link: does this thread send its writes to me, by what it
/// knows of me and over this very link? There's no answer while it doesn't.
struct QuestionMessage {
    uint64_t number = 0;
    static constexpr BusKind kKind = BusKind::question;
    auto fields() { return std::tie(number); }
};
struct SendingMessage {
    uint64_t number = 0;  // the question's
    uint16_t thread = 0;  // of so many
    uint16_t threads = 1;
};
/// Asks the thread that has dialled this link for a read lease.
struct LeaseRequest {
    std::optional<int64_t> requested_ms;  // by the sender's clock. Nothing: the sender has given its lease up
};
/// It also says that the thread's writes from before the request have reached all holders of a lease.
struct LeaseGrant {
    int64_t requested_ms = 0;
    uint16_t thread = 0;  // of so many
    uint16_t threads = 1;
    ShardSet missed = {};  // the holder may lack writes of this thread to these shards
};
/// Sent before anything is decided in that node's place; to itself, too. See
/// keyspace/cluster_state/doubted_nodes.h.
struct DoubtMessage {
    NodeId node = 0;
    uint64_t incarnation = 0;
};

/// At most once, in the order in which one connection published.
struct PublishMessage {
    bool to_shard_channel = false;
    std::string_view channel;
    std::string_view text;
    bool is_event = false;  // a keyspace event, which never goes to a shard channel
};

/// Changes to the subscriptions of one I/O thread's connections.
struct SubscribersMessage {
    struct Source {
        uint64_t actor = 0;
        uint64_t link = 0;  // rises with each new link of the thread
        uint16_t thread = 0;
        friend bool operator==(const Source&, const Source&) = default;
    };
    struct Entry {
        uint8_t kind = 0;   // a ChannelKind, below kKinds
        int32_t added = 0;  // negative if subscribers have left
        std::string_view name;
    };
    Source source;
    uint64_t number = 0;  // unless 0, the receiver confirms it
    std::vector<Entry> entries;
    bool has_cluster_clients = false;  // one has read the slot map, on any node
    static constexpr uint8_t kKinds = 3;
};
struct ConfirmMessage {
    uint64_t number = 0;
    static constexpr BusKind kKind = BusKind::confirm;
    auto fields() { return std::tie(number); }
};

/// The ACL users, as node/local/core/shared_users.h writes them.
struct UsersMessage {
    std::string_view news;
};

/// The libraries of functions, as node/local/core/replicated_map.h writes them.
struct FunctionsMessage {
    std::string_view news;
};

/// Asks how old the linearizable entries are that the receiver still needs, or answers that.
struct BacklogMessage {
    int64_t asked_ms = 0;                   // by the clock of the node that asks
    std::optional<uint32_t> needed_age_ms;  // nothing in a question
};

/// The sender's copy of this key has served a read. The body is nothing but the key.
struct UsedMessage {
    std::string_view key;
};

/// A script that the sender's later commands on this link name by its SHA-1.
struct ScriptMessage {
    bool is_withdrawn = false;
    std::string_view text;  // the source, or the SHA-1 if it is withdrawn
};

/// The keyspace events that the sender publishes to its clients (node/peers/event_relay.h).
struct EventsMessage {
    uint32_t kinds = 0;    // Notifier::kinds(); 0 ends the subscription
    uint32_t choices = 0;  // Notifier::choices(); 0 before bus_since::kEventChoices
    static constexpr BusKind kKind = BusKind::events;
    auto fields() { return std::tie(kinds, choices); }
    friend bool operator==(const EventsMessage&, const EventsMessage&) = default;
};

/// A message of one consensus group, between the first I/O threads of two nodes.
struct ConsensusMessage {
    uint16_t group = 0;
    std::string_view bytes;
};

/// The sender has clients that cache what they read, or has none any more.
struct TrackingMessage {
    bool wants = false;
    static constexpr BusKind kKind = BusKind::tracking;
    auto fields() { return std::tie(wants); }
};
struct TellingMessage {
    uint64_t since = 0;  // the sender's number for the time from which on it has told everything
    static constexpr BusKind kKind = BusKind::telling;
    auto fields() { return std::tie(since); }
};
struct ChangedMessage {
    std::vector<std::string_view> keys;
};
struct WrittenMessage {
    enum class Event : uint8_t {
        write = 0,       // the sender has run a command of the receiver's client
        to_relay = 1,    // the receiver has relayed that command, and reports it to all nodes
        from_relay = 2,  // the sender has relayed it
        merge = 3,       // the sender has replaced stale copies. Without keys, it only states its time
    };
    Event event = Event::write;
    int64_t time_ns = 0;  // of the event, on the sender's monotonic clock
    uint64_t client = 0;  // except for a merge: the id of the receiver's connection that has changed the keys
    int64_t read_ns = 0;  // for a merge: the sender hasn't served the old values after this time
    std::vector<std::string_view> keys = {};
};

/// First in each frame of a node that knows of early reaping.
struct RoundMessage {
    uint64_t reached = 0;  // by the sender, when it began the frame
    uint64_t fence = 0;
    static constexpr BusKind kKind = BusKind::round;
    auto fields() { return std::tie(reached, fence); }
};
struct ProgressMessage {
    uint64_t actor = 0;
    uint64_t reached = 0;
    uint64_t wanted = 0;  // tombstones wait for this round; always one of the sender's ring
    bool takes_part = false;
    ShardSet foreign = {};  // of these it has held cells that aren't its own, in its last two rounds
    bool is_refilling = false;  // ReapingRounds::is_refilling()
    friend bool operator==(const ProgressMessage&, const ProgressMessage&) = default;
};

/// Key and cell as they stand in `changes`, any number one after another. The cell's local flag is cleared.
void append_change(std::string& changes, std::string_view key, std::string_view cell);
/// The same with a patch in place of the cell.
void append_patched_change(std::string& changes, std::string_view key, std::string_view patch);
/// Is a delta (repl/cell/cell_delta.h) in the place of some cell?
bool has_deltas(std::string_view changes);
bool has_edits(std::string_view changes);
struct Change {
    std::string_view key;
    std::string_view cell;
};
/// The next of `changes`, which is cut by it; nothing at the end or when it's malformed (then `changes` isn't
/// empty).
inline std::optional<Change> next_change(std::string_view& changes) {
    if (changes.size() < 8) return std::nullopt;
    const uint64_t key = load_le<uint32_t>(changes.data()), cell = load_le<uint32_t>(changes.data() + 4);
    if (changes.size() - 8 < key + cell) return std::nullopt;
    const Change change{changes.substr(8, key), changes.substr(8 + key, cell)};
    changes.remove_prefix(8 + key + cell);
    return change;
}

/// Appends a message that consists of these integers, each in the width of its type, and then `rest`.
template <class... Fields>
void append_fields(std::string& frame, BusKind kind, std::string_view rest, Fields... fields) {
    char head[(kMessageHead + ... + sizeof(Fields))];
    head[0] = static_cast<char>(kind);
    store_le(head + 1, static_cast<uint32_t>(sizeof head - kMessageHead + rest.size()));
    [[maybe_unused]] char* at = head + kMessageHead;
    ((store_le(at, fields), at += sizeof(Fields)), ...);
    frame.append(head, sizeof head).append(rest);
}

/// A message whose body is nothing but its fields(): integers and flags, of which any value is valid.
template <class Message>
concept FixedMessage = requires(Message message) { message.fields(); };

template <FixedMessage Message>
void append_message(std::string& frame, Message message) {
    std::apply([&](auto... fields) { append_fields(frame, Message::kKind, {}, fields...); },
               message.fields());
}

template <FixedMessage Message>
std::optional<Message> decode_fixed(std::string_view body) {
    WireReader reader(body);
    Message message;
    std::apply([&](auto&... fields) { (reader.read(fields), ...); }, message.fields());
    return reader.finish(message);
}

void append_message(std::string& frame, const MergeMessage&);
void append_message(std::string& frame, const PatchMessage&);
void append_message(std::string& frame, const AckMessage&);
/// Has the acknowledgement with which the frame ends, and which begins at `at`, name one operation more.
void extend_ack(std::string& frame, size_t at);
void append_message(std::string& frame, const ReadMessage&);
void append_message(std::string& frame, const ReadReply&);
void append_message(std::string& frame, const ForwardMessage&);
void append_message(std::string& frame, const ForwardReply&);
void append_message(std::string& frame, const ExchangeMessage&, bool reply);
void append_message(std::string& frame, const ReapMessage&);
void append_message(std::string& frame, const SendingMessage&);
void append_message(std::string& frame, const LeaseRequest&);
void append_message(std::string& frame, const LeaseGrant&);
void append_message(std::string& frame, const DoubtMessage&);
void append_message(std::string& frame, const PublishMessage&);
void append_message(std::string& frame, const UsersMessage& message);
void append_message(std::string& frame, const FunctionsMessage& message);
void append_message(std::string& frame, const ScriptMessage& message);
void append_message(std::string& frame, const BacklogMessage& message);
void append_message(std::string& frame, const UsedMessage& message);
void append_message(std::string& frame, const ConsensusMessage& message);
void append_message(std::string& frame, const ChangedMessage& message);
void append_message(std::string& frame, const WrittenMessage& message);
void append_message(std::string& frame, const SubscribersMessage& message);
void append_message(std::string& frame, const ProgressMessage& message);

/// Walks a frame.
class BusFrameReader {
  public:
    explicit BusFrameReader(std::string_view frame);
    bool valid() const { return valid_; }
    const BusFrameHead& head() const { return head_; }
    struct Message {
        BusKind kind{};
        std::string_view body;
    };
    /// Nothing at the end; valid() tells whether it was the end.
    std::optional<Message> next();

  private:
    std::string_view rest_;
    BusFrameHead head_;
    bool valid_ = false;
};

std::optional<MergeMessage> decode_merge(std::string_view body);
std::optional<PatchMessage> decode_patch(std::string_view body);
std::optional<AckMessage> decode_ack(std::string_view body);
std::optional<ReadMessage> decode_read(std::string_view body);
std::optional<ReadReply> decode_read_reply(std::string_view body);
std::optional<ForwardMessage> decode_forward(std::string_view body);
/// Into a message that is used again, so that its lists needn't be made anew. False when malformed.
bool decode_forward_into(ForwardMessage& message, std::string_view body);
std::optional<ForwardReply> decode_forward_reply(std::string_view body);
std::optional<ExchangeMessage> decode_exchange(std::string_view body);
std::optional<ExchangeMessage> decode_exchange_reply(std::string_view body);
std::optional<ReapMessage> decode_reap(std::string_view body);
std::optional<SendingMessage> decode_sending(std::string_view body);
std::optional<LeaseRequest> decode_lease_request(std::string_view body);
std::optional<LeaseGrant> decode_lease_grant(std::string_view body);
std::optional<DoubtMessage> decode_doubt(std::string_view body);
std::optional<ScriptMessage> decode_script(std::string_view body);
std::optional<BacklogMessage> decode_backlog(std::string_view body);
std::optional<ConsensusMessage> decode_consensus(std::string_view body);
std::optional<ChangedMessage> decode_changed(std::string_view body);
std::optional<WrittenMessage> decode_written(std::string_view body);
std::optional<SubscribersMessage> decode_subscribers(std::string_view body);
std::optional<ProgressMessage> decode_progress(std::string_view body);
std::optional<PublishMessage> decode_publish(std::string_view body);

/// The first key that a merge, a read, a report of use or a usual forwarded command speaks of, for
/// prefetching: a guess, empty where there's none. Checks bounds, nothing else.
std::string_view probable_key(const BusFrameReader::Message& message);
/// The changes of a merge or a patch, found in the same way.
std::string_view probable_changes(const BusFrameReader::Message& message);

}  // namespace torc
