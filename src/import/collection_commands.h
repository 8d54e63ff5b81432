// Turns a dumped collection into the commands that build it. A cluster is held up by a large RESTORE,
// but takes these commands for a value of any size. A stream's groups go in
// one RESTORE without entries. Above 4 MB they are built by commands too, and TORC.XSTATE sets their
// consumers' times. On a server without that command, those consumers count as seen just now.
//
// Thread rule: the pipe's, or the sink's.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/command_pipe.h"
#include "rdb/dump_payload.h"

namespace torc {

using CommandSink = std::function<Result<void>(const std::vector<std::string_view>& words)>;

struct LargeCollection : RestoredValue {
    bool may_set_stream_state = false;  // the target runs TORC.XSTATE on this key
};

/// Returns the payload's value if that is a collection of a megabyte or more. For a stream it tries out, by
/// `run`, whether the target has TORC.XSTATE. `run` fails with the text of an error reply.
std::optional<LargeCollection> large_collection_in(std::string_view payload, std::string_view key,
                                                   const CommandSink& run);
/// As large_collection_in(), but only if the server belongs to a cluster.
std::optional<LargeCollection> large_collection_for(CommandPipe& server, std::string_view key,
                                                    std::string_view payload);

/// The first command is a DEL. Only a RESTORE has more than 1000 words, or 256 KB and one element.
/// `expire_at_ms` may be kNoExpiry. Returns the sink's first error, after which nothing is sent.
Result<void> send_collection(const CommandSink& sink, std::string_view key, const LargeCollection& value,
                             int64_t expire_at_ms);

}  // namespace torc
