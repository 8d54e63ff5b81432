// Bloom filters come from peers, from BF.LOADCHUNK and from RESTORE. The first byte chooses what the others
// are: a stored value, a header, the fields of a payload, or damage to a cell. A filter that is accepted must
// keep its items when it is united, grows, and is dumped and restored.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "rdb/bloom_payload.h"
#include "repl/cell/cell.h"
#include "types/bloom/bloom_filter.h"
#include "types/bloom/bloom_sizing.h"
#include "types/bloom/bloom_union.h"

namespace {

using namespace torc;

constexpr uint64_t kMostBytes = 1 << 16;

void expect_restorable(std::string_view value) {
    std::string fields, restored;
    append_bloom_fields(fields, value, false);
    PayloadReader in(fields);
    TORC_CHECK(read_bloom_fields(in, kNewestBloomVersion, restored));
    const auto filter = BloomFilter::open(BloomBytes(restored, nullptr));
    TORC_CHECK(filter && filter->contains("new"));
}

void try_value(std::string_view value) {
    const auto stored = BloomFilter::open(BloomBytes(value, nullptr));
    auto filter = stored ? unite_bloom_parts(*stored) : std::nullopt;
    if (!stored || !filter) return;
    TORC_CHECK(!stored->contains("old") || filter->contains("old"));
    if (filter->add("new") == BloomFilter::Added::full) {
        const auto layer =
            filter->shape().scales ? next_bloom_layer(filter->shape(), kMostBytes) : std::nullopt;
        if (!layer) return;
        filter->add_layers({&*layer, 1});
        TORC_CHECK(filter->add("new") == BloomFilter::Added::added);
    }
    expect_restorable(filter->finish());
}

void try_header(std::string_view header) {
    const auto shape = decode_bloom_header(header);
    if (!shape || shape->value_bytes() > kMostBytes) return;
    const std::string value = encode_bloom_filter(*shape, std::string(shape->bit_bytes(), '\x11'));
    try_value(value + value);
}

void try_fields(std::string_view fields) {
    PayloadReader in(fields);
    if (std::string value; read_bloom_fields(in, kNewestBloomVersion, value)) try_value(value);
}

/// A cell in which two filters have raced with a document.
std::string raced_cell() {
    const BloomShape shape{{textbook_bloom_layer(2, 0.1)}};
    const std::string filter = encode_bloom_filter(shape, std::string(shape.bit_bytes(), '\x11'));
    std::string cell, written, merged;
    write_value(cell, {}, {1, 1000}, std::string(1, kJsonLayout) + "[]", kNoExpiry, ValueType::json);
    for (const uint64_t actor : {2, 3}) {
        write_value(written, {}, {actor, 1000 + actor}, filter, kNoExpiry, ValueType::bloom);
        merge_cells(merged, cell, written, SIZE_MAX);
        cell.swap(merged);
    }
    return cell;
}

/// `flips` are the bits to invert.
void try_cell(std::string_view flips) {
    static const std::string sound = raced_cell();
    std::string cell = sound, scratch;
    for (size_t at = 0; at < cell.size() && at < flips.size(); ++at)
        cell[at] = static_cast<char>(cell[at] ^ flips[at]);
    const auto view = CellView::parse(cell);
    const bool is_filter = view && view->exists() && view->type() == ValueType::bloom;
    TORC_CHECK(is_filter || cell != sound);
    if (is_filter) try_value(view->value(scratch));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    if (size == 0) return 0;
    const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
    if (data[0] % 4 == 0) try_value(input);
    if (data[0] % 4 == 1) try_header(input);
    if (data[0] % 4 == 2) try_fields(input);
    if (data[0] % 4 == 3) try_cell(input);
    return 0;
}
