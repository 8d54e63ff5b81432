// The value that a cell shows, as DUMP gives it. Expired keys and fields are included: a Redis replica keeps
// them until its primary deletes them, and later changes may build on them.
#pragma once

#include <optional>
#include <string>

#include "export/frozen_value.h"
#include "repl/cell/cell.h"

namespace torc {

struct CellDumpTerms {
    bool compress = false;
    bool field_expiry = false;  // false: hash fields lose their expiry, which Redis 7.0 doesn't know
};

/// `cell` must exist. `pages` holds its pages if it is a head, and the caller then holds no shard's lock.
/// Returns nothing if a page can't be read.
std::optional<std::string> dump_cell(const CellView& cell, const std::optional<FrozenValue>& pages,
                                     const CellDumpTerms& terms);

}  // namespace torc
