// A single server keeps small values in two denser layouts: runs of numbers in lists (list/list_run.h), and
// one-byte end offsets in sorted sets (zset/zset_columns.h). A cluster uses neither, because its nodes send
// each other records and pages as they are, and some of them may be older programs.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

namespace torc {

/// The record in a layout that a cluster may hold; null if it has one already. It must not name pages.
std::optional<std::string> in_cluster_layout(ValueType type, std::string_view record);

}  // namespace torc
