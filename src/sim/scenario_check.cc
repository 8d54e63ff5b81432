#include "sim/scenario_check.h"

#include <fmt/format.h>

namespace torc {
namespace {

constexpr int kScenariosPerStep = 2;
constexpr int64_t kBetweenStepsUs = 1500 * kMs;  // at most
constexpr int64_t kBeforeReadUs = 4 * kSecond;   // at most
constexpr uint64_t kMinTtlMs = 1000, kMaxTtlMs = 3000;
/// A later renewal may race with the expiry, because the nodes' clocks differ.
constexpr int64_t kRenewalMarginUs = 100 * kMs;

/// The key's first expiry is not before this time.
int64_t first_expiry_us(const ScenarioRun& run) {
    return run.begun_us + run.ttl_ms * kMs;
}

}  // namespace

void ScenarioCheck::step(int64_t now_us) {
    for (int i = 0; i < kScenariosPerStep; ++i) {
        const KeyScenario& scenario = key_scenarios()[rng_.below(key_scenarios().size())];
        if (options_.evicts && scenario.is_evictable) continue;
        if (options_.has_json || scenario.name != "json") begin(scenario, now_us);
    }
}

void ScenarioCheck::begin(const KeyScenario& scenario, int64_t now_us) {
    runs_.push_back({.scenario = &scenario,
                     .key = fmt::format("{}:{}", scenario.name, runs_.size()),
                     .ttl_ms = static_cast<int64_t>(kMinTtlMs + rng_.below(kMaxTtlMs - kMinTtlMs)),
                     .begun_us = now_us});
    ScenarioRun& run = runs_.back();
    if (scenario.create.command.empty()) return plan_write(run, now_us);
    requests_.plan({now_us, now_us + 100 * kMs}, 0, run.command_of(scenario.create),
                   [this, &run](const SimRequest& create) {
                       run.create = create;
                       if (create.was_answered(run.scenario->create.answer))
                           plan_write(run, create.period.until_us);
                   });
}

void ScenarioCheck::plan_write(ScenarioRun& run, int64_t now_us) {
    const bool renews = run.scenario->renews();
    const int64_t last_us = renews ? first_expiry_us(run) - 2 * kRenewalMarginUs : now_us + kBetweenStepsUs;
    if (last_us < now_us) return;
    requests_.plan({now_us, last_us}, 0, run.command_of(run.scenario->write),
                   [this, &run](const SimRequest& write) { on_written(run, write); });
    if (!renews && rng_.one_in(4)) plan_rival(run, now_us);
}

void ScenarioCheck::on_written(ScenarioRun& run, const SimRequest& write) {
    const bool renews = run.scenario->renews();
    if (!write.was_answered(run.scenario->write.answer)) return;
    if (renews && write.period.until_us > first_expiry_us(run) - kRenewalMarginUs) return;
    run.write = write;
    const int64_t from_us = renews ? first_expiry_us(run) : write.period.until_us;
    plan_rival(run, from_us);
    if (!renews) plan_rival(run, from_us);
    requests_.plan({from_us, from_us + kBeforeReadUs}, 0, run.command_of(run.scenario->read),
                   [&run](const SimRequest& read) { run.reads.push_back(read); });
}

void ScenarioCheck::plan_rival(ScenarioRun& run, int64_t from_us) {
    if (run.scenario->rival.command.empty()) return;
    requests_.plan({from_us, from_us + kBetweenStepsUs}, 0, run.command_of(run.scenario->rival),
                   [&run](const SimRequest& rival) { run.rivals.push_back(rival); });
}

void ScenarioCheck::read_back() {
    for (ScenarioRun& run : runs_)
        if (run.write)
            requests_.send(0, run.command_of(run.scenario->read),
                           [&run](const SimRequest& read) { run.reads.push_back(read); });
}

void ScenarioCheck::judge(const Exemptions& exemptions, GuaranteeFindings& findings) const {
    for (const ScenarioRun& run : runs_) {
        judge_scenario(run, exemptions, findings);
        if (!run.reads.empty() && !run.reads.back().is_acknowledged())
            findings.wrong.push_back("a read fails after healing: " + describe(run.reads.back()));
    }
}

std::vector<std::string> ScenarioCheck::keys() const {
    std::vector<std::string> keys;
    keys.reserve(runs_.size());
    for (const ScenarioRun& run : runs_) keys.push_back(run.key);
    return keys;
}

}  // namespace torc
