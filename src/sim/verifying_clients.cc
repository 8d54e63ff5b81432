#include "sim/verifying_clients.h"

#include <algorithm>
#include <utility>

#include "sim/cluster_probes.h"

namespace torc {
namespace {

/// Longer than a node keeps trying to get a command through.
constexpr int64_t kPatientWaitUs = 15 * kSecond;
constexpr int64_t kImpatientWaitUs = 700 * kMs;
constexpr int64_t kBeforeTickUs = 1500;

}  // namespace

VerifyingClients::VerifyingClients(SimCluster& cluster, verify::KeyRotation& rotation, uint64_t seed,
                                   Listener listener)
    : cluster_(cluster), rotation_(rotation), rng_(seed), listener_(std::move(listener)) {}

void VerifyingClients::start(unsigned clients) {
    for (unsigned i = 0; i < clients; ++i)
        think(*callers_.emplace_back(std::make_unique<Caller>(rotation_, i)));
}

void VerifyingClients::tick() {
    for (const auto& caller : callers_) {
        if (!caller->client.is_waiting()) continue;
        if (caller->connection->is_broken())
            disconnect(*caller, kConnectionLost);
        else if (cluster_.events.now_us() > caller->deadline_us)
            disconnect(*caller, caller->is_impatient() ? kGaveUp : kTimeout);
        else
            continue;
        think(*caller);
    }
}

void VerifyingClients::disconnect_all() {
    for (const auto& caller : callers_) disconnect(*caller, kTimeout);
}

bool VerifyingClients::are_idle() const {
    return std::ranges::none_of(callers_, [](const auto& caller) {
        return caller->client.is_waiting() || caller->client.has_follow_up();
    });
}

void VerifyingClients::think(Caller& caller) {
    const auto up_to = [this](int64_t us) {
        return static_cast<int64_t>(rng_.below(static_cast<uint64_t>(us)));
    };
    const int64_t until_tick_us = kFaultTickUs - cluster_.events.now_us() % kFaultTickUs;
    int64_t us = up_to(2 * kFaultTickUs);
    if (is_hurrying_)
        us = up_to(10 * kMs);
    else if (rng_.one_in(2))
        us = std::max<int64_t>(until_tick_us - up_to(kBeforeTickUs), 0);
    cluster_.events.after(us, [this, &caller] { send_next(caller); });
}

void VerifyingClients::send_next(Caller& caller) {
    const bool wants_other_node = caller.pipelines_left == 0 && !caller.client.has_follow_up();
    if (caller.connection == nullptr || caller.connection->is_broken() || wants_other_node) connect(caller);
    if (caller.connection == nullptr || (is_paused_ && !caller.client.has_follow_up())) return think(caller);
    const int64_t now_us = cluster_.events.now_us();
    std::string bytes = caller.client.next_bytes(caller.connection->machine(), now_us);
    if (bytes.empty()) return think(caller);
    caller.pipelines_left -= caller.pipelines_left == 0 ? 0 : 1;
    caller.deadline_us =
        now_us + (caller.is_impatient() ? 100 * kMs + static_cast<int64_t>(rng_.below(kImpatientWaitUs))
                                        : kPatientWaitUs);
    caller.connection->send(std::move(bytes));
}

void VerifyingClients::connect(Caller& caller) {
    disconnect(caller, kConnectionLost);
    std::vector<unsigned> choices = running_machines(cluster_);
    if (!caller.is_impatient())
        std::erase_if(choices, [this](unsigned at) { return cluster_.machine(at).frozen; });
    if (choices.empty()) return;
    const unsigned machine = choices[rng_.below(choices.size())];
    caller.pipelines_left = caller.only_reads() ? 1 + rng_.below(3) : 10 + rng_.below(60);
    caller.connection = std::make_unique<SimConnection>(
        cluster_, machine, 1 + caller.number,
        [this, &caller](const std::string& bytes) { receive(caller, bytes); });
}

void VerifyingClients::disconnect(Caller& caller, std::string_view why) {
    caller.connection = nullptr;
    for (const auto& operation : caller.client.disconnect(why, cluster_.events.now_us()))
        listener_(operation);
}

void VerifyingClients::receive(Caller& caller, const std::string& bytes) {
    const auto completed = caller.client.receive(bytes, cluster_.events.now_us());
    for (const auto& operation : completed) listener_(operation);
    if (!completed.empty() && !caller.client.is_waiting()) think(caller);
}

}  // namespace torc
