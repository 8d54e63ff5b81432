#include "rdb/bloom_payload.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "rdb/module_data.h"
#include "rdb/paged_payload.h"
#include "resp/command_text.h"
#include "types/bloom/bloom_union.h"

namespace torc {
namespace {

/// Adds the place of the layer's bits to `bits`.
std::optional<BloomLayer> read_bloom_layer(PayloadReader& in, std::vector<PayloadReader>& bits) {
    const auto capacity = read_module_unsigned(in);
    const auto error_rate = read_module_double(in);
    const auto hashes = read_module_unsigned(in);
    const auto bits_per_item = read_module_double(in);
    const auto bit_count = read_module_unsigned(in);
    const auto used_bits_log2 = read_module_unsigned(in);
    if (!read_module_string_mark(in)) return std::nullopt;
    bits.push_back(in);
    const auto bytes = in.string_in_parts({});
    const auto items = read_module_unsigned(in);
    if (!capacity || !error_rate || !hashes || !bits_per_item || !bit_count || !used_bits_log2 || !bytes ||
        !items)
        return std::nullopt;
    // With a power of two, the count of bits decides nothing.
    if (*hashes > UINT32_MAX || *used_bits_log2 > UINT8_MAX ||
        (*used_bits_log2 == 0 && *bit_count != *bytes * 8))
        return std::nullopt;
    return BloomLayer{.bytes = *bytes,
                      .capacity = *capacity,
                      .items = *items,
                      .error_rate = *error_rate,
                      .bits_per_item = *bits_per_item,
                      .hashes = static_cast<uint32_t>(*hashes),
                      .used_bits_log2 = static_cast<uint8_t>(*used_bits_log2)};
}

}  // namespace

bool has_narrow_bloom_hashes(PayloadReader in) {
    if (!read_module_unsigned(in) || !read_module_unsigned(in)) return false;
    const auto options = read_module_unsigned(in);
    return options && !BloomShape().set_options(*options, 1);
}

std::optional<PackedBloom> PackedBloom::read(PayloadReader& in, unsigned version) {
    PackedBloom packed;
    BloomShape& shape = packed.shape;
    const auto items = read_module_unsigned(in);
    const auto layers = read_module_unsigned(in);
    const auto options = read_module_unsigned(in);
    const auto expansion = version >= 4 ? read_module_unsigned(in) : std::optional<uint64_t>(shape.expansion);
    if (!items || !layers || !options || !expansion || !shape.set_options(*options, *expansion))
        return std::nullopt;
    while (shape.layers.size() < *layers) {
        const auto layer = read_bloom_layer(in, packed.bits);
        if (!layer) return std::nullopt;
        shape.layers.push_back(*layer);
    }
    if (!shape.is_valid() || shape.items() != *items) return std::nullopt;
    return packed;
}

void PackedBloom::fill(BloomFilter& filter) const {
    uint64_t at = 0;
    for (PayloadReader layer : bits)
        layer.string_in_parts([&](std::string_view part) {
            filter.fill_bits(at, part);
            at += part.size();
        });
}

bool read_bloom_fields(PayloadReader& in, unsigned version, std::string& bytes) {
    const auto packed = PackedBloom::read(in, version);
    if (!packed) return false;
    BloomFilter filter(packed->shape.expansion, packed->shape.scales);
    filter.add_layers(packed->shape.layers);
    packed->fill(filter);
    bytes = filter.finish();
    return true;
}

void append_bloom_fields(std::string& out, std::string_view record, bool compress, PageSet* pages) {
    constexpr uint64_t kBitsAt = 1;  // behind the layout byte
    auto filter = BloomFilter::open(BloomBytes(record, pages));
    if (filter && filter->parts() > 1) filter = unite_bloom_parts(*filter);
    if (!filter) return;
    const BloomShape& shape = filter->shape();
    append_module_unsigned(out, shape.items());
    append_module_unsigned(out, shape.layers.size());
    append_module_unsigned(out, shape.options());
    append_module_unsigned(out, shape.expansion);
    uint64_t at = 0;
    for (const BloomLayer& layer : shape.layers) {
        append_module_unsigned(out, layer.capacity);
        append_module_double(out, layer.error_rate);
        append_module_unsigned(out, layer.hashes);
        append_module_double(out, layer.bits_per_item);
        append_module_unsigned(out, layer.bytes * 8);
        append_module_unsigned(out, layer.used_bits_log2);
        begin_module_string(out);
        if (filter->is_paged())
            append_paged_string(out, LargeString(*pages, record), kBitsAt + at, kBitsAt + at + layer.bytes,
                                compress);
        else
            append_string(out, filter->bits(at, at + layer.bytes), compress);
        append_module_unsigned(out, layer.items);
        at += layer.bytes;
    }
}

ValuePiece bloom_piece(const PieceSource& value, uint64_t cursor) {
    auto filter = BloomFilter::open(BloomBytes(value.record, value.pages));
    if (filter && filter->parts() > 1) filter = unite_bloom_parts(*filter);
    if (!filter) return {};
    const auto chunk = [](uint64_t iterator, std::string_view bytes) {
        ValuePiece piece{{}, iterator};
        append_command(piece.bytes, {"BF.LOADCHUNK", std::to_string(iterator), bytes});
        return piece;
    };
    if (cursor == 0) return chunk(1, encode_bloom_header(filter->shape()));
    const uint64_t offset = cursor - 1;
    uint64_t layer_end = 0;
    for (const BloomLayer& layer : filter->shape().layers) {
        layer_end += layer.bytes;
        if (offset >= layer_end) continue;
        const uint64_t end = std::min(layer_end, offset + kValuePieceBytes);
        return chunk(end + 1, filter->bits(offset, end));
    }
    return {};
}

}  // namespace torc
