#include "verify/counterexample.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "verify/reply_meaning.h"
#include "verify/request_text.h"

namespace torc::verify {
namespace {

constexpr size_t kShownOperations = 6;

void append_latest(std::string& text, std::string_view title, const KeyHistory& history,
                   std::span<const size_t> indexes) {
    if (indexes.empty()) return;
    text += fmt::format("\n  {}:", title);
    for (const size_t index : indexes.last(std::min(indexes.size(), kShownOperations)))
        text += "\n    " + describe_operation(history.model(), history.operations()[index]);
}

/// Returns the writes without a proper reply that were sent before `event`, and that the order doesn't use.
std::vector<size_t> failed_writes(const KeyHistory& history, const DeadEnd& dead_end, uint32_t event) {
    std::vector<size_t> failed;
    for (size_t i = 0; i < history.operations().size(); ++i) {
        const RecordedOperation& operation = history.operations()[i];
        if (operation.invoked < event && operation.request.kind->writes &&
            operation.result.effect != Effect::applied && std::ranges::count(dead_end.order, i) == 0)
            failed.push_back(i);
    }
    return failed;
}

}  // namespace

std::string describe_dead_end(const KeyHistory& history, const DeadEnd& dead_end) {
    std::string text = fmt::format("{} is not linearizable", history.name());
    append_latest(text, "the longest valid order ends with", history, dead_end.order);
    text += "\n  none of these can come next:";
    uint32_t last_event = 0;
    for (const size_t index : dead_end.next) {
        const RecordedOperation& operation = history.operations()[index];
        if (operation.result.effect != Effect::applied) continue;
        Numbers state = dead_end.state;
        text += fmt::format("\n    {}, expected {}", describe_operation(history.model(), operation),
                            describe_numbers(operation.request.kind->apply(operation.request, state)));
        last_event = std::max(last_event, operation.completed);
    }
    append_latest(text, "writes that failed", history, failed_writes(history, dead_end, last_event));
    return text;
}

std::string describe_operation(const DataModel& model, const RecordedOperation& operation) {
    const RequestResult& result = operation.result;
    const std::string outcome =
        result.effect == Effect::applied
            ? (result.error.empty() ? describe_numbers(result.reply)
                                    : fmt::format("{:?}", result.error.substr(0, 60)))
            : fmt::format("{} ({})", result.error.empty() ? "no reply" : error_kind(result.error),
                          result.effect == Effect::unknown ? "unknown outcome" : "not applied");
    return fmt::format("{:.4f} to {:.4f} s, client {} at node {}: {} -> {}",
                       static_cast<double>(operation.invoked_us) / 1e6,
                       static_cast<double>(operation.completed_us) / 1e6, operation.source.client,
                       operation.source.node, describe_request(model, operation.request), outcome);
}

}  // namespace torc::verify
