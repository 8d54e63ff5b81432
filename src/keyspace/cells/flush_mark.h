// The record by which a cluster's node notes in its log that a flush begins. The flush itself deletes key by
// key, so `torc deletions` couldn't otherwise tell its first deletions from those of clients.
//
// The mark is a tombstone for a name that no key has, so it changes no data and needs no new kind of record:
//
//   the marker of cell names (cluster/wire/cell_name.h) | "flush" | the database, or nothing for all
//
// Thread rule: any thread, with or without locks.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/types.h"

namespace torc {

class Store;

struct FlushMark {
    std::optional<DbId> db;  // as clients number it; nothing for all databases
};

/// Appends the mark as a frame of its own. Does nothing if the log is off. The store must be loaded.
void log_flush_mark(Store& store, const FlushMark& mark, int64_t now_ms);

/// Takes the key of a tombstone. Returns nothing if it isn't a mark.
std::optional<FlushMark> parse_flush_mark(std::string_view name);

}  // namespace torc
