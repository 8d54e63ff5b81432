// One consumer of a stream's group.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "types/common/stream_id.h"

namespace torc {

struct StreamConsumer {
    /// The bytes that a consumer takes in a stream's record, apart from those of its name.
    static constexpr size_t kListedBytes = 44;

    std::string_view name;
    int64_t seen_ms = 0;     // when it last asked for entries
    int64_t active_ms = -1;  // when it last got some; -1: never
    uint32_t number = 0;     // names it in pending entries
    uint32_t pending = 0;
    StreamId oldest = {};  // none of its pending ids is lower

    friend bool operator==(const StreamConsumer&, const StreamConsumer&) = default;

    void count_given(StreamId id) {
        oldest = pending == 0 ? id : std::min(oldest, id);
        ++pending;
    }
};

using ConsumerVisit = std::function<void(const StreamConsumer&)>;

}  // namespace torc
