#include "tools/verify_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <mutex>
#include <thread>

#include "base/random/secure_random.h"
#include "tools/command.h"
#include "tools/stop_signal.h"
#include "verify/verify_client.h"

namespace torc {
namespace {
namespace verify_run_cc {

constexpr int64_t kSecondUs = 1'000'000;
constexpr std::chrono::milliseconds kPollInterval{50};
constexpr std::chrono::milliseconds kBackOff{20};
/// The final reads and deletions may take this many timeouts.
constexpr int64_t kClosingTimeouts = 4;
/// Clients wait when they are this far ahead of the checker.
constexpr uint64_t kMaxUncheckedOperations = 1'000'000;
constexpr std::string_view kLost = "connection lost", kTimedOut = "timeout";

class Run {
  public:
    explicit Run(const VerifyPlan& plan)
        : plan_(plan),
          rotation_({.prefix = plan.prefix,
                     .hash_tags = plan.hash_tags,
                     .is_sharded = plan.is_sharded,
                     .sets_per_model = 1 + client_count() / 16,
                     .rest_us = 10 * kSecondUs},
                    secure_random_seed()),
          last_acknowledged_us_(plan.nodes.size()) {
        findings_.nodes.resize(plan.nodes.size());
        const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
        findings_.started_unix_ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count();
    }

    VerifyFindings run() {
        std::vector<std::jthread> threads;
        threads.reserve(client_count());
        for (unsigned i = 0; i < client_count(); ++i) threads.emplace_back([this, i] { run_client(i); });
        while (!is_stopped && now_us() < plan_.seconds * kSecondUs) check_finished();
        wind_down();
        const int64_t end_us = now_us() + kClosingTimeouts * plan_.timeout_seconds * kSecondUs;
        while (check_finished() != 0 && now_us() < end_us) {
        }
        is_over_ = true;
        threads.clear();
        rotation_.abandon();
        check_finished();
        findings_.left_behind = rotation_.left_behind();
        return std::move(findings_);
    }

  private:
    unsigned client_count() const {
        return plan_.clients_per_node * static_cast<unsigned>(plan_.nodes.size());
    }

    int64_t now_us() const {
        return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() -
                                                                     start_)
            .count();
    }

    /// Checks the histories that end within a moment. Returns the number of those that haven't ended.
    size_t check_finished() {
        std::this_thread::sleep_for(kBackOff);
        std::unique_lock lock(mutex_);
        const std::vector<verify::KeyHistory> histories = rotation_.take_finished();
        operations_since_check_ = 0;
        for (const verify::KeyHistory& history : histories) {
            lock.unlock();
            verify::HistoryVerdict verdict = verify::check_linearizable(history);
            if (verdict.verdict == verify::Verdict::violation && findings_.tally.violations == 0)
                fmt::print(
                    stderr,
                    "torc verify: found a violation; the run goes on until its time is up or Ctrl-C\n");
            lock.lock();
            findings_.tally.count(std::move(verdict));
        }
        return rotation_.unfinished();
    }

    void wind_down() {
        const std::lock_guard lock(mutex_);
        findings_.duration_us = now_us();
        for (unsigned node = 0; node < plan_.nodes.size(); ++node) end_pause(node, findings_.duration_us);
        measures_pauses_ = false;
        rotation_.wind_down(now_us());
    }

    void run_client(unsigned number) {
        const auto node = static_cast<unsigned>(number % plan_.nodes.size());
        verify::VerifyClient client(rotation_, number, number / plan_.nodes.size() % 4 == 3);
        for (; !is_over_; std::this_thread::sleep_for(kBackOff)) {
            auto connection =
                connect_as(plan_.user, plan_.nodes[node], std::chrono::seconds(plan_.timeout_seconds));
            std::string_view problem;
            while (connection && problem.empty() && !is_over_)
                problem = exchange(client, node, connection->socket());
            const std::lock_guard lock(mutex_);
            findings_.nodes[node].failed_connections += connection ? 0 : 1;
            count(client.disconnect(problem, now_us()));
        }
    }

    /// Sends one pipeline and reads its replies. Returns the reason to give up the connection, or "".
    std::string_view exchange(verify::VerifyClient& client, unsigned node, ServerSocket& socket) {
        std::unique_lock lock(mutex_);
        const bool may_send = operations_since_check_ < kMaxUncheckedOperations;
        const std::string request = may_send ? client.next_bytes(node, now_us()) : "";
        lock.unlock();
        const int64_t deadline_us = now_us() + plan_.timeout_seconds * kSecondUs;
        if (!socket.write(request)) return kLost;
        bool backs_off = request.empty();
        std::array<char, 16384> buffer;
        while (client.is_waiting()) {
            if (is_over_ || now_us() > deadline_us) return kTimedOut;
            const auto size = socket.try_read(buffer, kPollInterval);
            if (!size) return kLost;
            if (*size == 0) continue;
            const std::lock_guard receiving(mutex_);
            const auto completed = client.receive({buffer.data(), *size}, now_us());
            count(completed);
            backs_off = backs_off || std::ranges::any_of(completed, verify::has_failed);
        }
        if (backs_off) std::this_thread::sleep_for(kBackOff);
        return {};
    }

    /// The caller holds the mutex.
    void count(const std::vector<verify::RecordedOperation>& operations) {
        for (const verify::RecordedOperation& operation : operations) {
            findings_.tally.count(operation);
            ++operations_since_check_;
            VerifiedNode& node = findings_.nodes[operation.source.node];
            ++node.operations;
            if (verify::has_failed(operation))
                ++node.errors;
            else if (measures_pauses_)
                end_pause(operation.source.node, operation.completed_us);
        }
    }

    void end_pause(unsigned node, int64_t at_us) {
        int64_t& longest_us = findings_.nodes[node].longest_pause_us;
        longest_us = std::max(longest_us, at_us - std::exchange(last_acknowledged_us_[node], at_us));
    }

    const VerifyPlan& plan_;
    const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
    std::atomic<bool> is_over_{false};

    std::mutex mutex_;  // guards all of the following
    verify::KeyRotation rotation_;
    VerifyFindings findings_;
    std::vector<int64_t> last_acknowledged_us_;
    uint64_t operations_since_check_ = 0;
    bool measures_pauses_ = true;
};

}  // namespace verify_run_cc
}  // namespace

verify::Verdict VerifyFindings::verdict() const {
    return std::max(tally.verdict(),
                    left_behind == 0 ? verify::Verdict::linearizable : verify::Verdict::undecided);
}

VerifyFindings run_verify_plan(const VerifyPlan& plan) {
    return verify_run_cc::Run(plan).run();
}

}  // namespace torc
