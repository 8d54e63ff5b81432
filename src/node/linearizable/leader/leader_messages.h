// The messages between a client's node (the origin) and the leader of a consensus group
// (docs/internals/bus-protocol.md). Each belongs to an attempt, whose number the origin's worker chooses.
//
// Decoders check every bound, and their views point into the message. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "bus/packed_commands.h"
#include "commands/args.h"
#include "consensus/position.h"

namespace torc {

/// Names the commands of one connection for one group. They are numbered from 1.
struct StreamName {
    uint64_t actor = 0;   // of the origin's present run
    uint64_t serial = 0;  // the origin's thread stands in the top 16 bits
    friend auto operator<=>(const StreamName&, const StreamName&) = default;

    static constexpr unsigned kThreadShift = 48;
};

// ---- from the origin to the leader

enum class RequestType : uint8_t {
    begin = 1,
    command = 2,
    received = 3,  // the origin has the replies below `number`
    unwatch = 4,
    close = 5,   // no command follows, and those that were sent may still run
    cancel = 6,  // the commands that haven't run must not run
};

struct AttemptBegin {
    StreamName stream;
    uint64_t link = 0;  // the origin's number of the link, which is higher for each new one
    GroupId group = 0;
    Term term;
    uint64_t lookup_end = 0;  // commands below this number may have run in an earlier attempt
    uint64_t since = 0;       // their entries, if any, come after this one
    uint64_t client = 0;      // the connection's id on the origin, for NOLOOP; 0 before bus_since::kWritten
};

/// The part of a command that differs from one attempt to the next.
struct CommandHead {
    uint64_t number = 0;
    uint64_t received = 0;      // the origin has the replies below this number
    uint32_t waited_ms = 0;     // by a blocking command, in earlier attempts
    bool is_confirmed = false;  // Leadership::confirms, as the origin saw it after the command had arrived
    bool is_void = false;       // a WATCH of an earlier attempt, which is answered but doesn't run
    uint8_t trace_flags = 0;    // stats/command_trace.h
};

/// How a command runs.
struct CommandOptions {
    DbId db = 0;
    bool is_resp3 = false;
    bool writes = false;  // it may change data
    bool is_transaction = false;
    bool must_watch = false;  // the transaction fails unless this attempt's WATCH is still in force
    bool is_local = false;    // the client is on the origin's machine
    std::optional<uint64_t> awaited_entry = std::nullopt;  // WAIT and WAITAOF count the replicas that have it
    std::optional<std::string_view> user = std::nullopt;   // as ForwardMessage::user
};

/// The part of a command that is the same in all attempts.
struct CommandBody {
    CommandOptions options;
    std::vector<std::vector<std::string_view>> commands;  // one, or those of a transaction
};

struct LeaderRequest {
    RequestType type = RequestType::begin;
    uint64_t attempt = 0;
    AttemptBegin begin = {};     // of `begin`
    CommandHead head = {};       // of `command`; `received` has only the field of its name
    std::string_view body = {};  // of `command`: see decode_body()
};

void append_body(Buffer& to, const CommandOptions& options, Args words);
void append_body(Buffer& to, const CommandOptions& options, const PackedCommands& commands);
/// Reuses the lists of `into`. Returns false if the body is malformed.
bool decode_body(std::string_view body, CommandBody& into);

void append_begin(std::string& frame, uint64_t attempt, const AttemptBegin& begin);
void append_command(std::string& frame, uint64_t attempt, const CommandHead& head, std::string_view body);
void append_received(std::string& frame, uint64_t attempt, uint64_t below);
/// For the types that have no fields.
void append_request(std::string& frame, uint64_t attempt, RequestType type);
std::optional<LeaderRequest> decode_leader_request(std::string_view message);
/// The second word of a plain command, for prefetching. Empty for any other request.
std::string_view probable_key_of_request(std::string_view message);

// ---- from the leader to the origin

enum class ReplyType : uint8_t {
    done = 1,     // the bytes are the command's reply
    unknown = 2,  // the backlog is too short to tell whether an earlier attempt ran the command
    /// The command waits for elements, and takes none unless it is sent again. The bytes are the words to
    /// send then, as PackedCommands has them.
    blocked = 3,
    called = 4,           // the blocked command may find elements now, or its time is up
    confirm_receipt = 5,  // the leader waits for RequestType::received
    ended = 6,            // the term is over. This attempt has changed nothing from `number` on
    needs_one_group = 7,  // the command needs keys of other groups. The attempt ends without running it
    trace = 8,            // the bytes are the command's trace. Its reply follows
};

struct LeaderReply {
    ReplyType type = ReplyType::done;
    uint64_t attempt = 0;
    uint64_t number = 0;     // of the command
    uint64_t committed = 0;  // the group has committed this entry, and the reply depends on no later one
    std::string_view bytes = {};
};

void append_message(std::string& frame, const LeaderReply& reply);
std::optional<LeaderReply> decode_leader_reply(std::string_view message);

}  // namespace torc
