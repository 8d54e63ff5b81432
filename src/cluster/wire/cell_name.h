// The name under which a cluster stores, replicates and repairs a key. It stands for the key and its
// database, so the code below the commands needs no notion of databases (docs/internals/databases.md).
//
// A key of database 0 is its own name. Any other key gets a header:
//
//   16 bytes   a fixed random marker
//    4 bytes   a hash tag, "{xx}", which gives the name its slot
//    1 byte    the database
//
// A key of database 0 that begins with the marker gets the header too, so no two keys share a name.
// A key that is co-located outside its own slot (colocation.h) always has the header.
// Thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/types.h"
#include "cluster/wire/slots.h"

namespace torc {

inline constexpr std::string_view kCellNameMarker =
    "\xf9\x1c\xb6\x83\xe4\x57\x9a\xd2\x0e\xc8\x95\x3b\xaf\x61\xed\x8c";
inline constexpr size_t kCellNameHeaderBytes = kCellNameMarker.size() + 5;

inline bool has_cell_name_header(std::string_view name) {
    return name.size() >= kCellNameHeaderBytes && __builtin_expect(name[0] == kCellNameMarker[0], 0) &&
           name.starts_with(kCellNameMarker);
}

/// A lock table (transaction/lock_table.h) has a letter between the marker and the tag, so no key has its
/// name.
inline bool is_lock_table(std::string_view name) {
    return has_cell_name_header(name) && name[kCellNameMarker.size()] != '{';
}
inline bool is_linearizable_lock_table(std::string_view name) {
    return has_cell_name_header(name) && name[kCellNameMarker.size()] == 'L';
}
/// A shard has one table for its linearizable keys, and one in each datacenter for the others.
std::string lock_table_name(ShardId shard, bool is_linearizable, std::string_view datacenter);

inline bool is_own_cell_name(DbId db, std::string_view key) {
    return db == 0 && !has_cell_name_header(key);
}

/// A key as clients see it.
struct DatabaseKey {
    DbId db = 0;
    std::string_view key;
};

/// The result points into `name`.
inline DatabaseKey split_cell_name(std::string_view name) {
    if (!has_cell_name_header(name) || is_lock_table(name)) return {0, name};
    return {static_cast<DbId>(name[kCellNameHeaderBytes - 1]), name.substr(kCellNameHeaderBytes)};
}

/// The name of a key. It points into `key` where the key is its own name, and then costs no copy.
class CellName {
  public:
    CellName(DbId db, std::string_view key) : name_(key) {
        if (__builtin_expect(!is_own_cell_name(db, key), 0)) add_header(db, key_slot(key));
    }
    /// The name that stores the key in that slot.
    CellName(DbId db, std::string_view key, SlotId slot) : name_(key) {
        if (!is_own_cell_name(db, key) || slot != key_slot(key)) add_header(db, slot);
    }
    CellName(const CellName&) = delete;
    CellName& operator=(const CellName&) = delete;

    std::string_view view() const { return name_; }

  private:
    void add_header(DbId db, SlotId slot);

    std::string_view name_;
    std::string with_header_;
};

}  // namespace torc
