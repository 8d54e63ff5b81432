// Reads a key's record from disk under the shard's lock, and blocks the thread. This is for the undeclared
// keys of scripts and transactions, which can't run again.
#pragma once

#include <optional>
#include <string>

#include "engine/store.h"

namespace torc {

/// Afterwards the key is in RAM, or there's none. Returns false if it can't be read.
bool load_in_place(Store& store, SpaceId physical, const KeyRef& key, KeptBlocks* kept = nullptr);
/// As Store::lookup(), but a cold record whose bytes are in the page cache is brought into RAM, unpinned.
/// Never waits for the disk: the key is still `cold` if it would have to, or if the record is damaged.
Lookup look_up_cached(Store& store, SpaceId physical, const KeyRef& key);
/// A damaged record that may be the key's counts as the key's. The record stays where it is.
bool is_stored(Store& store, SpaceId physical, const KeyRef& key);
/// Copies the value without loading its record. Returns nothing if it is absent or unreadable.
std::optional<std::string> copy_of_value(Store& store, SpaceId space, const KeyRef& key,
                                         KeptBlocks* kept = nullptr);

}  // namespace torc
