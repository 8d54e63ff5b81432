// Pages: the parts of a value that is larger than one record should be. A page is a record as any other, in
// an index of its own beside that of the database's keys (SpaceId: kPagesOf). So the log, recovery,
// compaction and eviction need no special case, and walks and counts of keys never see a page.
//
//   page's name   [collection 8][number 4]    in the slot of the key whose value it belongs to
//   key's record  [layout 1, bit 0 set][collection 8][bound 4]...     page numbers are below the bound
//   a cell        ...[collection 8][bound 4]                          on a cluster (repl/paged/paged_cell.h)
//
// When a key's record goes or is replaced by one that doesn't name the collection any more, the same frame of
// the log condemns the collection: a record under the number kCondemned that bears the bound. Its pages are
// freed in the background, and the record that condemned them last (Store::free_pages_step).
//
// RENAME leaves the pages in their slot, their *home*. A record under the number kHome, in the key's new
// slot, then says where the home is. A command on such a key holds the locks of both slots. MOVE leaves the
// pages in their database in the same way.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "base/types.h"
#include "engine/format/space.h"

namespace torc {

using PageNumber = uint32_t;

class PageName {
  public:
    static constexpr PageNumber kCondemned = UINT32_MAX;
    static constexpr PageNumber kHome = UINT32_MAX - 1;
    static constexpr size_t kBytes = 12;

    PageName(uint64_t collection, PageNumber number) {
        store_le(bytes_.data(), collection);
        store_le(bytes_.data() + 8, number);
    }
    std::string_view bytes() const { return {bytes_.data(), bytes_.size()}; }
    /// Views this name.
    KeyRef ref(SlotId slot, uint64_t hash_seed) const { return {bytes(), hash64(bytes(), hash_seed), slot}; }

  private:
    std::array<char, kBytes> bytes_;
};

/// The database and slot of a key or of its pages.
struct PagePlace {
    DbId db = 0;  // physical
    SlotId slot = 0;

    bool operator==(const PagePlace&) const = default;
};

/// No value has this number. Its records are the positions of consensus groups (keyspace/entries).
inline constexpr uint64_t kPositionCollection = UINT64_MAX;

/// Types of the records in a space of pages; page_owner() finds nothing in them.
inline constexpr ValueType kPageType = ValueType::string;
inline constexpr ValueType kCondemnedType = ValueType::cell;
inline constexpr ValueType kHomeType = ValueType::list;

/// The reference from a key's record to its pages.
struct PageOwner {
    uint64_t collection = 0;
    PageNumber bound = 0;

    static constexpr size_t kBytes = 13;
    static constexpr uint8_t kPaged = 1;  // of the layout byte
};

inline constexpr bool may_own_pages(ValueType type) {
    return type != ValueType::string;
}

/// The first byte of a paged cell has the flag for pages (repl/versions/cell_codec.h).
inline bool is_paged_cell(std::string_view cell) {
    return cell.size() >= PageOwner::kBytes && (static_cast<uint8_t>(cell[0]) & 0xf2) == 0x32;
}

inline std::optional<PageOwner> page_owner(ValueType type, std::string_view value) {
    if (!may_own_pages(type) || value.size() < PageOwner::kBytes) return std::nullopt;
    const bool is_cell = type == ValueType::cell;
    if (is_cell ? !is_paged_cell(value) : (static_cast<uint8_t>(value[0]) & PageOwner::kPaged) == 0)
        return std::nullopt;
    const char* const at = value.data() + 1 + (is_cell ? value.size() - PageOwner::kBytes : 0);
    return PageOwner{load_le<uint64_t>(at), load_le<PageNumber>(at + 8)};
}

/// In the record of a value that owns pages.
inline void name_pages(std::string& record, uint64_t collection) {
    store_le(record.data() + 1, collection);
}

}  // namespace torc
