// TORC.XSTATE sets the parts of a stream that no command of Redis 7.0 can set. A primary sends it to its Torc
// replicas. The functions here make its arguments after the key.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "types/stream/stream_producers.h"

namespace torc {

inline constexpr std::string_view kStreamStateCommand = "TORC.XSTATE";
using StreamState = std::vector<std::string>;

/// CONSUMER group consumer seen-ms active-ms
StreamState consumer_state(std::string_view group, const StreamConsumer& consumer);
/// PENDING group consumer id delivered-ms deliveries. The entry needn't be in the stream.
StreamState pending_state(std::string_view group, std::string_view consumer, const PendingEntry& entry);
/// MAXDELETEDID id
StreamState max_deleted_state(StreamId id);
/// PRODUCERS duration max-size added duplicates [producer message-hash id ...]
StreamState producers_state(const ProducerRecord& change);

}  // namespace torc
