#include "sim/availability_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/trial.h"
#include "sim/verifying_clients.h"
#include "verify/reply_meaning.h"
#include "verify/verify_tally.h"

namespace torc {
namespace {

constexpr int64_t kMaxPauseAfterKillUs = kSecond, kMaxPauseAfterSilenceUs = 3 * kSecond;
constexpr size_t kMaxAvailabilityReports = 4;

}  // namespace

void AvailabilityCheck::check(const verify::RecordedOperation& operation) {
    const std::string_view error =
        verify::has_failed(operation) ? verify::error_kind(operation.result.error) : "";
    const bool is_expected = error == "ERR" ? operation.result.error.contains("from disk failed")
                                            : std::ranges::count(kExpectedErrors, error) != 0;
    if (!error.empty() && !is_expected) return report("an error that no fault explains", operation);
    const auto excuse = excused_until_us_.find(operation.source.node);
    if (excuse != excused_until_us_.end() && operation.invoked_us <= excuse->second) return;
    const bool is_allowed = error == VerifyingClients::kGaveUp || (error == "OOM" && may_run_out_of_memory_);
    if (!error.empty() && !is_allowed) return report("an error at a healthy node", operation);
    const bool is_silent = operation.invoked_us <= silent_until_us_;
    const int64_t waited_us = operation.completed_us - operation.invoked_us;
    int64_t& longest_us = is_silent ? longest_silent_us_ : longest_other_us_;
    longest_us = std::max(longest_us, waited_us);
    if (waited_us > (is_silent ? kMaxPauseAfterSilenceUs : kMaxPauseAfterKillUs))
        report("too long a pause at a healthy node", operation);
}

void AvailabilityCheck::report(std::string_view problem, const verify::RecordedOperation& operation) {
    if (wrong_.size() == kMaxAvailabilityReports) return;
    wrong_.push_back(fmt::format("{}: {:.4f} to {:.4f} s, client {} at machine {}: {} {}", problem,
                                 static_cast<double>(operation.invoked_us) / 1e6,
                                 static_cast<double>(operation.completed_us) / 1e6, operation.source.client,
                                 operation.source.node, operation.request.kind->name,
                                 operation.result.error));
}

}  // namespace torc
