// How large the reply of the running command may become, and what happens to one that is larger. The reply is
// bounded while it is built (ReplyBound of resp/reply.h), and the command always runs to its end, so a write
// is never left half done. Replies that CLIENT REPLY has turned off are dropped here too.
//
// Thread rule: the connection's thread.
#pragma once

#include <algorithm>
#include <cstddef>

#include "commands/call.h"
#include "commands/reply_limit.h"
#include "node/local/clients/client_core.h"

namespace torc {

struct ReplyRoom {
    size_t bytes = SIZE_MAX;
    bool closes = false;  // a larger reply closes the connection; otherwise an error takes its place
};

/// For a reply that the client is sent. The commands of an EXEC share the room of its reply.
[[gnu::always_inline]] inline ReplyRoom room_of_reply(const ClientCore& client) {
    const size_t by_size = client.reply_begin + client.bounds.reply_bytes;
    const bool closes = client.bounds.close_bytes < by_size && client.state->reply_mode == ReplyMode::on;
    const size_t end = closes ? client.bounds.close_bytes : by_size;
    return {room_behind(client.output.size(), end), closes};
}

/// Runs the call's command. False when the reply has overflowed.
[[gnu::always_inline]] inline bool run_bounded(Call& call, size_t max_bytes) {
    const ReplyBound bound(call.reply, max_bytes);
    call.spec.run(call);
    return !call.reply.overflowed();
}

/// Replaces the reply at `mark`, which exceeded `room`, with an error, and closes the connection if `room`
/// says so.
void drop_large_reply(ClientCore& client, const CommandSpec& spec, size_t mark, const ReplyRoom& room);

/// SUBSCRIBE and its kin, which CLIENT REPLY doesn't silence.
inline bool answers_by_pushes(const CommandSpec& spec) {
    return (spec.flags & (kPubsub | kWhileListening)) == (kPubsub | kWhileListening);
}

/// CLIENT REPLY: takes back what wasn't asked for.
inline void apply_reply_mode(ClientCore& client, size_t mark) {
    ReplyMode& mode = client.state->reply_mode;
    if (__builtin_expect(mode == ReplyMode::on, 1)) return;
    if (!client.reply_is_pending) client.reply.rewind(mark);  // a pending one knows it
    if (mode == ReplyMode::skip_next)
        mode = ReplyMode::skip;
    else if (mode == ReplyMode::skip)
        mode = ReplyMode::on;
}

/// Ends the reply of a command that was queued, refused or answered by the router. The reply is counted, so
/// that the client gets one error in its place if it is held behind a write that the log can't take.
inline void finish_early_reply(ClientCore& client, size_t mark) {
    apply_reply_mode(client, mark);
    if (!client.reply_is_pending && client.reply.position() != mark) ++client.unmarked_replies;
}

}  // namespace torc
