// The commands that create a Bloom filter, add items to it, ask it for items, or describe it.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "commands/bloom/bloom_access.h"
#include "commands/bloom/bloom_options.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"

namespace torc {
namespace {
namespace bloom_cc {

/// A replica gets the exact shape, since its own defaults and sizes may differ.
std::optional<FoundBloom> create(Call& call, const BloomOptions& options) {
    const BloomShape shape = bloom_shape_of(call, options);
    auto created = create_bloom(call, shape);
    if (created && call.keys.is_followed()) {
        const std::string header = encode_bloom_header(shape);
        call.keys.note_for_replicas(
            std::array<std::string_view, 4>{"BF.LOADCHUNK", call.args[1], "1", header});
    }
    return created;
}

std::optional<FoundBloom> find_or_create(Call& call, const BloomOptions& options) {
    const auto value = call.keys.look(call.args[1], Keyspace::kUsed | kInParts);
    if (value) return open_bloom_to_add(call, *value);
    if (options.creates) return create(call, options);
    return call.refuse(kNoSuchBloomFilter);
}

/// For a filter that doesn't scale. Its further parts are copies of its only layer.
bool is_full(const BloomFilter& filter) {
    uint64_t items = 0;
    for (size_t part = 0; part < filter.parts(); ++part) items += filter.shape(part).items();
    return items >= filter.shape().capacity();
}

/// Writes the item's reply. Returns false if that is an error.
bool add_item(Call& call, FoundBloom& found, std::string_view item) {
    using Added = BloomFilter::Added;
    const bool scales = found.filter.shape().scales;
    const bool is_known = found.whole && found.whole->contains(item);
    const bool lacks_room = found.whole && !is_known && !scales && is_full(*found.whole);
    Added added = lacks_room ? Added::full : found.filter.add(item);
    if (added == Added::full && scales && grow_bloom(call, found.filter)) added = found.filter.add(item);
    if (added == Added::full)
        return refuse_with(call, scales ? "ERR the filter is full and has reached its largest size"
                                        : "ERR non scaling filter is full");
    if (call.blind != nullptr) call.blind->elements.push_back(item);
    found.is_changed |= added == Added::added;
    call.reply.boolean(added == Added::added && !is_known);
    return true;
}

/// The reply ends with the first item that doesn't fit.
void add_items(Call& call, const BloomOptions& options) {
    auto found = find_or_create(call, options);
    if (!found) return;
    const size_t mark = call.reply.begin_deferred();
    size_t replies = 0;
    for (const std::string_view item : call.args.subspan(options.first_item)) {
        ++replies;
        if (!add_item(call, *found, item)) break;
    }
    call.reply.end_deferred_array(mark, replies);
    store_bloom(call, *found);
}

// BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]
void reserve(Call& call) {
    const auto options = parse_bloom_reserve(call);
    if (!options) return;
    if (const auto value = look_without_bytes(call.keys, call.args[1], Keyspace::kUsed))
        return call.reply.error(value->type == ValueType::bloom ? "ERR item exists" : errors::kWrongType);
    auto created = create(call, *options);
    if (!created) return;
    store_bloom(call, *created);
    call.reply.ok();
}

void add(Call& call) {
    auto found = find_or_create(call, {});
    if (found && add_item(call, *found, call.args[2])) store_bloom(call, *found);
}

void madd(Call& call) {
    add_items(call, {});
}

// BF.INSERT key [CAPACITY n] [ERROR rate] [EXPANSION n] [NOCREATE] [NONSCALING] ITEMS item...
void insert(Call& call) {
    if (const auto options = parse_bloom_insert(call)) add_items(call, *options);
}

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
    if (call.args.size() > 3) return call.reply.error(errors::wrong_arity(call.spec.name));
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

void replicate_creation(ReplicaFeed& feed) {
    for (const std::vector<std::string>& note : feed.notes()) feed.send({note[0], note[1], note[2], note[3]});
}

/// An item that was a false positive here is sent too. It needn't be one in the layers that Redis adds.
void replicate_items(ReplicaFeed& feed) {
    replicate_creation(feed);
    replicate_verbatim(feed);
}

constexpr KeySpec kReadsAndInserts[] = {{.flags = kKeyRW | kKeyAccess | kKeyInsert}};
constexpr uint64_t kWriteFlags = kWrite | kDenyOom | kFast, kWriteFast = kCatWrite | kCatBloom | kCatFast;
constexpr EventRule kNoEvents = {'d', kNoEvent};
constexpr uint64_t kReadFlags = kReadonly | kFast | kShowsSiblings;
constexpr uint64_t kReadFast = kCatRead | kCatBloom | kCatFast;

constexpr CommandSpec adding(std::string_view name, int arity, CommandFn run) {
    const CommandSpec row{name, arity, kWriteFlags, kWriteFast, kReadsAndInserts, run};
    return always_replicated(on_write(row, kNoEvents, replicate_items), replicate_items);
}

constexpr CommandSpec kCommands[] = {
    on_write({"bf.reserve", -4, kWriteFlags, kWriteFast, kReadsAndInserts, reserve}, kNoEvents,
             replicate_creation),
    blind<Blindness::adds>(adding("bf.add", 3, add)),
    blind<Blindness::adds>(adding("bf.madd", -3, madd)),
    adding("bf.insert", -4, insert),
    {"bf.exists", 3, kReadFlags, kReadFast, kReads, exists},
    {"bf.mexists", -3, kReadFlags, kReadFast, kReads, mexists},
    {"bf.card", 2, kReadFlags, kReadFast, kReads, card},
    {"bf.info", -2, kReadFlags, kReadFast, kReads, info},
    {"bf.debug", 2, kReadFlags, kReadFast, kReads, debug},
};

}  // namespace bloom_cc
}  // namespace

std::span<const CommandSpec> bloom_commands() {
    return bloom_cc::kCommands;
}

}  // namespace torc
