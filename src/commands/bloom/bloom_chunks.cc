// BF.SCANDUMP and BF.LOADCHUNK: a Bloom filter in chunks that Redis reads and writes too.
//
// The first chunk is the header, and has the iterator 1. Each other chunk has bits of one layer. Its iterator
// is 1 plus the offset of its end among the bytes of all layers.
#include <algorithm>

#include "commands/bloom/bloom_access.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace bloom_chunks_cc {

constexpr uint64_t kMaxChunkBytes = uint64_t{4} << 20;
constexpr int64_t kHeaderIterator = 1;
constexpr std::string_view kBadData = "ERR received bad data";

/// The bytes from `offset` to the end of its layer; 0 if it lies behind all layers.
uint64_t left_in_layer(const BloomShape& shape, uint64_t offset) {
    for (const BloomLayer& layer : shape.layers) {
        if (offset < layer.bytes) return layer.bytes - offset;
        offset -= layer.bytes;
    }
    return 0;
}

void reply_chunk(Call& call, int64_t iterator, std::string_view bytes) {
    call.reply.array(2);
    call.reply.integer(iterator);
    call.reply.bulk(bytes);
}

// BF.SCANDUMP key iterator
void scandump(Call& call) {
    const auto found = find_bloom(call);
    if (!found) return;
    const auto iterator = parse_integer(call.args[2]);
    if (!iterator) return call.reply.error("Second argument must be numeric");
    const BloomShape& shape = found->filter.shape();
    if (*iterator == 0) return reply_chunk(call, kHeaderIterator, encode_bloom_header(shape));
    const uint64_t offset = static_cast<uint64_t>(*iterator) - 1;
    const uint64_t bytes = std::min(left_in_layer(shape, offset), kMaxChunkBytes);
    if (bytes == 0) return reply_chunk(call, 0, {});
    reply_chunk(call, *iterator + static_cast<int64_t>(bytes), found->filter.bits(offset, offset + bytes));
}

void load_header(Call& call) {
    const auto shape = decode_bloom_header(call.args[3]);
    if (!shape) return call.reply.error(kBadData);
    auto created = create_bloom(call, *shape);
    if (!created) return;
    store_bloom(call, *created);
    call.reply.ok();
}

// BF.LOADCHUNK key iterator data
void loadchunk(Call& call) {
    const auto iterator = parse_integer(call.args[2]);
    if (!iterator) return call.reply.error("ERR Second argument must be numeric");
    const auto value = call.keys.find_to_change(call.args[1]);
    if (!value)
        return *iterator == kHeaderIterator ? load_header(call) : call.reply.error(kNoSuchBloomFilter);
    auto found = open_united_bloom(call, *value);
    if (!found) return;
    const std::string_view bits = call.args[3];
    if (*iterator <= 0 || static_cast<uint64_t>(*iterator) < bits.size()) return call.reply.error(kBadData);
    const uint64_t offset = static_cast<uint64_t>(*iterator) - bits.size() - 1;
    const uint64_t room = left_in_layer(found->filter.shape(), offset);
    if (room == 0) return call.reply.error("ERR invalid offset - no link found");
    if (bits.size() > room) return call.reply.error("ERR invalid chunk - Too big for current filter");
    found->filter.write_bits(offset, bits);
    found->is_changed |= !bits.empty();
    store_bloom(call, *found);
    call.reply.ok();
}

constexpr CommandSpec kCommands[] = {
    {"bf.scandump", 3, kReadonly | kShowsSiblings, kCatRead | kCatBloom | kCatSlow, kReads, scandump},
    on_write({"bf.loadchunk", 4, kWrite | kDenyOom, kCatWrite | kCatBloom | kCatSlow, kUpdates, loadchunk},
             {'d', kNoEvent}, replicate_verbatim),
};

}  // namespace bloom_chunks_cc
}  // namespace

std::span<const CommandSpec> bloom_chunk_commands() {
    return bloom_chunks_cc::kCommands;
}

}  // namespace torc
