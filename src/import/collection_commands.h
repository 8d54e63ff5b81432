// A dumped collection as the commands that build it. A cluster takes a RESTORE of 32 MB at most, and is held
// up by much smaller ones; these it takes at any size. Consumers of a stream count as seen just now.
//
// Pure; thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "types/dump_payload.h"

namespace torc {

/// No shorter payload unpacks to more than a cluster takes at once.
inline constexpr size_t kLeastLargePayload = 128 << 10;

using CommandSink = std::function<Result<void>(const std::vector<std::string_view>& words)>;

/// What the payload holds, if that is a collection worth such commands: of a megabyte or more.
std::optional<RestoredValue> large_collection_in(std::string_view payload);

/// The first is a DEL; none has more than 1000 words, or 256 KB and one element. `value`: no string.
/// `expire_at_ms`: kNoExpiry for never. Returns the sink's first error, after which nothing is sent.
Result<void> send_collection(const CommandSink& sink, std::string_view key, const RestoredValue& value,
                             int64_t expire_at_ms);

}  // namespace torc
