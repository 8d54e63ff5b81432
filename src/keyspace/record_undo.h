// Copies of the records that a script on a single server may have changed, so that it can be taken back and
// run again. Pages need no copies, because their changes stay in the PageOverlay until the script ends. A
// cluster stores them earlier, and uses cells/cell_undo.h instead.
//
// Thread rule: the worker's thread, under the locks of the command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/store.h"

namespace torc {

class RecordUndo {
  public:
    static constexpr size_t kMaxKeys = 512;
    static constexpr size_t kMaxBytes = size_t{256} * 1024;  // of keys and values

    explicit RecordUndo(Store& store) : store_(store) {}

    /// Must be called before a command uses the key. Returns false if its changes couldn't be undone: beyond
    /// the limits, for a key that isn't in memory, and for one whose pages are in another slot or database.
    bool note(DbId physical, const KeyRef& key, bool is_written, int64_t now_ms);
    /// Keeps the changes. This or roll_back() must be called before the command's locks are released.
    void clear();
    /// Restores the noted keys, by further changes in the batch. The PageOverlay must have been dropped.
    void roll_back(WriteBatch& batch);

  private:
    struct Copy {
        ValueType type;
        size_t value_bytes;
        int64_t expire_at_ms;
        uint32_t access;
        bool is_edited;
        std::optional<PageOwner> pages;
    };
    struct Earlier {
        DbId db;
        SlotId slot;
        uint64_t hash;
        size_t offset, key_bytes;                 // in bytes_, where the value follows the key
        std::optional<Copy> copy = std::nullopt;  // nothing: the key was absent
    };

    KeyRef key_of(const Earlier& earlier) const;
    void restore(WriteBatch& batch, const Earlier& earlier);

    Store& store_;
    std::vector<Earlier> earlier_;
    std::string bytes_;
};

}  // namespace torc
