// Brings back a node with outdated data, by self_replacement.h or `cluster-replace` with its own id. Its log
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

/// The node has brought keys of its own to a join that isn't finished.
inline constexpr std::string_view kOwnKeysMarkName = "cluster-own-keys";

std::string former_self_path(const std::string& directory, NodeId id);
/// A file at this path makes the next start set that node aside.
std::string outdated_mark_path(const std::string& directory, NodeId id);
/// True if some node was set aside in this directory.
bool has_former_self(Disk& disk, const std::string& directory);

/// Before the store is opened. Does nothing unless the node is marked as outdated, or is `replaces` and has
/// taken part in early reaping. After a crash the same call goes on, and one with another `replaces` is
/// refused.
Result<void> set_former_self_aside(Disk& disk, const std::string& directory, NodeId replaces);

}  // namespace torc
