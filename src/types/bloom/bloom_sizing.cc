#include "types/bloom/bloom_sizing.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace torc {
namespace {

// With exactly these digits Redis arrives at the same number of hashes, which it checks when it loads a
// layer.
constexpr double kBloomLn2 = 0.693147180559945, kBloomLn2Squared = 0.480453013918201;

/// Double hashing adds this factor, times the share of set bits, divided by the bits. As measured, the factor
/// is higher by kFewBits / bits.
constexpr double kDoubleHashingFactor = 0.6, kFewBits = 256;
/// The measured factors for the sizes that Redis chooses, which avoid no unfavourable number of bits.
constexpr double kAnySizeFactor = 1.7, kPowerOfTwoFactor = 2.8;
constexpr double kUsedShareOfRate = 0.9;
/// The first layer of a scaling filter may exceed its nominal rate by this factor.
constexpr double kMaxRateRatio = 1.5;
constexpr double kMaxBitsForDoubleHashing = 128 * 1024 * 8;
/// Three standard deviations of the share of set bits in a half-full layer, times the root of its bits.
constexpr double kFillMargin = 3 * 0.28;

constexpr double kMinLayerErrorRate = 1e-300;
constexpr uint64_t kMaxLayerCapacity = uint64_t{1} << 40;

/// The expected share of set bits, once the layer is full, if it had so many bits.
double full_bloom_fill(const BloomLayer& layer, double bits) {
    return 1 -
           std::exp(-(layer.hashes * static_cast<double>(layer.capacity)) / (1 - layer.error_rate) / bits);
}

/// The rate with ideal hashes, for a layer that has turned out fuller than most.
double ideal_bloom_rate(const BloomLayer& layer, double bits) {
    return std::pow(full_bloom_fill(layer, bits) + kFillMargin / std::sqrt(bits), layer.hashes);
}

/// The rate that a full layer of the textbook size may reach, over its nominal one.
double textbook_rate_ratio(const BloomLayer& layer) {
    const auto bits = static_cast<double>(layer.used_bits());
    const double factor = std::has_single_bit(layer.used_bits()) ? kPowerOfTwoFactor : kAnySizeFactor;
    return (ideal_bloom_rate(layer, bits) + factor * full_bloom_fill(layer, bits) / bits) / layer.error_rate;
}

/// The share of their nominal rates that the layers behind `first` may use. Those rates add up to that of
/// `first`, and the filter's rate is twice that.
double share_of_later_layers(const BloomLayer& first) {
    const bool is_padded = first.bytes > textbook_bloom_layer(first.capacity, first.error_rate).bytes;
    if (is_padded) return kUsedShareOfRate;
    const double left = 2 - std::min(textbook_rate_ratio(first), kMaxRateRatio);
    return kUsedShareOfRate * std::min(left, 1.0);
}

/// The layer may use `share` of its error rate. Double hashing may add `negligible_rate` beyond that.
BloomLayer padded_bloom_layer(uint64_t capacity, double error_rate, double share, double negligible_rate) {
    BloomLayer layer = textbook_bloom_layer(capacity, error_rate);
    const auto expected_rate = [&](double bits) {
        const double of_double_hashing =
            (kDoubleHashingFactor + kFewBits / bits) * full_bloom_fill(layer, bits) / bits;
        const bool counts = of_double_hashing > negligible_rate && bits < kMaxBitsForDoubleHashing;
        return ideal_bloom_rate(layer, bits) + (counts ? of_double_hashing : 0);
    };
    auto bits = static_cast<double>(layer.bytes * 8);
    while (expected_rate(bits) > share * error_rate) bits *= 1.005;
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
    return padded_bloom_layer(capacity, error_rate, kUsedShareOfRate, 0);
}

BloomLayer first_scaling_bloom_layer(uint64_t capacity, double error_rate) {
    const BloomLayer layer = textbook_bloom_layer(capacity, error_rate);
    return textbook_rate_ratio(layer) <= kMaxRateRatio ? layer : first_bloom_layer(capacity, error_rate);
}

std::optional<BloomLayer> next_bloom_layer(const BloomShape& shape, uint64_t max_value_bytes) {
    constexpr uint64_t kMinReducedCapacity = 1024;
    const BloomLayer& last = shape.layers.back();
    if (last.error_rate < kMinLayerErrorRate || shape.layers.size() >= BloomShape::kMaxLayers / 2)
        return std::nullopt;
    const double share = share_of_later_layers(shape.layers[0]);
    // Over all layers this adds up to less than the share of the filter's rate that is left unused.
    const double negligible_rate = shape.layers[0].error_rate * share / 18 / std::pow(shape.layers.size(), 2);
    const uint64_t other_bytes = shape.value_bytes() + BloomShape::kLayerHeaderBytes;
    uint64_t capacity = std::min(last.capacity, kMaxLayerCapacity / shape.expansion) * shape.expansion;
    do {
        const BloomLayer layer = padded_bloom_layer(capacity, last.error_rate / 2, share, negligible_rate);
        if (other_bytes + layer.bytes <= max_value_bytes) return layer;
        capacity -= capacity / 8;
    } while (capacity >= kMinReducedCapacity);
    return std::nullopt;
}

}  // namespace torc
