// The commands that ask a Bloom filter for items, or describe it.
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "commands/bloom/bloom_access.h"
#include "commands/families.h"
#include "commands/large_values.h"

namespace torc {
namespace {
namespace bloom_read_cc {

/// As in Redis, a key of another type has no items.
void reply_presence(Call& call, bool as_array) {
    const auto value = look_without_bytes(call.keys, call.args[1], Keyspace::kCounted | Keyspace::kUsed);
    std::optional<BloomFilter> filter;
    if (value && value->type == ValueType::bloom) {
        filter = open_bloom(call, *value);
        if (!filter) return;
    }
    if (as_array) call.reply.array(call.args.size() - 2);
    for (const std::string_view item : call.args.subspan(2))
        call.reply.boolean(filter && filter->contains(item));
}

void exists(Call& call) {
    reply_presence(call, false);
}

void mexists(Call& call) {
    reply_presence(call, true);
}

void card(Call& call) {
    const auto value = call.keys.find(call.args[1]);
    if (!value) return call.reply.integer(0);
    if (const auto found = open_united_bloom(call, *value))
        call.reply.integer(static_cast<int64_t>(found->filter.shape().items()));
}

/// The bits, and as much for the filter and for each layer as Redis counts. That covers Torc's header.
uint64_t reported_bytes(const BloomShape& shape) {
    constexpr uint64_t kOfFilter = 32, kOfLayer = 64;
    return shape.bit_bytes() + kOfFilter + kOfLayer * shape.layers.size();
}

struct InfoField {
    std::string_view option, name;
    std::optional<uint64_t> (*value)(const BloomShape& shape);
};
using Number = std::optional<uint64_t>;
constexpr InfoField kInfoFields[] = {
    {"capacity", "Capacity", [](const BloomShape& shape) -> Number { return shape.capacity(); }},
    {"size", "Size", [](const BloomShape& shape) -> Number { return reported_bytes(shape); }},
    {"filters", "Number of filters", [](const BloomShape& shape) -> Number { return shape.layers.size(); }},
    {"items", "Number of items inserted", [](const BloomShape& shape) -> Number { return shape.items(); }},
    {"expansion", "Expansion rate",
     [](const BloomShape& shape) { return shape.scales ? Number(shape.expansion) : std::nullopt; }},
};

// BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]
void info(Call& call) {
    if (call.args.size() > 3) return reply_bloom_arity_error(call);
    const auto found = find_bloom(call);
    if (!found) return;
    std::span<const InfoField> fields = kInfoFields;
    if (call.args.size() == 3) {
        const auto field = std::ranges::find_if(
            fields, [&call](const InfoField& known) { return word_is(call.args[2], known.option); });
        if (field == fields.end()) return call.reply.error("Invalid information value");
        fields = {field, 1};
    }
    const bool has_names = fields.size() > 1 || call.reply.resp3();
    has_names ? call.reply.map(fields.size()) : call.reply.array(1);
    for (const InfoField& field : fields) {
        if (has_names) call.reply.simple(field.name);
        const Number number = field.value(found->filter.shape());
        number ? call.reply.integer(static_cast<int64_t>(*number)) : call.reply.null();
    }
}

void debug(Call& call) {
    const auto found = find_bloom(call);
    if (!found) return;
    const BloomShape& shape = found->filter.shape();
    call.reply.array(1 + shape.layers.size());
    call.reply.bulk(fmt::format("size:{}", shape.items()));
    for (const BloomLayer& layer : shape.layers)
        call.reply.bulk(fmt::format("bytes:{} bits:{} hashes:{} hashwidth:64 capacity:{} size:{} ratio:{:g}",
                                    layer.bytes, layer.bytes * 8, layer.hashes, layer.capacity, layer.items,
                                    layer.error_rate));
}

constexpr uint64_t kFlags = kReadonly | kFast | kShowsSiblings, kCategories = kCatRead | kCatBloom | kCatFast;

constexpr CommandSpec kCommands[] = {
    {"bf.exists", 3, kFlags, kCategories, kReads, exists},
    {"bf.mexists", -3, kFlags, kCategories, kReads, mexists},
    {"bf.card", 2, kFlags, kCategories, kReads, card},
    {"bf.info", -2, kFlags, kCategories, kReads, info},
    {"bf.debug", 2, kFlags, kCategories, kReads, debug},
};

}  // namespace bloom_read_cc
}  // namespace

std::span<const CommandSpec> bloom_read_commands() {
    return bloom_read_cc::kCommands;
}

}  // namespace torc
