// Bloom filters come from peers, from BF.LOADCHUNK and from RESTORE. The first byte chooses what the others
// are: a stored value, a header, or the fields of a payload. A filter that is accepted must keep its items
// when it is united, grows, and is dumped and restored.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "rdb/bloom_payload.h"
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

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    if (size == 0) return 0;
    const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
    if (data[0] % 3 == 0) try_value(input);
    if (data[0] % 3 == 1) try_header(input);
    if (data[0] % 3 == 2) try_fields(input);
    return 0;
}
