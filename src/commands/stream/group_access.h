// A consumer group of a stream, for commands that name one.
#pragma once

#include <optional>
#include <string_view>

#include "commands/stream/stream_argument.h"

namespace torc {

struct FoundGroup {
    FoundStream found;
    StreamGroup group;

    /// Puts everything back under the key.
    void store(Call& call, std::string_view key) {
        found.stream.groups().put(group);
        store_stream(call, key, found);
    }
};

/// Returns the consumer, which has been seen now, and makes it if there is none. `is_active`: it gets
/// entries.
inline StreamConsumer consumer_of(Call& call, std::string_view key, StreamGroup& group, std::string_view name,
                                  bool is_active = false) {
    auto [consumer, is_new] = group.consumer(name);
    if (is_new) call.keys.add_event(key, "xgroup-createconsumer");
    consumer.name = name;  // outlives changes of the group
    consumer.seen_ms = call.now_ms;
    if (is_active) consumer.active_ms = call.now_ms;
    group.set_times(consumer);
    return consumer;
}

/// Null, with the error replied: another type, or no such key or group.
std::optional<FoundGroup> find_group(Call& call, std::string_view key, std::string_view name);

}  // namespace torc
