// Everything one run of a command may see. A command reads args, looks at and changes keys, and writes
// exactly one reply (or sets client.block). It runs to its end without suspending, under the locks its row
// asked for.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "commands/args.h"
#include "commands/client_state.h"
#include "commands/command.h"
#include "commands/keyspace.h"
#include "resp/reply.h"
#include "types/common/blind_write.h"

namespace torc {

class NodeView;

struct Call {
    const CommandSpec& spec;
    Args args;
    Keyspace& keys;
    ClientState& client;
    NodeView& node;
    ReplyWriter& reply;
    int64_t now_ms;                          // wall clock, read once for the batch
    int64_t max_string_bytes = 512LL << 20;  // proto-max-bulk-len: what a string may not grow beyond
    int64_t max_collection_bytes = 512LL << 20;  // the same of a collection, as one record
    /// For ids that XADD makes: StreamId::next_of(). Two nodes of a cluster that decide at once have their own.
    uint64_t least_sequence = 0;
    /// What had to go by this time has expired. 0 for what a followed server sends: that says itself what's gone.
    int64_t expiry_now_ms = now_ms;
    int64_t max_entry_bytes = 512LL << 20;  // max-entry-size: commands/entry_limit.h
    /// Set if this command is a blind addition. It must then store its key even if nothing has changed.
    BlindWrite* blind = nullptr;

    /// Replies with the error, for a function that then returns an empty optional.
    std::nullopt_t refuse(std::string_view error) const {
        reply.error(error);
        return std::nullopt;
    }
};

/// Replies with the error, and returns false.
inline bool refuse_with(Call& call, std::string_view error) {
    call.reply.error(error);
    return false;
}

inline void reply_result(Call& call, const Result<void>& result) {
    result ? call.reply.ok() : call.reply.error(result.error().message);
}

}  // namespace torc
