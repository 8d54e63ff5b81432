#include "keyspace/cluster_state/open_reservations.h"

#include <algorithm>
#include <map>

#include "base/mutant.h"

namespace torc {

struct OpenReservations::Open {
    struct Reservation {
        AttemptId attempt;
        Stamp stamp = 0;
    };
    std::map<uint64_t, Reservation> by_key;
};

OpenReservations::OpenReservations() = default;
OpenReservations::~OpenReservations() = default;

bool OpenReservations::has(uint64_t key, const AttemptId& attempt) const {
    if (open_ == nullptr) return false;
    const auto found = open_->by_key.find(key);
    return found != open_->by_key.end() && found->second.attempt == attempt;
}

void OpenReservations::open(uint64_t key, const AttemptId& attempt, Stamp stamp) {
    if (open_ == nullptr) open_ = std::make_unique<Open>();
    open_->by_key[key] = {attempt, stamp};
}

void OpenReservations::close(const AttemptId& attempt, Stamp now) {
    if (open_ == nullptr) return;
    std::erase_if(open_->by_key, [&](const auto& open) { return open.second.attempt == attempt; });
    const auto is_old = [now](const auto& open) {
        return stamp_ms(now) - stamp_ms(open.second.stamp) > kMaxAgeMs;
    };
    if (std::ranges::any_of(open_->by_key, is_old)) return end_entries(now);
    if (open_->by_key.empty()) open_ = nullptr;
}

void OpenReservations::end_entries_if_reserved(uint64_t key, Stamp stamp) {
    if (open_->by_key.contains(key) && !mutant("reserved-entry-continued")) end_entries(stamp);
}

void OpenReservations::end_entries(Stamp stamp) {
    least_continued_ = stamp;
    open_ = nullptr;
}

}  // namespace torc
