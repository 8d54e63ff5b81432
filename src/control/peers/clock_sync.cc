#include "control/peers/clock_sync.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "base/io/log.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr int64_t kAskTimeEveryUs = 500'000;
constexpr size_t kPeersAskedForTime = 4;  // in one round
/// A request has no measured round trip, and is taken to be at most this old.
constexpr int64_t kAssumedDelayUs = 100'000;
constexpr int64_t kClockNoiseUs = 2000;
constexpr int64_t kClocksAgreeUs = 1'000'000;
/// 0.1 %, which is twice the drift that NTP corrects.
constexpr int64_t kSlewDivisor = 1000;
/// A node that no member answers trusts its monotonic clock again after this long.
constexpr int64_t kLagTimeoutUs = 1'000'000;
/// A node that no member answers may still take writes, so it dates its log by its estimate after this long.
constexpr int64_t kMaxLogHoldMs = 10'000;
/// The cluster time may be ahead of all clocks for this long, so that it outlasts a brief step back.
constexpr int64_t kMaxAheadForUs = 10'000'000;
constexpr int64_t kMaxClockUs = int64_t{1} << 58;  // keeps sums from overflowing

static_assert(NodeClock::kDeadlineTimeSince == bus_since::kDeadlineTime);

}  // namespace

ClockSync::ClockSync(NodeClock& clock, NodeId self, const ControlLinks& links)
    : clock_(clock),
      self_(self),
      links_(links),
      estimates_us_{{self, clock.offset_us()}},
      last_tick_us_(clock.monotonic_us()) {}

void ClockSync::on_link_up(NodeId peer) {
    if (version_of(peer) >= bus_since::kClusterTime) send(peer, false, clock_.monotonic_us());
}

void ClockSync::send(NodeId to, bool is_reply, int64_t asked_us) {
    WireWriter message;
    message.u8(is_reply ? 1 : 0);
    message.u8(is_set() ? 1 : 0);
    message.i64(asked_us);
    message.i64(clock_.monotonic_us() + (is_set() ? clock_.offset_us() : estimates_us_.at(self_)));
    if (version_of(to) >= bus_since::kDeadlineTime) message.i64(clock_.deadline_time_us());
    outgoing_.push_back({to, message.take()});
}

void ClockSync::on_message(const RingState& ring, NodeId from, std::string_view payload) {
    WireReader reader(payload);
    const bool is_reply = reader.u8() != 0, is_theirs_set = reader.u8() != 0;
    const int64_t asked_us = reader.i64(), time_us = reader.i64(), now_us = clock_.monotonic_us();
    const int64_t deadline_time_us = reader.left() != 0 ? reader.i64() : 0;
    if (!reader.finished() || std::min({time_us, deadline_time_us, asked_us}) < 0) return;
    if (std::max(time_us, deadline_time_us) > kMaxClockUs) return;
    if (is_reply && asked_us > now_us) return;
    if (!is_reply) send(from, true, asked_us);
    if ((ring.cluster_id != 0 && ring.member(from) == nullptr) || has_older_member(ring)) return;

    // The sender's offset lies between these two, because the message took an unknown time.
    const int64_t min_us = time_us - now_us;
    const int64_t max_us = min_us + (is_reply ? now_us - asked_us : kAssumedDelayUs);
    if (is_set()) {
        if (is_theirs_set) advance_deadline_time(deadline_time_us - now_us);
        if (is_reply && is_theirs_set) compare(std::clamp(clock_.offset_us(), min_us, max_us), asked_us);
        return;
    }
    const int64_t own_us = estimates_us_.at(self_);
    const int64_t theirs_us = min_us <= own_us && own_us <= max_us ? own_us : min_us;
    if (is_theirs_set) {
        move_to(theirs_us);
        advance_deadline_time(deadline_time_us - now_us);
        is_set_ = true;
    } else if (ring.cluster_id != 0) {
        estimates_us_[from] = theirs_us;
        choose_estimate(ring);
    }
    clock_.release_log_time();
}

