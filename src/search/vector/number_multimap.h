// Maps dense numbers to sets of numbers. Nearly all sets have one member, which takes four bytes.
//
// Thread rule: as a standard container.
#pragma once

#include <cstdint>
#include <set>

#include "search/vector/chunked_rows.h"

namespace torc {

/// Values must be below 2^31 - 1.
class NumberMultimap {
  public:
    /// All keys are below this.
    uint32_t key_limit() const { return firsts_.size(); }
    uint64_t pairs() const { return pairs_; }
    size_t bytes() const { return firsts_.bytes() + others_.size() * kTreeNodeBytes; }

    bool has(uint32_t key) const { return key < firsts_.size() && firsts_[key] != kEmpty; }
    // These two need has(key).
    bool has_several(uint32_t key) const { return (firsts_[key] & kHasOthers) != 0; }
    uint32_t first(uint32_t key) const { return firsts_[key] & ~kHasOthers; }

    /// Stops at the first value for which `test` returns true.
    template <class Test>
    bool any_of(uint32_t key, Test test) const {
        if (!has(key)) return false;
        if (test(first(key))) return true;
        if (!has_several(key)) return false;
        for (auto at = others_.lower_bound(pair(key, 0)); at != others_.end() && *at >> 32 == key; ++at)
            if (test(static_cast<uint32_t>(*at))) return true;
        return false;
    }

    template <class Visit>
    void for_each(uint32_t key, Visit visit) const {
        any_of(key, [&](uint32_t value) {
            visit(value);
            return false;
        });
    }

    /// Does nothing if the pair is there.
    void insert(uint32_t key, uint32_t value);
    /// The pair must be there.
    void erase(uint32_t key, uint32_t value);

  private:
    static constexpr uint32_t kHasOthers = 1U << 31, kEmpty = kHasOthers - 1;
    static constexpr size_t kTreeNodeBytes = 48;

    static uint64_t pair(uint32_t key, uint32_t value) { return uint64_t{key} << 32 | value; }

    ChunkedRows<uint32_t> firsts_;
    std::set<uint64_t> others_;
    uint64_t pairs_ = 0;
};

}  // namespace torc
