// The parts of a node that only Node itself uses or owns. The layers below reach some of them through the
// pointers in NodeCore, which outlives these.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "base/io/repeated_warning.h"
#include "base/memory/resident_limit.h"
#include "control/clock_file.h"
#include "keyspace/cells/shard_tally.h"
#include "node/leaderless/cleanup/round_file.h"
#include "node/linearizable/groups/promise_file.h"
#include "node/local/core/node_core.h"
#include "node/local/scripting/shared_functions.h"
#include "node/local/search/search_service.h"
#include "node/node_faces.h"
#include "node/store_maintenance.h"

namespace torc {

struct NodeParts {
    explicit NodeParts(NodeCore& core)
        : maintenance(core.config.live, core.environment.clock),
          resident_limit({process_resident_bytes, allocator_use, release_down_to,
                          [&core] { return core.store->defragment_step(copy_if_sparse); }},
                         core.environment.clock),
          faces(core, maintenance),
          required_log_trouble(core.environment.clock),
          sync_trouble(core.environment.clock) {}

    StoreMaintenance maintenance;
    ResidentLimit resident_limit;
    NodeFaces faces;
    std::atomic<bool> must_import{false};  // from Node::open() until Node::end_import()

    std::unique_ptr<SearchService> search;  // made by Node::open()

    // ---- made by Node::open(); null without a cluster
    std::unique_ptr<SharedFunctions> shared_functions;
    std::unique_ptr<CellTableHook> table_hook;
    std::unique_ptr<ClockFile> clock_file;
    std::unique_ptr<RoundFile> round_file;
    std::unique_ptr<PromiseFile> promise_file;
    bool cluster_data_is_new = false;  // this start gave the directory its node id

    // ---- used by Node::keep_required_log() alone
    bool overrides_appendonly = false;
    int64_t next_log_attempt_ns = 0;
    RepeatedWarning required_log_trouble;

    // ---- used by Node::sync_step() alone
    RepeatedWarning sync_trouble;
    int64_t unwritten_since_ms = 0;  // 0: the whole log is written
};

}  // namespace torc
