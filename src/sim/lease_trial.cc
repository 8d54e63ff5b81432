#include "sim/lease_trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>

#include "keyspace/cluster_state/cluster_core.h"
#include "resp/number.h"
#include "resp/reply_reader.h"
#include "sim/nemesis.h"
#include "sim/sim_connection.h"
#include "sim/sim_units.h"

namespace torc {
namespace {

class LeaseTrial {
  public:
    explicit LeaseTrial(const TrialOptions& options)
        : options_(options),
          rng_(options.seed * 0x9e3779b97f4a7c15),
          threads_(1 + static_cast<unsigned>(rng_.below(3))),
          cluster_({.seed = options.seed,
                    .always_sync = true,
                    .verbose = options.verbose,
                    .sloppy_quorum = false,  // a fallback replica's writes may be missed by any read
                    .anti_entropy_seconds = 3600,
                    .threads = threads_,
                    .one_coordinator = rng_.one_in(4),
                    .directives = {"--read-leases", options.plain ? "no" : "yes"}}),
          nemesis_(cluster_, calm_, {.always_sync = true, .old_copies = false, .guests = true},
                   options.seed) {}

    TrialReport run() {
        if (form()) play();
        report_.faults = nemesis_.counts();
        report_.log = cluster_.log;
        report_.simulated_us = cluster_.events.now_us();
        return std::move(report_);
    }

  private:
    static constexpr size_t kCounters = 12;
    static constexpr int64_t kStepUs = 2 * kMs;

    struct Request {
        std::vector<size_t> counters;
        std::array<int64_t, kCounters> floors;  // when it was sent
        bool is_read = true;
        int64_t sent_us = 0;
        std::unique_ptr<SimConnection> connection = nullptr;
    };

    bool form() {
        (void)cluster_.start_first(rng_.one_in(3) ? 5 : 3);
        for (int n = 0; n < 1200 && !cluster_.is_quiet(); ++n) cluster_.run_for(100 * kMs);
        if (!cluster_.is_quiet()) report_.wrong.emplace_back("the cluster didn't form");
        for (unsigned i = 0; i < cluster_.size(); ++i)
            cluster_.machine(i).rate = 0.96 + static_cast<double>(rng_.below(81)) / 1000;
        return report_.wrong.empty();
    }

    /// The nemesis joins in after half the time, because its long faults leave little room for leases.
    void play() {
        constexpr int64_t kStepsPerLook = 100 * kMs / kStepUs, kCalmSteps = 2 * kSecond / kStepUs;
        const int64_t steps = options_.seconds * kSecond / kStepUs;
        for (int64_t step = 0; step < kCalmSteps + steps && report_.wrong.empty(); ++step) {
            cluster_.run_for(kStepUs);
            send_requests();
            if (step == kCalmSteps && !options_.plain && report_.acknowledged == 0)
                report_.wrong.emplace_back("a healthy cluster served no read by a lease");
            if (step % kStepsPerLook != 0) continue;
            count_leased_reads();
            const bool may_strike = options_.faults && step > kCalmSteps;
            if (may_strike && rng_.one_in(5)) strike_briefly();
            if (may_strike && step > kCalmSteps + steps / 2) nemesis_.step();
            nemesis_.tend();
        }
    }

    void count_leased_reads() {
        for (unsigned i = 0; i < cluster_.size(); ++i)
            if (SimProcess* const process = cluster_.machine(i).process.get())
                report_.acknowledged += process->cluster().counters.leased_reads.exchange(0);
    }

    unsigned any_machine() { return static_cast<unsigned>(rng_.below(cluster_.size())); }

    void strike_briefly() {
        const unsigned one = any_machine(), other = any_machine();
        const auto us = static_cast<int64_t>(rng_.below(450 * kMs));
        const uint64_t dice = rng_.below(4);
        cluster_.say(
            fmt::format("brief fault {} on machines {} and {} for {} ms", dice, one, other, us / kMs));
        if (dice == 0 || one == other) {
            cluster_.freeze(one);
            cluster_.events.after(us,
                                  [this, one, unnoticed = rng_.one_in(2)] { cluster_.thaw(one, unnoticed); });
        } else if (dice == 1) {
            cluster_.net.set_clog(one, other, us / 4);
            cluster_.events.after(kSecond, [this, one, other] { cluster_.net.set_clog(one, other, 0); });
        } else {
            cluster_.net.cut(one, other, true);
            cluster_.events.after(us, [this, one, other, loses_frames = dice == 2] {
                if (loses_frames) cluster_.net.break_links(one, other);
                cluster_.net.cut(one, other, false);
            });
        }
    }

    /// Each request has a connection of its own, so a paused node finds reads that were sent late in its
    /// pause. The first counter changes all the time, and the others seldom enough for leases.
    void send_requests() {
        const auto any_counter = [this] { return static_cast<size_t>(rng_.below(kCounters)); };
        if (rng_.one_in(8)) send(false, {rng_.one_in(2) ? 0 : any_counter()});
        send(true, {rng_.one_in(2) ? last_written_ : any_counter()});
        if (rng_.one_in(4)) send(true, {any_counter(), last_written_, any_counter()});
        while (!requests_.empty() && cluster_.events.now_us() > requests_.front().sent_us + kSecond)
            requests_.pop_front();
    }

    void send(bool is_read, std::vector<size_t> counters) {
        const unsigned machine = any_machine();
        if (cluster_.machine(machine).process == nullptr) return;
        if (!is_read) last_written_ = counters.front();
        std::string line = !is_read ? "INCR" : counters.size() == 1 ? "GET" : "MGET";
        for (const size_t counter : counters) line += fmt::format(" counter:{}", counter);
        Request& request =
            requests_.emplace_back(Request{std::move(counters), floors_, is_read, cluster_.events.now_us()});
        const auto lane = 1 + static_cast<unsigned>(rng_.below(threads_));
        request.connection = std::make_unique<SimConnection>(
            cluster_, machine, lane, [this, &request](const std::string& bytes) { judge(request, bytes); });
        request.connection->send(line + "\r\n");
        ++report_.commands;
    }

    void judge(const Request& request, std::string_view reply) {
        if (reply.starts_with('-')) return;
        ReplyReader reader(reply);
        if (reply.starts_with('*')) (void)reader.next();
        for (const size_t counter : request.counters) {
            const int64_t value = parse_integer(reader.next().value().text).value_or(0);
            if (request.is_read && value < request.floors[counter])
                report_.wrong.push_back(
                    fmt::format("machine {} read {} from counter:{} at {} us, but {} was known when it was "
                                "asked at {} us",
                                request.connection->machine(), value, counter, cluster_.events.now_us(),
                                request.floors[counter], request.sent_us));
            if (value <= floors_[counter]) continue;
            floors_[counter] = value;
            if (options_.verbose)
                cluster_.say(fmt::format("counter:{} is {} by a {} on machine {}, sent at {} us", counter,
                                         value, request.is_read ? "read" : "write",
                                         request.connection->machine(), request.sent_us));
        }
    }

    const TrialOptions options_;
    Rng rng_;
    const unsigned threads_;
    SimCluster cluster_;
    uint64_t calm_ = 0;
    Nemesis nemesis_;
    std::array<int64_t, kCounters> floors_{};  // the highest values that clients were told
    size_t last_written_ = 0;
    std::deque<Request> requests_;
    TrialReport report_;
};

}  // namespace

TrialReport run_lease_trial(const TrialOptions& options) {
    return LeaseTrial(options).run();
}

}  // namespace torc
