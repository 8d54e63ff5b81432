// Reads a value's pages without bringing them into RAM: repair looks at each once.
//
// Thread rule: under the lock of their shard. Waits for the disk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "engine/store.h"
#include "types/common/read_only_pages.h"

namespace torc {

struct PageCopy {
    enum class State : uint8_t { found, absent, damaged };
    State state = State::absent;
    std::string bytes = {};
    bool is_io_error = false;  // with `damaged`: the read failed, and the page may be intact
};
using PageCopies = std::unordered_map<PageNumber, PageCopy>;

/// For one hold of the lock: it keeps what read() has returned.
class StoredPages final : public ReadOnlyPages {
  public:
    /// The pages in `earlier`, which may be null, override those of the store. `db` is the key's physical
    /// database.
    StoredPages(Store& store, SlotId slot, uint64_t collection, const PageCopies* earlier = nullptr,
                DbId db = 0)
        : store_(store), slot_(slot), collection_(collection), earlier_(earlier), db_(db) {}

    std::string_view read(PageNumber page) override;
    PageCopy copy(PageNumber page) const;
    bool has_met_io_error() const { return has_met_io_error_; }

  private:
    Store& store_;
    SlotId slot_;
    uint64_t collection_;
    const PageCopies* earlier_;
    DbId db_;
    PageCopies copies_;
    bool has_met_io_error_ = false;  // in read()
};

/// True if all pages of the collection can be read and match its head.
bool has_sound_pages(Store& store, SlotId slot, std::string_view head);
/// True only if the damage is certain, so that the key may be dropped. A read that fails proves nothing.
bool has_damaged_pages(Store& store, SlotId slot, std::string_view head);

}  // namespace torc
