// Brings back a node that is below the minimum GC epoch, through `cluster-replace` with its own id. Its log
// and identity move to `replaced-<id>`, so it starts empty and under a new id. Nothing is erased, because an
// acknowledged write may exist nowhere else. A server that is started on that folder offers its keys as a
// non-member, and keeps those that no owner knows.
//
// Blocks on the disk.
#pragma once

#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// This file lets the old node start although it is behind. It stays until that node learns that it has left
/// the ring.
inline constexpr std::string_view kReplacedMarkName = "REPLACED";

std::string former_self_path(const std::string& directory, NodeId id);

/// Before the store is opened. Does nothing unless the directory is that of `replaces` and has taken part in
/// early reaping. After a crash the same call goes on, and one with another `replaces` is refused.
Result<void> set_former_self_aside(Disk& disk, const std::string& directory, NodeId replaces);

}  // namespace torc
