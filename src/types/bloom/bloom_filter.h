// A scalable Bloom filter, with the hashes and bit order of Redis, so that filters move between the two.
//
//   [kBloomLayout][the bits of each layer][header (bloom_shape.h)][length of the header 4]
//
// The header comes last, so that a new layer moves nothing else. Several such values, one behind the other,
// are a filter too, with the items of all its *parts*. That is how a cluster shows filters that have raced:
// it can be read without copying, and is united (bloom_union.h) before it is changed.
//
// On the command's thread. The exceptions of the pages pass through.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/bloom/bloom_bytes.h"
#include "types/bloom/bloom_shape.h"
#include "types/common/page_set.h"

namespace torc {

class BloomFilter {
  public:
    /// All that a filter uses of an item.
    struct Hashes {
        static Hashes of(std::string_view item);
        uint64_t bit(uint32_t index, const BloomLayer& layer) const {
            return (first + index * step) % layer.used_bits();
        }
        uint64_t first = 0, step = 0;
    };

    /// Returns nothing if the bytes are malformed.
    static std::optional<BloomFilter> open(BloomBytes bytes);
    /// A filter without layers. It needs add_layers() before any other use.
    BloomFilter(uint32_t expansion, bool scales);

    bool contains(std::string_view item) const;

    size_t parts() const { return parts_.size(); }
    const BloomShape& shape(size_t part = 0) const { return parts_[part].shape; }
    /// A range of the bytes of all layers of a part, which lies within BloomShape::bit_bytes().
    std::string bits(uint64_t first, uint64_t end, size_t part = 0) const;

    // ---- for a filter of one part

    enum class Added : uint8_t { added, present, full };
    /// `full`: the item is new and the last layer has reached its capacity. Nothing has changed.
    Added add(const Hashes& hashes);
    Added add(std::string_view item) { return add(Hashes::of(item)); }
    /// Their bits are all clear.
    void add_layers(std::span<const BloomLayer> layers);
    /// Replaces a range of what bits() reads.
    void write_bits(uint64_t first, std::string_view bytes);
    /// As write_bits(), for a range that is still clear. It leaves out the zeros at the end of each page,
    /// which then take no memory, and passes the pages (PageSet::pass()).
    void fill_bits(uint64_t first, std::string_view bytes);

    bool is_paged() const { return pages() != nullptr; }
    PageSet* pages() const { return bytes_.pages(); }
    /// Comes before add_layers() of so many bytes, as LargeString::reserve() does before a write.
    void reserve(std::string_view key, uint64_t bytes) { bytes_.reserve(key, shape().bit_bytes() + bytes); }
    void move_to_pages(PageSet& pages) { bytes_.move_to_pages(pages); }
    /// Writes the counts of items, and returns the bytes for the key's record.
    std::string_view finish();

  private:
    struct Part {
        uint64_t bits_at = 0;
        BloomShape shape;
    };

    explicit BloomFilter(BloomBytes bytes) : bytes_(std::move(bytes)) {}
    bool contains(const Hashes& hashes) const;
    /// Calls visit(offset, byte, mask) for each bit of the item, until it returns false. Returns false then.
    template <class Visit>
    bool visit_bits(const Hashes& hashes, const BloomLayer& layer, uint64_t layer_at, Visit visit) const;

    BloomBytes bytes_;
    std::vector<Part> parts_;
    bool has_unwritten_counts_ = false;
};

/// The whole value of a filter. `bits` are those of all its layers.
std::string encode_bloom_filter(const BloomShape& shape, std::string_view bits);

}  // namespace torc
