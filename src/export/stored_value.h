// A key's value as DUMP gives it, made from its record and pages without running a command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "types/common/page_share.h"
#include "types/common/read_only_pages.h"

namespace torc {

class CellView;

/// A key's record and its place in the store.
struct StoredKey {
    DbId db = 0;      // physical
    SlotId slot = 0;  // of its pages, if it has any
    ValueType type{};
    std::string_view value;
    int64_t expire_at_ms = kNoExpiry;
};

/// The value that a cell shows to clients, in the form that dump_stored() takes.
class ShownValue {
  public:
    /// `cell` must exist. `all_pages` is null unless it is a head. The cell's bytes and the pages outlive
    /// this.
    ShownValue(const CellView& cell, PageSet* all_pages);
    ShownValue(const ShownValue&) = delete;
    ShownValue& operator=(const ShownValue&) = delete;

    const StoredKey& key() const { return key_; }
    PageSet* pages() { return pages_ ? &*pages_ : nullptr; }

  private:
    std::string scratch_;
    StoredKey key_;
    std::optional<PageShare> pages_;
};

struct DumpedKey {
    std::string payload;
    int64_t expire_at_ms = kNoExpiry;
};

/// `pages` is null if the record names none. Returns nothing when a page can't be read any more, or the
/// type is unknown. Fields that have expired by `now_ms` are left out.
std::optional<DumpedKey> dump_stored(const StoredKey& key, PageSet* pages, int64_t now_ms, bool compress);

}  // namespace torc
