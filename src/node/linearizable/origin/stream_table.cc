#include "node/linearizable/origin/stream_table.h"

#include <algorithm>
#include <utility>

namespace torc {

CommandStream& StreamTable::find_or_add(ClientCore& client, GroupId group) {
    LinearizableClient& state = *client.cluster.linearizable;
    CommandStream*& stream = state.streams[group];
    if (stream == nullptr) {
        const uint64_t serial =
            (uint64_t{shared_.peers.local.thread()} << StreamName::kThreadShift) | ++last_serial_;
        const StreamName name{shared_.peers.cluster.actor, serial};
        stream = &streams_.try_emplace(serial, shared_, client, group, name).first->second;
    }
    state.last_stream = stream;
    return *stream;
}

void StreamTable::unlink(const CommandStream& stream) {
    LinearizableClient& state = *stream.client().cluster.linearizable;
    state.streams.erase(stream.group());
    state.last_stream = state.running = nullptr;
}

void StreamTable::end_watch(ClientCore& client) {
    LinearizableClient& state = *client.cluster.linearizable;
    const auto watch = std::exchange(state.watch, std::nullopt);
    const auto stream = watch ? state.streams.find(watch->group) : state.streams.end();
    if (stream != state.streams.end() && stream->second->attempt() == watch->attempt)
        stream->second->unwatch();
}

void StreamTable::forget(ClientCore& client) {
    for (const auto& [group, stream] : std::exchange(client.cluster.linearizable->streams, {}))
        streams_.erase(stream->serial());
}

bool StreamTable::on_reply(std::string_view message) {
    const auto reply = decode_leader_reply(message);
    if (!reply) return false;
    const auto stream = shared_.by_attempt.find(reply->attempt);
    if (stream != shared_.by_attempt.end()) stream->second->on_reply(*reply);
    return true;
}

void StreamTable::release_held() {
    std::erase_if(shared_.holding, [](CommandStream* stream) { return !stream->release_held(); });
}

void StreamTable::check_attempts() {
    for (auto& [serial, stream] : streams_) stream.check_attempt();
}

void StreamTable::on_timer(int64_t elapsed_ms) {
    for (auto entry = streams_.begin(); entry != streams_.end();) {
        if (entry->second.on_timer(elapsed_ms)) {
            ++entry;
            continue;
        }
        unlink(entry->second);
        entry = streams_.erase(entry);
    }
}

bool StreamTable::has_work_from_before(int64_t ns) const {
    return std::ranges::any_of(streams_,
                               [ns](const auto& entry) { return entry.second.has_work_from_before(ns); });
}

void StreamTable::stop() {
    for (const auto& [serial, stream] : streams_) unlink(stream);
    streams_.clear();
}

}  // namespace torc
