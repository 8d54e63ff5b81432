#include "node/routing/retry_order.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace torc {

void TouchedKeys::add(std::string_view key) {
    if (hashes_.size() == kMaxKeys) return add_any();
    const uint64_t hash = std::hash<std::string_view>()(key);
    const auto next = std::lower_bound(hashes_.begin(), hashes_.end(), hash);
    if (next == hashes_.end() || *next != hash) hashes_.insert(next, hash);
}

bool TouchedKeys::shares_named_key(const TouchedKeys& other) const {
    return std::ranges::any_of(hashes_, [&](uint64_t hash) {
        return std::binary_search(other.hashes_.begin(), other.hashes_.end(), hash);
    });
}

RetryOrder::Place RetryOrder::add(Command command, uint64_t topology) {
    entries_.push_back({std::move(command), State::in_flight, topology});
    return first_ + entries_.size() - 1;
}

void RetryOrder::note_sent_again(Place place, uint64_t topology) {
    Entry& entry = at(place);
    entry.state = State::in_flight;
    entry.topology = topology;
}

void RetryOrder::note_ended(Place place, bool is_error) {
    Entry& entry = at(place);
    entry.state = entry.state == State::returned && is_error ? State::never_ran : State::may_have_run;
    const auto has_ended = [](State state) {
        return state == State::may_have_run || state == State::never_ran;
    };
    for (; !entries_.empty() && has_ended(entries_.front().state); ++first_) entries_.pop_front();
}

RetryOrder::Verdict RetryOrder::judge(Place place, uint64_t topology) const {
    const Entry& own = entries_.at(place - first_);
    Verdict verdict = Verdict::send;
    bool is_later = false;
    for (const Entry& other : entries_) {
        if (own.is_part && other.is_part) break;
        is_later |= &other == &own;
        if (&other == &own || !(own.writes || other.writes)) continue;
        const bool is_in_flight = other.state == State::in_flight;
        if (!is_later) {
            const bool is_astray =
                other.state == State::returned || (is_in_flight && other.topology != topology);
            if (is_astray && own.keys.may_share_key(other.keys)) return Verdict::wait;
        } else if (is_in_flight || other.state == State::may_have_run) {
            if (!(own.writes ? own.keys.shares_named_key(other.keys) : own.keys.may_share_key(other.keys)))
                continue;
            if (!is_in_flight) return Verdict::refuse;
            verdict = Verdict::wait;
        }
    }
    return verdict;
}

}  // namespace torc
