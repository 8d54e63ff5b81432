// Makes up requests for the tests of the checks that judge them.
#pragma once

#include <string>

#include "sim/sim_requests.h"

namespace torc {

inline SimRequest acknowledged_request(int64_t from_ms, int64_t until_ms, const std::string& answer) {
    return {.command = "command",
            .period = {from_ms * kMs, until_ms * kMs},
            .effect = verify::Effect::applied,
            .reply = {.text = answer, .items = {}}};
}

inline SimRequest failed_request(int64_t from_ms, int64_t until_ms, verify::Effect effect) {
    SimRequest request = acknowledged_request(from_ms, until_ms, "error");
    request.effect = effect;
    return request;
}

}  // namespace torc