void ClockSync::choose_estimate(const RingState& ring) {
    std::vector<int64_t> estimates;
    for (const auto& [node, estimate] : estimates_us_)
        if (ring.member(node) != nullptr) estimates.push_back(estimate);
    if (estimates.empty()) return;
    std::ranges::sort(estimates);
    const int64_t median = estimates[(estimates.size() - 1) / 2];
    const auto agreeing = std::ranges::count_if(
        estimates, [median](int64_t estimate) { return std::abs(estimate - median) <= kClocksAgreeUs; });
    const bool is_final =
        2 * static_cast<size_t>(agreeing) > ring.members.size() || estimates.size() == ring.members.size();
    move_to(is_final ? median : estimates.front());  // the earliest expires no key too soon
    is_set_ = is_final;
}

void ClockSync::compare(int64_t theirs_us, int64_t asked_us) {
    const int64_t machine_us = clock_.machine_offset_us(), lag_us = clock_.possible_lag_us();
    const int64_t own_us = clock_.offset_us(), ahead_us = theirs_us - own_us;
    const int64_t reference_us = reference_us_.value_or(own_us);
    // The reference is stale after such a pause, since it is kept by the monotonic clock too.
    const bool was_paused = lag_us != 0 && ahead_us > 0 && ahead_us <= lag_us + NodeClock::kMinStepUs;
    const bool is_better = std::abs(theirs_us - reference_us) < std::abs(own_us - reference_us);
    if (std::abs(ahead_us) > kClockNoiseUs && (was_paused || is_better)) move_to(theirs_us);
    if (lag_noticed_us_ && asked_us >= *lag_noticed_us_) clock_.confirm(machine_us);
}

void ClockSync::on_tick(const RingState& ring, const Membership& membership, Membership::Now at) {
    const int64_t machine_us = (at.wall_ms - at.monotonic_ms) * 1000;
    const int64_t reference_us = machine_us + membership.cluster_clock_offset_ms() * 1000;
    const int64_t now_us = clock_.monotonic_us();
    const int64_t elapsed_us = now_us - std::exchange(last_tick_us_, now_us);
    reference_us_ = reference_us;
    const uint64_t former_cluster = std::exchange(cluster_id_, ring.cluster_id);
    // Older releases go by the reference, and deadlines need all members to agree.
    const bool follows_reference = has_older_member(ring);
    if (follows_reference) move_to(reference_us);
    if (follows_reference || (former_cluster != 0 && former_cluster != cluster_id_)) {
        is_set_ = false;
        estimates_us_ = {{self_, clock_.offset_us()}};
    } else if (is_set()) {
        slew(elapsed_us);
    } else {
        choose_estimate(ring);
    }
    step_back_if_ahead(latest_clock_us(ring, membership, machine_us));
    if (is_set() || follows_reference || clock_.uptime_ms() >= kMaxLogHoldMs) clock_.release_log_time();
    watch_machine_clock();
    if (now_us >= next_ask_us_) ask_next_peers();
}

bool ClockSync::has_older_member(const RingState& ring) const {
    return std::ranges::any_of(links_.all(), [&](const auto& peer) {
        return version_of(peer.first) < bus_since::kClusterTime && ring.member(peer.first) != nullptr;
    });
}

void ClockSync::ask_next_peers() {
    const int64_t now_us = clock_.monotonic_us();
    next_ask_us_ = now_us + kAskTimeEveryUs;
    for (size_t n = 0; n < std::min(kPeersAskedForTime, links_.all().size()); ++n) {
        auto next = links_.all().upper_bound(last_asked_);
        if (next == links_.all().end()) next = links_.all().begin();
        last_asked_ = next->first;
        if (version_of(next->first) >= bus_since::kClusterTime) send(next->first, false, now_us);
    }
}

