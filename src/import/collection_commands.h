// A dumped collection as the commands that build it. A cluster takes a RESTORE of 32 MB at most, and is held
// up by much smaller ones; these it takes at any size. A stream's groups go in one RESTORE without entries.
// Above 4 MB they are built by commands too, and their consumers count as seen just now.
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

/// Returns the payload's value if that is a collection of a megabyte or more.
std::optional<RestoredValue> large_collection_in(std::string_view payload);
/// As large_collection_in(), but only if the server, which is asked, is a cluster's.
std::optional<RestoredValue> large_collection_for(CommandPipe& server, std::string_view payload);

/// The first is a DEL; none but that RESTORE has more than 1000 words, or 256 KB and one element. `value`: no
/// string. `expire_at_ms`: kNoExpiry for never. Returns the sink's first error, after which nothing is sent.
Result<void> send_collection(const CommandSink& sink, std::string_view key, const RestoredValue& value,
                             int64_t expire_at_ms);

}  // namespace torc
