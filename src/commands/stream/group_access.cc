#include "commands/stream/group_access.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {

std::optional<FoundGroup> find_group(Call& call, std::string_view key, std::string_view name,
                                     unsigned traces) {
    auto stream = find_stream(call, key, traces);
    if (!stream) return std::nullopt;
    auto group = stream->stream.groups().find(name);
    if (!group) return call.refuse(fmt::format("NOGROUP No such key '{}' or consumer group '{}'", key, name));
    return FoundGroup{std::move(*stream), std::move(*group)};
}

ActingConsumer::ActingConsumer(Call& call, std::string_view key, StreamGroup& group, std::string_view name)
    : group_(group), notes_(call, key), now_ms_(call.now_ms) {
    const auto [consumer, is_new] = group.consumer(name);
    if (is_new) call.keys.add_event(key, "xgroup-createconsumer");
    consumer_ = consumer;
    consumer_.name = name;  // outlives changes of the group
    notes_.consumer(group.name(), name);
    if (name.empty()) notes_.consumer_times(group.name(), consumer_);  // keeps that of XNACK hidden
}

void ActingConsumer::take(StreamId id, int64_t delivered_ms, uint64_t deliveries) {
    // XNACK FATAL sets the highest count, which stays.
    const PendingEntry entry{id, delivered_ms, std::min<uint64_t>(deliveries, INT64_MAX), consumer_.number};
    group_.give(entry);
    notes_.given(group_.name(), consumer_.name, entry);
}

void ActingConsumer::drop(StreamId id) {
    if (group_.acknowledge(id)) notes_.acknowledged(group_.name(), id);
}

void ActingConsumer::finish(bool is_active) {
    consumer_.seen_ms = now_ms_;
    if (is_active) consumer_.active_ms = now_ms_;
    group_.set_times(consumer_);
    notes_.position(group_);
    notes_.consumer_times(group_.name(), consumer_);
}

}  // namespace torc
