#include "types/bloom/bloom_union.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes/coding.h"

namespace torc {
namespace {

/// The number of bits that are set in either of two strings of the same length.
uint64_t count_united_bits(std::string_view a, std::string_view b) {
    uint64_t count = 0;
    size_t at = 0;
    for (; at + 8 <= a.size(); at += 8)
        count += static_cast<uint64_t>(
            std::popcount(load_le<uint64_t>(a.data() + at) | load_le<uint64_t>(b.data() + at)));
    for (; at < a.size(); ++at)
        count += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(a[at] | b[at])));
    return count;
}

struct FilledLayer {
    BloomLayer layer;
    std::string bits;
    uint64_t set_bits = 0;

    bool has_same_positions(const FilledLayer& other) const {
        return layer.bytes == other.layer.bytes && layer.hashes == other.layer.hashes &&
               layer.used_bits_log2 == other.layer.used_bits_log2;
    }
    double fill_with(uint64_t set) const {
        return static_cast<double>(std::min(set, layer.used_bits() - 1)) /
               static_cast<double>(layer.used_bits());
    }
    double error_rate_with(uint64_t set) const { return std::pow(fill_with(set), layer.hashes); }
    /// The items that it has, plus an estimate of those that would set the further bits.
    uint64_t items_with(uint64_t set) const {
        if (set == set_bits) return layer.items;
        const double more = (std::log1p(-fill_with(set_bits)) - std::log1p(-fill_with(set))) *
                            static_cast<double>(layer.used_bits()) / layer.hashes;
        return layer.items + static_cast<uint64_t>(std::max<int64_t>(std::llround(more), 1));
    }
};

class BloomUnion {
  public:
    explicit BloomUnion(bool always_combines) : always_combines_(always_combines) {}

    void add(FilledLayer next) {
        FilledLayer* closest = nullptr;
        uint64_t min_united = UINT64_MAX;
        for (FilledLayer& kept : layers_) {
            if (!kept.has_same_positions(next)) continue;
            const uint64_t united = count_united_bits(kept.bits, next.bits);
            if (united >= min_united || !is_worth_combining(kept, next, united)) continue;
            closest = &kept;
            min_united = united;
        }
        if (closest == nullptr) return layers_.push_back(std::move(next));
        const FilledLayer& fuller = closest->set_bits >= next.set_bits ? *closest : next;
        const uint64_t items =
            std::max({fuller.items_with(min_united), closest->layer.items, next.layer.items});
        closest->layer.items = std::min(items, BloomShape::kMaxOfLayer);
        closest->set_bits = min_united;
        for (size_t at = 0; at < next.bits.size(); ++at)
            closest->bits[at] = static_cast<char>(closest->bits[at] | next.bits[at]);
    }

    /// The layer with the lowest error rate comes last, so that later layers don't repeat a rate.
    std::string value(BloomShape& shape) {
        std::ranges::stable_sort(layers_, {}, [](const FilledLayer& filled) {
            return std::tuple(-filled.layer.error_rate, filled.layer.capacity);
        });
        std::string bits;
        shape.layers.clear();
        shape.layers.reserve(layers_.size());
        for (const FilledLayer& filled : layers_) {
            shape.layers.push_back(filled.layer);
            bits += filled.bits;
        }
        return encode_bloom_filter(shape, bits);
    }

  private:
    bool is_worth_combining(const FilledLayer& a, const FilledLayer& b, uint64_t united) const {
        const double side_by_side = a.error_rate_with(a.set_bits) + b.error_rate_with(b.set_bits);
        return always_combines_ || a.error_rate_with(united) <= std::max(a.layer.error_rate, side_by_side);
    }

    bool always_combines_;
    std::vector<FilledLayer> layers_;
};

std::string united_bloom_value(const BloomFilter& raced, bool always_combines) {
    BloomUnion all(always_combines);
    BloomShape united{{}, 0, false};
    for (size_t part = 0; part < raced.parts(); ++part) {
        const BloomShape& shape = raced.shape(part);
        united.scales |= shape.scales;
        united.expansion = std::max(united.expansion, shape.expansion);
        uint64_t at = 0;
        for (const BloomLayer& layer : shape.layers) {
            std::string bits = raced.bits(at, at + layer.bytes, part);
            const uint64_t set_bits = count_united_bits(bits, bits);
            all.add({layer, std::move(bits), set_bits});
            at += layer.bytes;
        }
    }
    return all.value(united);
}

}  // namespace

std::optional<BloomFilter> unite_bloom_parts(const BloomFilter& raced, uint64_t max_bytes) {
    std::string value = united_bloom_value(raced, false);
    if (value.size() > max_bytes) value = united_bloom_value(raced, true);
    return BloomFilter::open(BloomBytes(std::move(value)));
}

}  // namespace torc
