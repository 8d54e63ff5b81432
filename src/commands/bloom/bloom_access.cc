#include "commands/bloom/bloom_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "commands/collection_limit.h"
#include "commands/errors.h"
#include "commands/large_values.h"
#include "types/bloom/bloom_sizing.h"
#include "types/bloom/bloom_union.h"
#include "types/common/page_stream.h"

namespace torc {
namespace {

constexpr std::string_view kMalformedBloomFilter = "CORRUPT the Bloom filter is malformed";

uint64_t max_bloom_bytes(const Call& call) {
    return static_cast<uint64_t>(std::min(call.max_collection_bytes, call.max_entry_bytes));
}

/// Each addition would log the whole record. In pages, bits that have never been set take no memory either.
void page_bloom_if_large(Call& call, BloomFilter& filter, uint64_t value_bytes) {
    if (filter.is_paged() || value_bytes <= LargeString::kPageBytes) return;
    if (PageSet* const pages = pages_of_value(call.keys, call.args[1], {})) filter.move_to_pages(*pages);
}

/// A union combines this layer with its original, and so keeps the filter's shape.
BloomShape empty_last_layer(BloomShape shape) {
    shape.layers.erase(shape.layers.begin(), shape.layers.end() - 1);
    shape.layers[0].items = 0;
    return shape;
}

std::optional<std::string_view> open_blind_additions(Call& call) {
    if (call.blind == nullptr) return std::nullopt;
    return call.keys.open_blind_additions(call.args[1], ValueType::bloom);
}

}  // namespace

std::optional<BloomFilter> open_bloom(Call& call, const Value& value) {
    if (value.type != ValueType::bloom) return call.refuse(errors::kWrongType);
    auto filter =
        BloomFilter::open(BloomBytes(value.bytes, named_pages(call.keys, call.args[1], value.bytes)));
    if (!filter) call.reply.error(kMalformedBloomFilter);
    return filter;
}

std::optional<FoundBloom> open_united_bloom(Call& call, const Value& value) {
    auto filter = open_bloom(call, value);
    if (!filter) return std::nullopt;
    if (filter->parts() == 1) return FoundBloom{*std::move(filter), value.expire_at_ms};
    if (auto united = unite_bloom_parts(*filter, max_bloom_bytes(call)))
        return FoundBloom{*std::move(united), value.expire_at_ms, true};
    return call.refuse(kMalformedBloomFilter);
}

std::optional<FoundBloom> open_bloom_to_add(Call& call, const Value& value) {
    const auto additions = open_blind_additions(call);
    if (!additions) return open_united_bloom(call, value);
    auto whole = open_bloom(call, value);
    if (!whole) return std::nullopt;
    auto found = additions->empty()
                     ? create_bloom(call, empty_last_layer(whole->shape()))
                     : open_united_bloom(call, {ValueType::bloom, *additions, value.expire_at_ms});
    if (found) found->whole = std::move(whole);
    return found;
}

std::optional<FoundBloom> find_bloom(Call& call) {
    if (const auto value = call.keys.find(call.args[1])) return open_united_bloom(call, *value);
    return call.refuse(kNoSuchBloomFilter);
}

std::optional<FoundBloom> create_bloom(Call& call, const BloomShape& shape) {
    if (shape.value_bytes() > max_bloom_bytes(call))
        return call.refuse(fmt::format("ERR the filter would take {} bytes, and the limit is {}",
                                       shape.value_bytes(), max_bloom_bytes(call)));
    FoundBloom created{BloomFilter(shape.expansion, shape.scales), kNoExpiry, true};
    page_bloom_if_large(call, created.filter, shape.value_bytes());
    created.filter.reserve(call.args[1], shape.bit_bytes());
    created.filter.add_layers(shape.layers);
    return created;
}

bool grow_bloom(Call& call, BloomFilter& filter) {
    const auto layer = next_bloom_layer(filter.shape(), max_bloom_bytes(call));
    if (!layer) return false;
    page_bloom_if_large(call, filter, filter.shape().value_bytes() + layer->bytes);
    filter.reserve(call.args[1], layer->bytes);
    filter.add_layers({&*layer, 1});
    return true;
}

void store_bloom(Call& call, FoundBloom& found) {
    if (call.blind == nullptr ? !found.is_changed : call.blind->elements.empty()) return;
    if (!found.whole) open_blind_additions(call);  // so a new filter is stored with the log of its items too
    page_bloom_if_large(call, found.filter, found.filter.shape().value_bytes());
    call.keys.put(call.args[1], ValueType::bloom, found.filter.finish(), found.expire_at_ms);
}

bool restore_bloom(Call& call, const PackedBloom& packed, int64_t expire_at_ms) {
    if (!collection_fits(call, packed.shape.value_bytes())) return false;
    auto created = create_bloom(call, packed.shape);
    if (!created) return false;
    PageStream stream(created->filter.pages(), call.args[1]);
    packed.fill(created->filter);
    stream.end();
    created->expire_at_ms = expire_at_ms;
    store_bloom(call, *created);
    return true;
}

}  // namespace torc
