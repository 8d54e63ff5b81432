// Writes some keys of one database into a running target, or compares them with it.
//
// A key is written by one SET or RESTORE, which the server refuses if the key exists and may not be replaced.
// The exception is a large value, which is built by many commands. A single server gets it under a temporary
// name (import/piece_writer.h). On a cluster a key of the same name plus kUnfinishedSuffix marks it
// meanwhile, so that the next restore completes the half that a killed one has left.
//
// On the link's thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/cluster_connection.h"
#include "tools/restore/past_value.h"
#include "tools/restore/restore_report.h"

namespace torc {

inline constexpr std::string_view kUnfinishedSuffix = ":torc-restore-unfinished";

struct KeyBatch {
    /// The fields of a PastValue that is present.
    struct Value {
        std::string_view bytes;
        int64_t expire_at_ms = kNoExpiry;
        bool is_string = false;
    };
    /// The views are the caller's.
    struct Key {
        std::string_view name;
        Value value;
    };
    unsigned db = 0;
    std::vector<Key> keys;
};

struct WriteRules {
    bool replaces = false;
    bool deletes_others = false;
    bool is_dry_run = false;
};

/// Error replies to single keys are counted in the report.
Result<RestoreReport> write_batch(ClusterConnection& link, const KeyBatch& batch, const WriteRules& rules,
                                  bool is_cluster);
/// Changes nothing.
Result<RestoreReport> compare_batch(ClusterConnection& link, const KeyBatch& batch, const WriteRules& rules);

}  // namespace torc
