#include "keyspace/cells/merge_guard.h"

#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"

namespace torc {

bool MergeGuard::keeps(std::string_view name, std::string_view cell) const {
    if (!CellView::of_valid(cell).exists()) return false;
    if (!refuses(name)) return pinned_.is_pinned(name);
    const ShardId shard = shard_of(key_slot(name));
    return ring_->owns(self_, shard) || ring_->will_own(self_, shard);
}

MergeGuard CellKeyspace::merge_guard() const {
    return {run_.cells->cluster(), *run_.topology};
}

}  // namespace torc
