// The keys of one slot with the digests of their cells, as they were at one moment. Anti-entropy, handoff and
// state transfer all list keys this way.
//
// The constructor lists the keys in memory and notes where the others are. read() gets those from the log and
// the table, and leaves their values on disk. So the lock is held once, and never for I/O, and writes can't
// keep a listing from being completed.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/key_cursor.h"
#include "repl/merkle/key_range.h"

namespace torc {

class SlotListing {
  public:
    using Entry = LeafListing::Entry;
    /// Sees each undamaged key once, and says whether to list it. A value that is no cell has the digest 0.
    using Filter = std::function<bool(std::string_view key, uint64_t digest)>;

    /// An upper bound on the slot's keys. The shard must be locked, as for the next two.
    /// `among` is Among::all or Among::outside_table.
    static size_t count_keys(Store& store, SlotId slot, Among among = Among::all);
    /// True if read() won't need the disk. It walks the slot's index.
    static bool is_in_memory(Store& store, SlotId slot, Among among = Among::all);
    SlotListing(Store& store, SlotId slot, Filter filter = nullptr, Among among = Among::all);

    /// Call it once. It needs no lock, and blocks on the disk. After an error, only a new listing helps.
    /// Corruption is no error: see damage().
    [[nodiscard]] Result<void> read();

    /// After a successful read(): the keys from this position on, in the order of listed_before().
    std::span<const Entry> keys(uint64_t from_hash = 0, std::string_view from_key = {}) const;

    struct Damage {
        std::vector<std::string> keys;  // whose values are corrupt; keys() leaves them out
        bool has_lost_record = false;   // a record of the log shows no key
        bool has_lost_block = false;    // a part of the table is unreadable, with any number of keys
    };
    const Damage& damage() const { return damage_; }

  private:
    enum class State : uint8_t { noted, complete, failed };
    void add(const WalkedKey& key);

    KeyCursor cursor_;
    Filter filter_;
    State state_ = State::noted;
    std::vector<Entry> keys_;
    Damage damage_;
};

}  // namespace torc
