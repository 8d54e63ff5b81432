// Reads and merges paged cells as wholes, and applies large deltas. For a large collection that takes up to
// seconds, so no I/O thread may do it.
//
// Thread rule: on a thread that may block; these wait for the shard's lock and for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/watch.h"

namespace torc {

struct MissingTerms {
    uint64_t digest = 0;  // of the replica's cell; 0: no deltas
    /// The largest weight of a collection that is sent whole. By default heavy ones aren't.
    std::optional<uint64_t> most_weight = std::nullopt;
};
/// Returns the changes (bus/bus_message.h) that a replica lacks: deltas, or else the whole cell, or a head
/// for it to fetch. The result is empty if the key is absent, and `corrupt` if this copy can't be read.
Result<std::string> read_missing(CellStore cells, std::string_view key, const MissingTerms& terms);

struct WholeCell {
    std::string key, cell;  // a peer's bytes
    size_t max_siblings = 0;
    int64_t now_ms = 0;
};
/// The shard is locked throughout, or a busy key would never be done. A very large result is logged whole
/// first, and `on_stored` called before it goes into pages. `refused`: the cell isn't sound, or the key is
/// linearizable. `corrupt`: this copy can't be read.
Result<void> join_whole(CellStore cells, WatchTable& watches, const WholeCell& incoming,
                        const std::function<void()>& on_stored);

/// Applies those of `changes` (bus/bus_message.h) that fit, in one frame. They must be deltas of one key. It
/// stops at a page that is on disk or damaged, and reports nothing: an ordinary merge of the same changes
/// must follow, which skips those that are applied and gives the answer.
void merge_large_deltas(CellStore cells, WatchTable& watches, std::string_view changes, int64_t now_ms);

/// Moves the key's collection into pages, if wants_pages() still holds for it.
void page_whole(CellStore cells, std::string_view key, int64_t now_ms);

}  // namespace torc
