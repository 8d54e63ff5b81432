// The checks that the gates (node/dispatch/gates.h) leave to the node on which a write runs.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/dispatch/command_keys.h"
#include "node/dispatch/gates.h"
#include "node/routing/route_input.h"

namespace torc {

/// Returns true, and sets the error, if the command writes and this node lacks memory or can't log it.
inline bool refuses_write(const WorkerCore& worker, const RouteInput& in) {
    if (!holds_for_any(in.client, in.spec(), may_change_data)) return false;
    if (__builtin_expect(worker.out_of_memory, 0)) {
        in.error = kOutOfMemory;
        return true;
    }
    const uint64_t bytes = data_added(*in.client.state, in.spec(), in.args);
    if (__builtin_expect(bytes == 0 ? !worker.node.log_is_failing() : !worker.node.log_refuses_data(bytes),
                         1))
        return false;
    in.error = log_refusal(worker.node);
    return true;
}

}  // namespace torc
