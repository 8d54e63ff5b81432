// CLUSTERSCAN: SCAN with a cursor that names its slot by a hash tag, so that a cluster client sends each call
// to the right node as it would a key.
//
// A cursor is "0", or fingerprint-{tag}-position. Torc returns whole slots, so it needs neither a position
// within the slot nor a fingerprint of the table that the position is valid for, and writes 0 for both.
#pragma once

#include <optional>
#include <string_view>

#include "base/types.h"
#include "commands/command.h"

namespace torc {

class ClusterView;

/// Its row is in cluster.cc.
void cluster_scan(Call& call, ClusterView& view);

/// True for a walk whose cursor has this form. It covers the whole cluster whatever `cluster-keyspace-scope`
/// says.
constexpr bool has_tagged_cursor(const CommandSpec& spec) {
    return spec.spread == Spread::by_cursor && !spec.keys.empty();
}

/// Nothing for "0" and for a malformed cursor.
std::optional<SlotId> slot_of_tagged_cursor(std::string_view cursor);

}  // namespace torc
