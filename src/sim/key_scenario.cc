#include "sim/key_scenario.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

std::string describe_requests(const ScenarioRun& run) {
    std::vector<SimRequest> requests = run.rivals;
    requests.insert(requests.end(), run.reads.begin(), run.reads.end());
    requests.push_back(*run.write);
    if (run.create) requests.push_back(*run.create);
    std::ranges::sort(requests, {}, [](const SimRequest& request) { return request.period.from_us; });
    std::string text;
    for (const SimRequest& request : requests) text += "\n    " + describe(request);
    return text;
}

/// Any command or expiry since the key's creation may have acted on a copy that lacked one of the writes.
bool is_exempt(const ScenarioRun& run, const SimRequest& witness, const Exemptions& exemptions) {
    const int64_t written_us = run.write->period.until_us;
    const int64_t last_us = std::max(written_us, witness.period.until_us);
    return exemptions.may_miss({run.begun_us, written_us}, {run.begun_us, last_us});
}

bool has_missed_write(const ScenarioRun& run, const SimRequest& rival) {
    const KeyScenario& scenario = *run.scenario;
    return !scenario.rival.answer.empty() && rival.was_answered(scenario.rival.answer) &&
           (scenario.is_exclusive || run.write->period.precedes(rival.period));
}

bool may_be_overwritten(const ScenarioRun& run, const Exemptions& exemptions) {
    return std::ranges::any_of(run.rivals, [&](const SimRequest& rival) {
        return rival.is_in_doubt() &&
               exemptions.may_have_raced(rival.machine, rival.period.from_us, run.write->period.until_us);
    });
}

}  // namespace

std::string ScenarioRun::command_of(const ScenarioStep& step) const {
    std::string command(step.command);
    const auto fill = [&command](std::string_view placeholder, const std::string& text) {
        if (const size_t at = command.find(placeholder); at != std::string::npos)
            command.replace(at, placeholder.size(), text);
    };
    fill("$key", key);
    fill("$ttl", std::to_string(ttl_ms));
    return command;
}

void judge_scenario(const ScenarioRun& run, const Exemptions& exemptions, GuaranteeFindings& findings) {
    if (!run.write) return;
    const auto report = [&](std::string_view what) {
        findings.wrong.push_back(fmt::format("{}: {}:{}", run.key, what, describe_requests(run)));
    };
    // A later rival rightly sees a write in doubt that has replaced the acknowledged one.
    const bool may_be_replaced = may_be_overwritten(run, exemptions);
    if (may_be_replaced && !run.scenario->is_exclusive) return;
    for (const SimRequest& rival : run.rivals)
        if (has_missed_write(run, rival) && !is_exempt(run, rival, exemptions))
            return report("a condition missed an acknowledged write");
    if (may_be_replaced) return;
    for (const SimRequest& read : run.reads) {
        if (!read.is_acknowledged() || is_exempt(run, read, exemptions)) continue;
        ++findings.checked;
        if (read.answer() != run.scenario->read.answer)
            return report(run.scenario->renews() ? "a renewed key or field is gone"
                                                 : "an acknowledged write was undone");
    }
}

}  // namespace torc
