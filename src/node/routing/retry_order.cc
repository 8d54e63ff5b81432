#include "node/routing/retry_order.h"

#include <algorithm>
#include <functional>
#include <ranges>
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
    const Place place = first_ + entries_.size();
    const bool is_further_part =
        command.reply != 0 && !entries_.empty() && entries_.back().reply == command.reply;
    entries_.push_back(
        {std::move(command), State::in_flight, topology, is_further_part ? entries_.back().command : place});
    return place;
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
    const auto parts = std::ranges::equal_range(entries_, own.command, {}, &Entry::command);
    for (const Entry& earlier : std::ranges::subrange(entries_.begin(), parts.begin())) {
        const bool is_astray = earlier.state == State::returned ||
                               (earlier.state == State::in_flight && earlier.topology != topology);
        if (is_astray && (own.writes || earlier.writes) && own.keys.may_share_key(earlier.keys))
            return Verdict::wait;
    }
    Verdict verdict = Verdict::send;
    for (const Entry& later : std::ranges::subrange(parts.end(), entries_.end())) {
        if (later.state != State::in_flight && later.state != State::may_have_run) continue;
        const bool conflicts = own.writes ? own.keys.shares_named_key(later.keys)
                                          : later.writes && own.keys.may_share_key(later.keys);
        if (conflicts && later.state == State::may_have_run) return Verdict::refuse;
        if (conflicts) verdict = Verdict::wait;
    }
    return verdict;
}

}  // namespace torc
