// A temporary hash index over a large record, for a command that looks up many elements. It is built after
// enough lookups, and dropped with the command.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace torc {

class ElementIndex {
  public:
    /// Counts a lookup, and returns true once an index is cheaper than linear searches.
    bool worth_it(size_t value_bytes) {
        constexpr size_t kLarge = 4096;
        constexpr size_t kLookups = 8;
        return value_bytes > kLarge && ++lookups_ > kLookups;
    }
    bool ready() const { return !slots_.empty(); }
    void clear() {
        slots_ = {};
        used_ = lookups_ = 0;
    }
    void reserve(size_t elements) {
        slots_.assign(std::bit_ceil(elements * 2 + 16), Slot{});
        used_ = 0;
    }

    void insert(uint64_t hash, size_t offset) {
        if (used_ * 2 >= slots_.size()) grow();
        place(hash, offset);
    }
    /// Returns the offset for which `matches(offset)` holds, or 0.
    template <class Matches>
    size_t find(uint64_t hash, const Matches& matches) const {
        const size_t mask = slots_.size() - 1;
        for (size_t at = hash & mask; slots_[at].offset != 0; at = (at + 1) & mask)
            if (slots_[at].hash == hash && matches(slots_[at].offset)) return slots_[at].offset;
        return 0;
    }

  private:
    struct Slot {
        uint64_t hash = 0;
        size_t offset = 0;  // never 0: a value begins with its header
    };

    void place(uint64_t hash, size_t offset) {
        const size_t mask = slots_.size() - 1;
        size_t at = hash & mask;
        while (slots_[at].offset != 0) at = (at + 1) & mask;
        slots_[at] = {hash, offset};
        ++used_;
    }
    void grow() {
        const std::vector<Slot> old = std::move(slots_);
        slots_.assign(old.size() * 2, Slot{});
        used_ = 0;
        for (const Slot& slot : old)
            if (slot.offset != 0) place(slot.hash, slot.offset);
    }

    std::vector<Slot> slots_;
    size_t used_ = 0;
    size_t lookups_ = 0;
};

}  // namespace torc
