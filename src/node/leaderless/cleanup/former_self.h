// `cluster-replace` with the directory's own id: how a node that early reaping has left behind comes back.
// Its log and identity move to `replaced-<id>`, so that it starts empty and under a new id. Nothing is
// erased, for an acknowledged write may be nowhere else. A server that is started on that folder is the old
// node as a stranger: it offers what it has, and is left with what no owner knows.
//
// Blocks on the disk.
#pragma once

#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// In the folder, until its node has learned that it is out of the ring. It may start although it is behind.
inline constexpr std::string_view kReplacedMarkName = "REPLACED";

std::string former_self_path(const std::string& directory, NodeId id);

/// Before the store is opened. Does nothing unless the directory is that of `replaces` and has taken part in
/// early reaping. After a crash the same call goes on, and one with another `replaces` is refused.
Result<void> set_former_self_aside(Disk& disk, const std::string& directory, NodeId replaces);

}  // namespace torc
