// Finds the large values that a loss of log records has torn, so that some of their pages or their root are
// older than the rest (docs/internals/storage.md). Commands would read such a value wrongly, or beyond its
// pages. The value therefore loses all its pages: a single server then answers -CORRUPT, and a cluster node
// fetches it from the other replicas.
//
// Thread rule: give_up_torn_values() runs once at the start, before anything else uses the store.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "keyspace/cells/large_value_walk.h"
#include "types/common/page_set.h"

namespace torc {

/// True if the pages don't fit the root (pages_fit_root), which may also be the head of a cell. It only
/// reads.
bool is_torn_value(ValueType type, std::string_view root, PageSet& pages);

/// Reads all keys and pages if recovery has found a loss (RecoveryReport::lost_after), or if the directory
/// has the mark of one. A single server then removes the mark. If a read fails, a cluster node gets that
/// error. A single server logs it and keeps the mark, so that its next start tries again.
Result<void> give_up_torn_values(const LoadedDirectory& loaded, std::optional<Lsn> lost_after,
                                 int64_t now_ms);

}  // namespace torc
