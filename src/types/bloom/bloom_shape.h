// The shape of a scalable Bloom filter (Almeida et al. 2007): its layers, without their bits. Items go into
// the last layer. When that is full a larger one with half its error rate follows, so the rates of all layers
// add up to less than twice that of the first.
//
// The header that encodes a shape is the first chunk of BF.SCANDUMP, in the format of Redis
// (docs/internals/value-formats.md, "Bloom filters"). Pure functions; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct BloomLayer {
    uint64_t bytes = 0;
    uint64_t capacity = 0;
    uint64_t items = 0;
    double error_rate = 0;
    double bits_per_item = 0;  // only kept for Redis, which checks `hashes` against it
    uint32_t hashes = 0;
    uint8_t used_bits_log2 = 0;  // 0: all bits are used. Old releases of Redis used a power of two

    uint64_t used_bits() const { return used_bits_log2 == 0 ? bytes * 8 : uint64_t{1} << used_bits_log2; }
};

struct BloomShape {
    static constexpr size_t kFixedHeaderBytes = 20, kLayerHeaderBytes = 53;
    static constexpr size_t kItemsInLayerHeaderAt = 16;  // the header itself begins with the sum of all
    static constexpr size_t kMaxLayers = 1 << 14;
    /// The most bytes, items and capacity of a layer. Their sums stay below 2^63.
    static constexpr uint64_t kMaxOfLayer = uint64_t{1} << 48;

    std::vector<BloomLayer> layers;
    uint32_t expansion = 2;  // a new layer's capacity over that of the last
    bool scales = true;

    uint64_t items() const;
    uint64_t capacity() const;
    uint64_t bit_bytes() const;
    size_t header_bytes() const { return kFixedHeaderBytes + layers.size() * kLayerHeaderBytes; }
    /// The size of the whole value (bloom_filter.h).
    uint64_t value_bytes() const { return 1 + bit_bytes() + header_bytes() + sizeof(uint32_t); }

    /// The word of flags that Redis keeps with a filter.
    uint32_t options() const;
    /// Sets `scales` and `expansion`. Returns false for unknown flags, and for 32-bit hashes.
    bool set_options(uint64_t flags, uint64_t growth);
    /// True if there are layers, and all their numbers are in range and agree with each other.
    bool is_valid() const;
};

std::string encode_bloom_header(const BloomShape& shape);
/// Returns nothing if the header is malformed or the shape isn't valid.
std::optional<BloomShape> decode_bloom_header(std::string_view header);

}  // namespace torc
