// Applies a delta (repl/cell/cell_delta.h) to a stored cell outside of a command.
//
// Thread rule: any thread, with the key's shard locked.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "keyspace/cells/cell_store.h"
#include "keyspace/page_overlay.h"

namespace torc {

/// The frame that a delta is applied in. `pages` belongs to `batch`, which is open.
struct DeltaTarget {
    CellStore& cells;
    WriteBatch& batch;
    PageOverlay& pages;
    std::string& head;  // scratch
    int64_t now_ms;
};

/// The delta's header must be valid, and the key's record in memory. Returns false, with the key's content
/// unchanged, if the delta was made for another version. Throws as the pages do, and PageIsDamaged if the
/// changes don't fit them. The caller must then drop the pages' changes.
bool store_delta(const DeltaTarget& target, const KeyRef& key, std::string_view delta);

}  // namespace torc
