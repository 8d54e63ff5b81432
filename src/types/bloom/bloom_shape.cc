#include "types/bloom/bloom_shape.h"

#include <algorithm>
#include <bit>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "types/bloom/bloom_sizing.h"

namespace torc {
namespace {

constexpr uint32_t kBloomUnrounded = 1, kBloomWideHashes = 4, kBloomNonScaling = 8, kAllBloomOptions = 15;
/// No error rate that a double can hold needs more.
constexpr double kMaxBitsPerItem = 1600;

bool is_valid_layer(const BloomLayer& layer) {
    const bool has_valid_numbers =
        layer.bytes != 0 && layer.capacity != 0 &&
        std::max({layer.bytes, layer.capacity, layer.items}) <= BloomShape::kMaxOfLayer;
    const bool has_valid_rate = layer.error_rate > 0 && layer.error_rate < 1 && layer.bits_per_item > 0 &&
                                layer.bits_per_item <= kMaxBitsPerItem;
    return has_valid_numbers && has_valid_rate && layer.hashes == bloom_hashes(layer.bits_per_item) &&
           layer.used_bits_log2 < 64 && layer.used_bits() <= layer.bytes * 8;
}

uint64_t sum_of_layers(const BloomShape& shape, uint64_t BloomLayer::* number) {
    uint64_t sum = 0;
    for (const BloomLayer& layer : shape.layers) sum += layer.*number;
    return sum;
}

}  // namespace

uint64_t BloomShape::items() const {
    return sum_of_layers(*this, &BloomLayer::items);
}

uint64_t BloomShape::capacity() const {
    return sum_of_layers(*this, &BloomLayer::capacity);
}

uint64_t BloomShape::bit_bytes() const {
    return sum_of_layers(*this, &BloomLayer::bytes);
}

uint32_t BloomShape::options() const {
    return kBloomUnrounded | kBloomWideHashes | (scales ? 0 : kBloomNonScaling);
}

bool BloomShape::set_options(uint64_t flags, uint64_t growth) {
    if (flags > kAllBloomOptions || (flags & kBloomWideHashes) == 0 || growth > UINT32_MAX) return false;
    expansion = static_cast<uint32_t>(growth);
    scales = (flags & kBloomNonScaling) == 0 && growth != 0;
    return true;
}

bool BloomShape::is_valid() const {
    return !layers.empty() && layers.size() <= kMaxLayers && std::ranges::all_of(layers, is_valid_layer);
}

std::string encode_bloom_header(const BloomShape& shape) {
    std::string header;
    header.reserve(shape.header_bytes() + sizeof(uint32_t));
    append_le(header, shape.items());
    append_le(header, static_cast<uint32_t>(shape.layers.size()));
    append_le(header, shape.options());
    append_le(header, shape.expansion);
    for (const BloomLayer& layer : shape.layers) {
        append_le(header, layer.bytes);
        append_le(header, layer.bytes * 8);
        append_le(header, layer.items);
        append_le(header, std::bit_cast<uint64_t>(layer.error_rate));
        append_le(header, std::bit_cast<uint64_t>(layer.bits_per_item));
        append_le(header, layer.hashes);
        append_le(header, layer.capacity);
        append_le(header, layer.used_bits_log2);
    }
    return header;
}

std::optional<BloomShape> decode_bloom_header(std::string_view header) {
    ByteReader from(header);
    BloomShape shape;
    const auto items = from.fixed<uint64_t>();
    const auto layers = from.fixed<uint32_t>();
    const auto options = from.fixed<uint32_t>();
    if (!shape.set_options(options, from.fixed<uint32_t>())) return std::nullopt;
    if (from.left() != layers * BloomShape::kLayerHeaderBytes) return std::nullopt;
    shape.layers.resize(layers);
    for (BloomLayer& layer : shape.layers) {
        layer.bytes = from.fixed<uint64_t>();
        if (from.fixed<uint64_t>() != layer.bytes * 8) return std::nullopt;
        layer.items = from.fixed<uint64_t>();
        layer.error_rate = std::bit_cast<double>(from.fixed<uint64_t>());
        layer.bits_per_item = std::bit_cast<double>(from.fixed<uint64_t>());
        layer.hashes = from.fixed<uint32_t>();
        layer.capacity = from.fixed<uint64_t>();
        layer.used_bits_log2 = from.fixed<uint8_t>();
    }
    if (!shape.is_valid() || shape.items() != items) return std::nullopt;
    return shape;
}

}  // namespace torc
