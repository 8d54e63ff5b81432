#include "keyspace/cluster_state/script_kills.h"

#include <algorithm>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr uint8_t kKillRequest = 1, kKillAnswer = 2;

std::string kill_message(uint8_t type, uint64_t number, uint8_t value) {
    WireWriter message;
    message.u8(type);
    message.u64(number);
    message.u8(value);
    return message.take();
}

}  // namespace

uint64_t ScriptKills::request(Scripts::Kind kind) {
    const std::lock_guard guard(mutex_);
    requests_[++last_number_].kind = kind;
    return last_number_;
}

std::optional<Scripts::Kill> ScriptKills::outcome(uint64_t number) const {
    const std::lock_guard guard(mutex_);
    const auto found = requests_.find(number);
    if (found == requests_.end() || found->second.expires_ms == 0 || !found->second.awaited.empty())
        return std::nullopt;
    return found->second.outcome;
}

bool ScriptKills::has_requests() const {
    const std::lock_guard guard(mutex_);
    return !requests_.empty();
}

std::vector<Outgoing> ScriptKills::on_tick(const std::vector<NodeId>& peers, int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    std::vector<Outgoing> messages;
    for (auto& [number, request] : requests_) {
        std::erase_if(request.awaited, [&](NodeId peer) { return std::ranges::count(peers, peer) == 0; });
        if (request.expires_ms != 0) continue;
        // A request is never repeated, since it could then kill a later script.
        request.expires_ms = now_ms + kLifetimeMs;
        request.awaited = peers;
        for (const NodeId peer : peers)
            messages.push_back(
                {peer, kill_message(kKillRequest, number, static_cast<uint8_t>(request.kind))});
    }
    std::erase_if(requests_, [now_ms](const auto& entry) { return now_ms >= entry.second.expires_ms; });
    return messages;
}

std::optional<std::string> ScriptKills::on_message(NodeId from, std::string_view payload) {
    WireReader reader(payload);
    const uint8_t type = reader.u8();
    const uint64_t number = reader.u64();
    const uint8_t value = reader.u8();
    if (!reader.finished()) return std::nullopt;
    if (type == kKillRequest && value <= static_cast<uint8_t>(Scripts::Kind::function))
        return kill_message(kKillAnswer, number,
                            static_cast<uint8_t>(kill_here(static_cast<Scripts::Kind>(value))));
    if (type != kKillAnswer || value > static_cast<uint8_t>(Scripts::Kill::other_kind)) return std::nullopt;
    const std::lock_guard guard(mutex_);
    const auto found = requests_.find(number);
    if (found == requests_.end() || std::erase(found->second.awaited, from) == 0) return std::nullopt;
    const auto answer = static_cast<Scripts::Kill>(value);
    if (answer != Scripts::Kill::nothing_runs) found->second.outcome = answer;
    if (answer == Scripts::Kill::done) found->second.awaited.clear();
    return std::nullopt;
}

}  // namespace torc
