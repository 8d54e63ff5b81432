#include "node/local/psync/follow_board.h"

#include <utility>

namespace torc {

/// The caller holds the mutex.
void FollowBoard::announce_change() {
    ++wish_.number;
    is_linked_ = false;
    FollowFacts fresh;
    fresh.host = wish_.host;
    fresh.port = wish_.port;
    fresh.refused = facts_.refused;
    fresh.down_since_ms =
        facts_.stage == FollowFacts::Stage::connected ? clock_.wall_ms() : facts_.down_since_ms;
    facts_ = std::move(fresh);
    if (on_change_) on_change_();
}

bool FollowBoard::follow(const std::string& host, int port) {
    const std::lock_guard guard(mutex_);
    if (wish_.host == host && wish_.port == port) return false;
    if (wish_.host.empty()) wish_.epoch = ++epochs_;
    wish_.host = host;
    wish_.port = port;
    epoch_.store(wish_.epoch, std::memory_order_release);
    announce_change();
    return true;
}

void FollowBoard::stop_following() {
    const std::lock_guard guard(mutex_);
    if (wish_.host.empty()) return;
    wish_.host.clear();
    wish_.port = 0;
    wish_.epoch = 0;
    epoch_.store(0, std::memory_order_release);
    announce_change();
    facts_ = FollowFacts();
}

FollowFacts FollowBoard::facts() const {
    const std::lock_guard guard(mutex_);
    return facts_;
}

FollowBoard::Wish FollowBoard::wish() const {
    const std::lock_guard guard(mutex_);
    return wish_;
}

void FollowBoard::on_primary_change(std::function<void()> on_change) {
    const std::lock_guard guard(mutex_);
    on_change_ = std::move(on_change);
}

void FollowBoard::report(uint64_t wish_number, const std::function<void(FollowFacts&)>& change) {
    const std::lock_guard guard(mutex_);
    if (wish_.number != wish_number) return;
    const bool was_linked = facts_.stage == FollowFacts::Stage::connected;
    change(facts_);
    const bool is_linked = facts_.stage == FollowFacts::Stage::connected;
    if (was_linked && !is_linked) facts_.down_since_ms = clock_.wall_ms();
    is_linked_ = is_linked;
}

}  // namespace torc