/// Only another member can tell a step forward from a pause of the whole machine.
void ClockSync::watch_machine_clock() {
    const int64_t machine_us = clock_.machine_offset_us(), now_us = clock_.monotonic_us();
    if (clock_.possible_lag_us() == 0 || now_us - lag_noticed_us_.value_or(now_us) >= kLagTimeoutUs) {
        clock_.confirm(machine_us);
        lag_noticed_us_.reset();
    } else if (!lag_noticed_us_) {
        lag_noticed_us_ = next_ask_us_ = now_us;
    }
}

/// The offset of the latest wall clock among the members that aren't down. Nothing unless they are a
/// majority, because the clocks of a minority may all be wrong.
std::optional<int64_t> ClockSync::latest_clock_us(const RingState& ring, const Membership& membership,
                                                  int64_t own_us) const {
    if (ring.member(self_) == nullptr) return std::nullopt;
    size_t clocks = 1;
    int64_t max_lead_ms = 0;
    for (const Member* const member : membership.members()) {
        const bool is_running = member->liveness == Liveness::alive || member->liveness == Liveness::suspect;
        if (!is_running || !member->clock_known || ring.member(member->facts.id) == nullptr) continue;
        ++clocks;
        max_lead_ms = std::max(max_lead_ms, member->clock_offset_ms);
    }
    if (2 * clocks <= ring.members.size()) return std::nullopt;
    return own_us + std::min(max_lead_ms, kMaxClockUs / 1000) * 1000;
}

/// A time that is ahead expires keys whose clients have computed their expiry time. The step is the smallest
/// that ends this, since existing keys live longer by as much. The other members follow in compare().
void ClockSync::step_back_if_ahead(std::optional<int64_t> latest_us) {
    const int64_t now_us = clock_.monotonic_us();
    const int64_t lead_us = latest_us ? clock_.offset_us() - *latest_us : 0;
    if (lead_us < NodeClock::kMinStepUs) return ahead_since_us_.reset();
    if (!ahead_since_us_) ahead_since_us_ = now_us;
    if (now_us - *ahead_since_us_ < kMaxAheadForUs) return;
    log_warning(
        "The cluster time was {} ms ahead of all machines' clocks, and is set back. Existing keys "
        "expire that much later",
        lead_us / 1000);
    move_to(*latest_us);
    is_set_ = true;
    ahead_since_us_.reset();
}

void ClockSync::slew(int64_t elapsed_us) {
    const int64_t skew_us = skew_ms() * 1000, max_us = std::min(elapsed_us, kAskTimeEveryUs) / kSlewDivisor;
    if (std::abs(skew_us) > kClockNoiseUs) move_to(clock_.offset_us() + std::clamp(skew_us, -max_us, max_us));
    if (std::abs(skew_us) <= kClocksAgreeUs)
        return skew_warning_.over("The machines' clocks agree with the cluster time again");
    skew_warning_.say(fmt::format(
        "The machines' clocks are {} s {} the cluster time, by which keys expire. Correct them, or send "
        "TORC.RING SYNC-CLOCK if they are right",
        std::abs(skew_us) / 1'000'000, skew_us > 0 ? "ahead of" : "behind"));
}

void ClockSync::accept_reference() {
    if (!reference_us_) return;
    move_to(*reference_us_);
    is_set_ = true;
}

void ClockSync::move_to(int64_t offset_us) {
    if (const int64_t step_us = offset_us - clock_.offset_us(); std::abs(step_us) > kClocksAgreeUs)
        log_notice("The cluster time on this node moves by {:+} ms", step_us / 1000);
    // An estimate may be far ahead, and no member has taken it.
    clock_.set_deadline_offset_us(is_set() ? std::max(clock_.deadline_offset_us(), offset_us) : offset_us);
    clock_.set_offset_us(offset_us);
}

/// All members take the latest deadline time, so none of them has to go back.
void ClockSync::advance_deadline_time(int64_t offset_us) {
    if (offset_us > clock_.deadline_offset_us() + kClockNoiseUs) clock_.set_deadline_offset_us(offset_us);
}

}  // namespace torc
