#include "node/local/psync/follow_board.h"

#include <algorithm>
#include <utility>

namespace torc {

/// The caller holds the mutex.
void FollowBoard::announce_change() {
    ++primary_.number;
    is_linked_ = false;
    FollowFacts fresh;
    fresh.host = primary_.host;
    fresh.port = primary_.port;
    fresh.refused = status_.refused;
    fresh.down_since_ms =
        status_.stage == FollowFacts::Stage::connected ? clock_.wall_ms() : status_.down_since_ms;
    status_ = std::move(fresh);
    if (on_change_) on_change_();
}

bool FollowBoard::follow(const std::string& host, int port) {
    const std::lock_guard guard(mutex_);
    if (primary_.host == host && primary_.port == port) return false;
    if (primary_.host.empty()) primary_.epoch = ++epochs_;
    primary_.host = host;
    primary_.port = port;
    epoch_.store(primary_.epoch, std::memory_order_release);
    announce_change();
    return true;
}

void FollowBoard::stop_following() {
    const std::lock_guard guard(mutex_);
    if (primary_.host.empty()) return;
    primary_.host.clear();
    primary_.port = 0;
    primary_.epoch = 0;
    epoch_.store(0, std::memory_order_release);
    announce_change();
    status_ = FollowFacts();
}

bool FollowBoard::promote(ClientState& client) {
    const bool was_replica = epoch() != 0;
    stop_following();
    std::unique_lock lock(mutex_);
    const Promotion promotion = promotion_;
    lock.unlock();
    return promotion && promotion(client, was_replica);
}

void FollowBoard::on_promotion(Promotion promotion) {
    const std::lock_guard guard(mutex_);
    promotion_ = std::move(promotion);
}

void FollowBoard::report_error(uint64_t primary_number, std::string error) {
    // It may quote the primary, and must stay one field of INFO. Clients split a field with "=" into parts.
    std::ranges::replace_if(error, [](unsigned char c) { return c < ' ' || c > '~' || c == '='; }, ' ');
    report(primary_number, [&error](FollowFacts& facts) { facts.error = std::move(error); });
}

FollowFacts FollowBoard::facts() const {
    const std::lock_guard guard(mutex_);
    return status_;
}

FollowBoard::Primary FollowBoard::primary() const {
    const std::lock_guard guard(mutex_);
    return primary_;
}

void FollowBoard::on_primary_change(std::function<void()> on_change) {
    const std::lock_guard guard(mutex_);
    on_change_ = std::move(on_change);
}

void FollowBoard::report(uint64_t primary_number, const std::function<void(FollowFacts&)>& change) {
    const std::lock_guard guard(mutex_);
    if (primary_.number != primary_number) return;
    const bool was_linked = status_.stage == FollowFacts::Stage::connected;
    change(status_);
    const bool is_linked = status_.stage == FollowFacts::Stage::connected;
    if (was_linked && !is_linked) status_.down_since_ms = clock_.wall_ms();
    if (is_linked && !was_linked) status_.error.clear();
    is_linked_ = is_linked;
}

}  // namespace torc
