// A scenario is a short series of commands on a new key, each through a random node:
//
//   create --> write --> rivals, reads
//          \-> sometimes an early rival
//
// Once the write is acknowledged, every read must show it, whatever became of the rivals. The commands that
// create and write depend on the key's state, so fallback replicas don't count for them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/guarantee_check.h"
#include "sim/sim_requests.h"

namespace torc {

/// A command in the inline protocol, and one of its answers (SimRequest::answer()). The command has the
/// placeholders $key and $ttl.
struct ScenarioStep {
    std::string_view command = {}, answer = {};
};

struct KeyScenario {
    std::string_view name;     // the prefix of its keys
    ScenarioStep create = {};  // with the answer that means success. It may be empty
    ScenarioStep write;        // likewise
    ScenarioStep rival =
        {};             // with the answer, if any, of a node that hasn't seen the write. It may be empty
    ScenarioStep read;  // with the answer that shows the write
    bool is_exclusive = false;  // the write and a rival can't both succeed, in either order
    bool is_evictable = false;  // the key has an expiry, at least at first

    /// The write renews an expiry.
    bool renews() const { return create.command.contains("$ttl"); }
};

std::span<const KeyScenario> key_scenarios();

/// The requests on one key, with their replies.
struct ScenarioRun {
    const KeyScenario* scenario = nullptr;
    std::string key;
    int64_t ttl_ms = 0;
    int64_t begun_us = 0;
    std::optional<SimRequest> create = {};
    std::optional<SimRequest> write = {};  // only if it succeeded, and in time if it renews an expiry
    std::vector<SimRequest> rivals = {}, reads = {};

    /// Returns the step's command with its placeholders replaced.
    std::string command_of(const ScenarioStep& step) const;
};

/// Adds at most one violation.
void judge_scenario(const ScenarioRun& run, const Exemptions& exemptions, GuaranteeFindings& findings);

}  // namespace torc
