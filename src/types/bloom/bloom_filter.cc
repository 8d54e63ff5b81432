#include "types/bloom/bloom_filter.h"

#include <array>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/types.h"
#include "types/common/murmur.h"

namespace torc {
namespace {

constexpr uint64_t kBloomSeed = 0xc6a4a7935bd1e995ULL;

std::string bloom_trailer(const BloomShape& shape) {
    std::string trailer = encode_bloom_header(shape);
    append_le(trailer, static_cast<uint32_t>(trailer.size()));
    return trailer;
}

/// The shape of the part that ends at `end`.
std::optional<BloomShape> read_bloom_trailer(const BloomBytes& bytes, uint64_t end) {
    if (end < sizeof(uint32_t)) return std::nullopt;
    const uint64_t header_end = end - sizeof(uint32_t);
    const auto header_bytes = load_le<uint32_t>(bytes.copy(header_end, end).data());
    if (header_bytes > header_end) return std::nullopt;
    return decode_bloom_header(bytes.copy(header_end - header_bytes, header_end));
}

}  // namespace

BloomFilter::Hashes BloomFilter::Hashes::of(std::string_view item) {
    const uint64_t first = murmur64a(item, kBloomSeed);
    return {first, murmur64a(item, first)};
}

std::optional<BloomFilter> BloomFilter::open(BloomBytes bytes) {
    BloomFilter filter(std::move(bytes));
    uint64_t end = filter.bytes_.size();
    do {
        auto shape = read_bloom_trailer(filter.bytes_, end);
        if (!shape || shape->value_bytes() > end) return std::nullopt;
        end -= shape->value_bytes();
        filter.parts_.push_back({end + 1, *std::move(shape)});
    } while (end != 0);
    return filter;
}

BloomFilter::BloomFilter(uint32_t expansion, bool scales)
    : bytes_(std::string(1, kBloomLayout)), parts_{{1, {{}, expansion, scales}}} {}

template <class Visit>
bool BloomFilter::visit_bits(const Hashes& hashes, const BloomLayer& layer, uint64_t layer_at,
                             Visit visit) const {
    uint32_t index = 0;
    try {
        for (; index < layer.hashes; ++index) {
            const uint64_t bit = hashes.bit(index, layer), at = layer_at + bit / 8;
            if (!visit(at, bytes_.byte_at(at), static_cast<uint8_t>(1U << bit % 8))) return false;
        }
        return true;
    } catch (...) {
        // A page is only on disk. The others are fetched with it, instead of one in each run of the command.
        while (++index < layer.hashes) bytes_.fetch_too(layer_at + hashes.bit(index, layer) / 8);
        throw;
    }
}

bool BloomFilter::contains(std::string_view item) const {
    return contains(Hashes::of(item));
}

bool BloomFilter::contains(const Hashes& hashes) const {
    const auto is_set = [](uint64_t, uint8_t byte, uint8_t mask) { return (byte & mask) != 0; };
    for (const Part& part : parts_) {
        // The last layers hold most of the items.
        uint64_t layer_at = part.bits_at + part.shape.bit_bytes();
        for (size_t i = part.shape.layers.size(); i-- != 0;) {
            layer_at -= part.shape.layers[i].bytes;
            if (visit_bits(hashes, part.shape.layers[i], layer_at, is_set)) return true;
        }
    }
    return false;
}

std::string BloomFilter::bits(uint64_t first, uint64_t end, size_t part) const {
    return bytes_.copy(parts_[part].bits_at + first, parts_[part].bits_at + end);
}

BloomFilter::Added BloomFilter::add(const Hashes& hashes) {
    TORC_CHECK(parts_.size() == 1);
    if (contains(hashes)) return Added::present;
    BloomLayer& layer = parts_[0].shape.layers.back();
    if (layer.items >= layer.capacity) return Added::full;
    const uint64_t layer_at = 1 + shape().bit_bytes() - layer.bytes;
    visit_bits(hashes, layer, layer_at, [this](uint64_t at, uint8_t byte, uint8_t mask) {
        const auto with_bit = static_cast<char>(byte | mask);
        if ((byte & mask) == 0) bytes_.write(at, {&with_bit, 1});
        return true;
    });
    ++layer.items;
    has_unwritten_counts_ = true;
    return Added::added;
}

void BloomFilter::add_layers(std::span<const BloomLayer> layers) {
    TORC_CHECK(parts_.size() == 1);
    BloomShape& grown = parts_[0].shape;
    const uint64_t old_trailer_at = 1 + grown.bit_bytes();
    bytes_.write(old_trailer_at, std::string(bytes_.size() - old_trailer_at, '\0'));
    grown.layers.insert(grown.layers.end(), layers.begin(), layers.end());
    bytes_.write(1 + grown.bit_bytes(), bloom_trailer(grown));
    has_unwritten_counts_ = false;
}

void BloomFilter::write_bits(uint64_t first, std::string_view bytes) {
    TORC_CHECK(parts_.size() == 1 && first + bytes.size() <= shape().bit_bytes());
    bytes_.write(1 + first, bytes);
}

void BloomFilter::fill_bits(uint64_t first, std::string_view bytes) {
    while (!bytes.empty()) {
        const std::string_view part =
            bytes.substr(0, LargeString::kPageBytes - (1 + first) % LargeString::kPageBytes);
        const bool is_clear = part[0] == '\0' && part.starts_with(part.substr(1));  // faster than a search
        if (!is_clear) write_bits(first, part.substr(0, part.find_last_not_of('\0') + 1));
        if (is_paged()) pages()->pass();
        first += part.size();
        bytes.remove_prefix(part.size());
    }
}

std::string_view BloomFilter::finish() {
    if (std::exchange(has_unwritten_counts_, false)) {
        const auto write_count = [this](uint64_t at, uint64_t count) {
            std::array<char, sizeof count> bytes{};
            store_le(bytes.data(), count);
            bytes_.write(at, {bytes.data(), bytes.size()});
        };
        const uint64_t header_at = 1 + shape().bit_bytes();
        const uint64_t last_layer_at = header_at + shape().header_bytes() - BloomShape::kLayerHeaderBytes;
        write_count(header_at, shape().items());
        write_count(last_layer_at + BloomShape::kItemsInLayerHeaderAt, shape().layers.back().items);
    }
    return bytes_.record();
}

std::string encode_bloom_filter(const BloomShape& shape, std::string_view bits) {
    std::string value;
    value.reserve(shape.value_bytes());
    value += kBloomLayout;
    value += bits;
    value += bloom_trailer(shape);
    return value;
}

}  // namespace torc
