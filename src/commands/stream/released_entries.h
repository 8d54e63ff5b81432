// Pending entries that XNACK has released: they have no owner, and any consumer may claim them at once.
//
// Such an entry is stored as pending for the consumer without a name. Its delivery time is a small number
// that rises with each release, so entries are claimed in the order of their release. Redis 7.0 can hold that
// form too. The consumer is hidden, unless a client has used the empty name itself.
#pragma once

#include <algorithm>
#include <cstdint>

#include "types/stream/stream_group.h"

namespace torc {

/// The delivery times of released entries lie below this one, which is in 1987.
inline constexpr int64_t kReleasedEndMs = int64_t{1} << 39;

inline bool is_released(const StreamGroup& group, const PendingEntry& entry) {
    return entry.delivered_ms < kReleasedEndMs && group.consumer_name(entry.consumer).empty();
}

inline int64_t shown_delivery_ms(const StreamGroup& group, const PendingEntry& entry) {
    return is_released(group, entry) ? 0 : entry.delivered_ms;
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

}  // namespace torc
