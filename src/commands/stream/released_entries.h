// Pending entries that XNACK has released: they have no owner, and any consumer may claim them at once.
//
// Such an entry is stored as pending for the consumer without a name, delivered at time 0. That is also a
// form that Redis 7.0 can hold. The consumer is hidden, unless a client has used that name itself.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "commands/command.h"
#include "types/stream/stream_group.h"

namespace torc {

inline bool is_released(const StreamGroup& group, const PendingEntry& entry) {
    return entry.delivered_ms == 0 && group.consumer_name(entry.consumer).empty();
}

inline bool is_idle_for(const StreamGroup& group, const PendingEntry& entry, int64_t idle_ms,
                        int64_t now_ms) {
    return now_ms - entry.delivered_ms >= idle_ms || is_released(group, entry);
}

inline bool is_hidden_consumer(const StreamConsumer& consumer) {
    return consumer.name.empty() && consumer.seen_ms == 0;
}

inline size_t shown_consumer_count(const StreamGroup& group) {
    const auto nameless = group.find_consumer("");
    return group.consumer_count() - (nameless && is_hidden_consumer(*nameless) ? 1 : 0);
}

std::span<const CommandSpec> stream_release_commands();

}  // namespace torc
