// Runs the workload of src/verify against real servers. Each client has a thread and stays with one node, to
// which it reconnects after a failure. The calling thread checks the histories as they end.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/server_socket.h"
#include "verify/verify_tally.h"

namespace torc {

struct VerifyPlan {
    std::vector<ServerAddress> nodes;
    std::string user;
    std::string prefix;  // of this run's keys
    bool hash_tags = true, is_sharded = false;
    unsigned seconds = 60;
    unsigned clients_per_node = 4;
    unsigned timeout_seconds = 15;  // a client then gives up its connection
};

struct VerifiedNode {
    uint64_t operations = 0, errors = 0, failed_connections = 0;
    int64_t longest_pause_us = 0;  // between two acknowledged operations, or from the last one to the end
};

struct VerifyFindings {
    verify::VerifyTally tally;
    std::vector<VerifiedNode> nodes;  // as in the plan
    int64_t started_unix_ms = 0;      // the times in counterexamples count from here
    int64_t duration_us = 0;          // without the final reads
    size_t left_behind = 0;           // sets of keys that could not be read and deleted at the end

    /// A run that left keys behind is undecided at best, since their last writes may be lost.
    verify::Verdict verdict() const;
};

/// Ends early when `is_stopped` is set (stop_signal.h). Reports the first violation at once on standard
/// error.
VerifyFindings run_verify_plan(const VerifyPlan& plan);

}  // namespace torc
