#include "node/local/psync/follow_board.h"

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
    is_linked_ = is_linked;
}

}  // namespace torc
