// The sparse index and the filter of one part of a table: all that a cold key costs in memory.
//
// The index has one *fence* of 8 bytes per block: the prefix of its first position, and its offset. The
// filter is a blocked Bloom filter (Putze, Sanders and Singler 2007) with 10 bits per entry, which tests one
// cache line. Immutable, so any thread may read it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/table/table_format.h"

namespace torc {

class TableIndex {
  public:
    /// Equal names in different spaces get different filter keys.
    static uint64_t filter_key(SpaceId space, uint64_t hash);
    static uint64_t fence(uint64_t position, uint64_t offset) { return table_prefix(position) | offset; }

    /// Without filter keys, the filter lets everything pass.
    static std::string encode(std::span<const uint64_t> fences, std::span<const uint64_t> filter_keys);
    /// Null if the bytes don't fit the part.
    static std::unique_ptr<TableIndex> decode(std::string_view bytes, const TablePart& part);

    /// `block` counts from the part's first.
    uint64_t prefix(size_t block) const { return table_prefix(word(filter_words_ + block)); }
    uint64_t offset(size_t block) const { return word(filter_words_ + block) & (kLargestTableBytes - 1); }
    bool may_contain(uint64_t filter_key) const;
    /// A copy of the filter, and the test of a key against such a copy.
    std::string filter_bits() const;
    static bool passes(std::string_view filter_bits, uint64_t filter_key);
    int64_t memory_bytes() const;

  private:
    uint64_t word(size_t i) const { return i < head_.size() ? head_[i] : tail_[i - head_.size()]; }

    // The filter, then the fences. The head fills a size class of the allocator exactly; one allocation would
    // waste a tenth.
    std::vector<uint64_t> head_, tail_;
    size_t filter_words_ = 0;
};

}  // namespace torc
