// The fields of a Bloom filter in Redis' module type "MBbloom--", for module_payload.cc.
//
//   [items][layers][options][expansion, from version 4 on]
//   for each layer: [capacity][error rate][hashes][bits per item][bits][log2 of the used bits][bytes][items]
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rdb/payload_codec.h"
#include "rdb/value_pieces.h"
#include "types/bloom/bloom_filter.h"
#include "types/common/page_set.h"

namespace torc {

/// Earlier versions have 32-bit hashes.
inline constexpr unsigned kOldestBloomVersion = 3, kNewestBloomVersion = 4;

/// A checked filter whose bits are still in the payload, where they may take a hundredth of their size.
struct PackedBloom {
    BloomShape shape;
    std::vector<PayloadReader> bits;  // at the string of each layer

    /// Returns nothing if the fields are malformed.
    static std::optional<PackedBloom> read(PayloadReader& in, unsigned version);
    /// Unpacks the bits part by part into a new filter of this shape.
    void fill(BloomFilter& filter) const;
};

/// True if the fields are those of a filter with 32-bit hashes, which began its life in RedisBloom 1.
bool has_narrow_bloom_hashes(PayloadReader in);
/// Replaces `bytes` by the whole value (types/bloom/bloom_filter.h). Returns false if the fields are
/// malformed.
bool read_bloom_fields(PayloadReader& in, unsigned version, std::string& bytes);
/// Filters that have raced are united. A malformed value gives no fields, so it can't be restored.
/// `pages` is null unless the record names them.
void append_bloom_fields(std::string& out, std::string_view record, bool compress, PageSet* pages = nullptr);
/// The cursor is the iterator of BF.SCANDUMP.
ValuePiece bloom_piece(const PieceSource& value, uint64_t cursor);

}  // namespace torc
