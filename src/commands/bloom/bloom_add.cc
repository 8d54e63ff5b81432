// The commands that create a Bloom filter and add items to it.
#include <array>
#include <string>

#include "commands/bloom/bloom_access.h"
#include "commands/bloom/bloom_options.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"

namespace torc {
namespace {
namespace bloom_add_cc {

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
    if (value) return open_united_bloom(call, *value);
    if (options.creates) return create(call, options);
    return call.refuse(kNoSuchBloomFilter);
}

/// Writes the item's reply. Returns false if that is an error.
bool add_item(Call& call, FoundBloom& found, std::string_view item) {
    using Added = BloomFilter::Added;
    const bool scales = found.filter.shape().scales;
    Added added = found.filter.add(item);
    if (added == Added::full && scales && grow_bloom(call, found.filter)) added = found.filter.add(item);
    if (added == Added::full) {
        call.reply.error(scales ? "ERR the filter is full and has reached its largest size"
                                : "ERR non scaling filter is full");
        return false;
    }
    found.is_changed |= added == Added::added;
    call.reply.boolean(added == Added::added);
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

void replicate_creation(ReplicaFeed& feed) {
    for (const std::vector<std::string>& note : feed.notes()) feed.send({note[0], note[1], note[2], note[3]});
}

/// An item that was a false positive here is sent too. It needn't be one in the layers that Redis adds.
void replicate_items(ReplicaFeed& feed) {
    replicate_creation(feed);
    replicate_verbatim(feed);
}

constexpr KeySpec kReadsAndInserts[] = {{.flags = kKeyRW | kKeyAccess | kKeyInsert}};
constexpr uint64_t kFlags = kWrite | kDenyOom | kFast, kCategories = kCatWrite | kCatBloom | kCatFast;
constexpr EventRule kNoEvents = {'d', kNoEvent};

constexpr CommandSpec adding(std::string_view name, int arity, CommandFn run) {
    const CommandSpec row{name, arity, kFlags, kCategories, kReadsAndInserts, run};
    return always_replicated(on_write(row, kNoEvents, replicate_items), replicate_items);
}

constexpr CommandSpec kCommands[] = {
    on_write({"bf.reserve", -4, kFlags, kCategories, kReadsAndInserts, reserve}, kNoEvents,
             replicate_creation),
    adding("bf.add", 3, add),
    adding("bf.madd", -3, madd),
    adding("bf.insert", -4, insert),
};

}  // namespace bloom_add_cc
}  // namespace

std::span<const CommandSpec> bloom_add_commands() {
    return bloom_add_cc::kCommands;
}

}  // namespace torc
