// CLUSTERSCAN: SCAN with a cursor that names its slot by a hash tag, so that a cluster client sends each call
// to the right node as it would a key.
//
// A cursor is "0", or fingerprint-{tag}-position. Torc's position is the rest of a ScanCursor, which names
// the replica that it is valid for, so the fingerprint is always 0.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/wire/scan_cursor.h"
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
std::optional<ScanCursor> parse_tagged_cursor(std::string_view cursor);

}  // namespace torc
