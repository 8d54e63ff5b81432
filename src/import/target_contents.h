// Asks whether the target of an import has data. A cluster answers for all its nodes.
#pragma once

#include <string>

#include "base/result.h"
#include "client/cluster_connection.h"
#include "import/flush.h"

namespace torc {

/// Describes what the flush would delete, as in "12 keys" or "keys in database 3". Returns an empty string if
/// that is nothing.
Result<std::string> data_lost_by(const Flush& flush, ClusterConnection& target);

}  // namespace torc
