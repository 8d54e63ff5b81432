#include "types/bloom/bloom_sizing.h"

#include <algorithm>
#include <cmath>

namespace torc {
namespace {

// With exactly these digits Redis arrives at the same number of hashes, which it checks when it loads a
// layer.
constexpr double kBloomLn2 = 0.693147180559945, kBloomLn2Squared = 0.480453013918201;

/// Double hashing adds at most this, times the share of set bits, divided by the bits.
constexpr double kDoubleHashingFactor = 0.6;
constexpr double kUsedShareOfRate = 0.9;
constexpr double kMostBitsForDoubleHashing = 128 * 1024 * 8;
/// Three standard deviations of the share of set bits in a half-full layer, times the root of its bits.
constexpr double kFillMargin = 3 * 0.28;

constexpr double kLeastLayerErrorRate = 1e-300;
constexpr uint64_t kMostLayerCapacity = uint64_t{1} << 40;

/// `negligible_rate`: what double hashing may add beyond the error rate.
BloomLayer padded_bloom_layer(uint64_t capacity, double error_rate, double negligible_rate) {
    BloomLayer layer = textbook_bloom_layer(capacity, error_rate);
    const double set_bits = layer.hashes * static_cast<double>(capacity) / (1 - error_rate);
    const auto expected_rate = [&](double bits) {
        const double fill = 1 - std::exp(-set_bits / bits);
        const double of_double_hashing = kDoubleHashingFactor * fill / bits;
        const bool counts = of_double_hashing > negligible_rate && bits < kMostBitsForDoubleHashing;
        return std::pow(fill + kFillMargin / std::sqrt(bits), layer.hashes) +
               (counts ? of_double_hashing : 0);
    };
    auto bits = static_cast<double>(layer.bytes * 8);
    while (expected_rate(bits) > kUsedShareOfRate * error_rate) bits *= 1.005;
    // Double hashing does worst if the number of bits is a power of two.
    const uint64_t words = std::max<uint64_t>(static_cast<uint64_t>(std::ceil(bits / 64)) | 1, 3);
    layer.bytes = words * 8;
    return layer;
}

}  // namespace

uint32_t bloom_hashes(double bits_per_item) {
    return static_cast<uint32_t>(std::ceil(kBloomLn2 * bits_per_item));
}

BloomLayer textbook_bloom_layer(uint64_t capacity, double error_rate) {
    BloomLayer layer{.capacity = capacity, .error_rate = error_rate};
    layer.bits_per_item = -std::log(error_rate) / kBloomLn2Squared;
    layer.hashes = bloom_hashes(layer.bits_per_item);
    const auto bits = static_cast<uint64_t>(static_cast<double>(capacity) * layer.bits_per_item);
    layer.bytes = (std::max<uint64_t>(bits, 1) + 63) / 64 * 8;
    return layer;
}

BloomLayer first_bloom_layer(uint64_t capacity, double error_rate) {
    return padded_bloom_layer(capacity, error_rate, 0);
}

std::optional<BloomLayer> next_bloom_layer(const BloomShape& shape, uint64_t most_value_bytes) {
    constexpr uint64_t kLeastReducedCapacity = 1024;
    const BloomLayer& last = shape.layers.back();
    if (last.error_rate < kLeastLayerErrorRate || shape.layers.size() >= BloomShape::kMostLayers / 2)
        return std::nullopt;
    // Over all layers this adds up to less than the share of the filter's rate that is left unused.
    const double negligible_rate = shape.layers[0].error_rate * 0.05 / std::pow(shape.layers.size(), 2);
    const uint64_t other_bytes = shape.value_bytes() + BloomShape::kLayerHeaderBytes;
    uint64_t capacity = std::min(last.capacity, kMostLayerCapacity / shape.expansion) * shape.expansion;
    do {
        const BloomLayer layer = padded_bloom_layer(capacity, last.error_rate / 2, negligible_rate);
        if (other_bytes + layer.bytes <= most_value_bytes) return layer;
        capacity -= capacity / 8;
    } while (capacity >= kLeastReducedCapacity);
    return std::nullopt;
}

}  // namespace torc
