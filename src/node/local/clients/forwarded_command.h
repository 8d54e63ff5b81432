// The state that lets a client's node account for a command which runs elsewhere
// (node/local/dispatch/forward_accounting.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "commands/command.h"
#include "stats/command_trace.h"
#include "stats/slow_log.h"
#include "types/common/reused_memory.h"

namespace torc {

class ReplyQueue;
struct ClientCore;

/// A command as its client sent it. It stays in the ReplyQueue until its reply leaves.
struct ForwardedCommand : ReusedMemory<ForwardedCommand, 512> {
    ForwardedCommand(const CommandSpec& row, Args shown) : spec(row), words(shown) {}

    const CommandSpec& spec;
    ShortenedWords words;
    uint64_t ns = 0;      // the sum over its parts and attempts
    std::string refusal;  // the error code with which a node has refused a part or an attempt
};

/// Counts the command, its time and its error. Defined in dispatch/forward_accounting.cc.
void account_reply(ClientCore& client, const ForwardedCommand& command, std::string_view reply);
/// Counts a command whose client has left before the reply.
void account_abandoned(ClientCore& client, const ForwardedCommand& command);

/// Where a command's trace goes. Without a link and a queue it is dropped, so that no node counts the run.
struct TraceRoute {
    uint8_t flags = 0;    // of TraceFlag; 0: the node that runs the command counts it
    uint64_t link = 0;    // to the peer that has forwarded the command
    uint64_t number = 0;  // of that peer's operation, or of the reply in `replies`
    std::shared_ptr<ReplyQueue> replies = nullptr;  // of a client of this node
};

struct RoutedTrace {
    TraceRoute route;
    CommandTrace contents;
};

}  // namespace torc
