#include "node/local/clients/paused_clients.h"

#include <algorithm>
#include <utility>

#include "node/local/clients/client_core.h"

namespace torc {

bool PausedClients::pause(ClientCore& client, PauseReason reason, Condition is_over, int64_t timeout_ms) {
    std::unique_ptr<PauseTimes>& times = client.cluster.command.pauses;
    if (times == nullptr) times = std::make_unique<PauseTimes>();
    std::optional<PauseTime>& time = (*times)[static_cast<size_t>(reason)];
    const int64_t now_ms = advance_time_ms();
    if (!time) time = PauseTime{now_ms, timeout_ms};
    if (now_ms - time->since_ms >= time->timeout_ms) return false;
    const auto place = std::ranges::upper_bound(paused_, time->since_ms, {},
                                                [](const Paused& each) { return each.time.since_ms; });
    paused_.insert(place, {client.replies, reason, *time, std::move(is_over)});
    ++counts_[static_cast<size_t>(reason)];
    pause_routing(client);
    return true;
}

int64_t PausedClients::waited_ms(const ClientCore& client, PauseReason reason) {
    if (client.cluster.command.pauses == nullptr) return 0;
    const std::optional<PauseTime>& time = (*client.cluster.command.pauses)[static_cast<size_t>(reason)];
    return time ? advance_time_ms() - time->since_ms : 0;
}

int64_t PausedClients::longest_wait_ms(PauseReason reason, int64_t timeout_ms) const {
    int64_t longest_ms = 0;
    for (const Paused& paused : paused_)
        if (paused.reason == reason && paused.time.timeout_ms == timeout_ms)
            longest_ms = std::max(longest_ms, time_ms_ - paused.time.since_ms);
    return longest_ms;
}

void PausedClients::wake_due(bool is_tick) {
    const int64_t now_ms = advance_time_ms();
    std::erase_if(paused_, [&](const Paused& paused) {
        if (ClientCore* const client = paused.client->client()) {
            const bool is_over = paused.is_over ? paused.is_over() : is_tick;
            if (!is_over && now_ms - paused.time.since_ms < paused.time.timeout_ms) return false;
            resume_routing(*client);
        }
        --counts_[static_cast<size_t>(paused.reason)];
        return true;
    });
}

int64_t PausedClients::advance_time_ms() {
    constexpr int64_t kMaxStepMs = 1000;
    const int64_t reading_ms = clock_.monotonic_ns() / 1'000'000;
    time_ms_ += std::min(reading_ms - std::exchange(last_reading_ms_, reading_ms), kMaxStepMs);
    return time_ms_;
}

void pause_routing(ClientCore& client) {
    client.cluster.attempt = {};  // another node may coordinate meanwhile
    client.pause = Pause::routing;
}

void resume_routing(ClientCore& client) {
    if (client.pause == Pause::routing) client.pause = Pause::retry;
    client.handle->wake();
}

}  // namespace torc
