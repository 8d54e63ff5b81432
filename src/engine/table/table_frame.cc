#include "engine/table/table_frame.h"

#include <zstd.h>

#include "base/bytes/byte_writer.h"
#include "base/check.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr size_t kFrameChecksumBytes = 4;
constexpr int kZstdLevel = 1;
constexpr uint8_t kEntryTypeMask = 7, kEntryHasExpiry = 8, kEntryValueDamaged = 16;
constexpr unsigned kDueSpaceShift = 4, kDueKindShift = 13;

uint32_t table_frame_checksum(std::string_view frame, uint64_t seed, uint64_t offset) {
    return checksum32(frame.substr(kFrameChecksumBytes), seed + offset);
}

void seal_table_frame(std::string& to, size_t begin, uint64_t seed, uint64_t offset) {
    store_le(to.data() + begin, table_frame_checksum(std::string_view(to).substr(begin), seed, offset));
}

void append_table_frame(std::string& to, std::string_view bytes, bool is_compressed, uint64_t seed,
                        uint64_t offset) {
    const size_t begin = to.size();
    to.append(kFrameChecksumBytes, '\0');
    append_varint(to, bytes.size() * 2 + (is_compressed ? 1 : 0));
    to.append(bytes);
    seal_table_frame(to, begin, seed, offset);
}

bool decompress_table_frame(std::string_view packed, uint64_t max_raw_bytes, std::string& raw) {
    thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                                    &ZSTD_freeDCtx);
    TORC_CHECK(context != nullptr);
    const uint64_t size = ZSTD_getFrameContentSize(packed.data(), packed.size());
    if (size >= ZSTD_CONTENTSIZE_ERROR || size > max_raw_bytes) return false;
    raw.resize_and_overwrite(size, [size](char*, size_t) { return size; });
    return ZSTD_decompressDCtx(context.get(), raw.data(), size, packed.data(), packed.size()) == size;
}

}  // namespace

TableCompressor::TableCompressor() : context_(ZSTD_createCCtx()) {
    TORC_CHECK(context_ != nullptr);
}

TableCompressor::~TableCompressor() {
    ZSTD_freeCCtx(context_);
}

void TableCompressor::append_frame(std::string& to, std::string_view raw, uint64_t seed, uint64_t offset) {
    const size_t room = ZSTD_compressBound(raw.size());
    packed_.resize_and_overwrite(room, [room](char*, size_t) { return room; });
    const size_t size = ZSTD_compressCCtx(context_, packed_.data(), room, raw.data(), raw.size(), kZstdLevel);
    if (ZSTD_isError(size) != 0 || size >= raw.size() - raw.size() / 16)
        append_table_frame(to, raw, false, seed, offset);
    else
        append_table_frame(to, {packed_.data(), size}, true, seed, offset);
}

void append_plain_table_frame(std::string& to, std::string_view raw, uint64_t seed, uint64_t offset) {
    append_table_frame(to, raw, false, seed, offset);
}

void append_moved_table_frame(std::string& to, std::string_view frame, uint64_t seed, uint64_t offset) {
    const size_t begin = to.size();
    to.append(frame);
    seal_table_frame(to, begin, seed, offset);
}

uint64_t announced_table_frame_size(std::string_view head) {
    ByteReader from(head);
    from.fixed<uint32_t>();
    const uint64_t length = from.varint() / 2;
    return from.ok() ? head.size() - from.left() + length : 0;
}

bool unpack_table_frame(std::string_view frame, uint64_t seed, uint64_t offset, uint64_t max_raw_bytes,
                        std::string& raw) {
    ByteReader from(frame);
    const auto checksum = from.fixed<uint32_t>();
    const uint64_t word = from.varint();
    const std::string_view bytes = from.bytes(word / 2);
    if (!from.ok() || !from.at_end() || checksum != table_frame_checksum(frame, seed, offset)) return false;
    if (word % 2 != 0) return decompress_table_frame(bytes, max_raw_bytes, raw);
    raw.assign(bytes);
    return true;
}

size_t table_entry_size(const TableEntry& entry) {
    return 1 + varint_size(entry.key.bytes.size()) + varint_size(entry.value.size()) +
           (entry.expire_at_ms != kNoExpiry ? 8 : 0) + entry.key.bytes.size() + entry.value.size();
}

void append_table_entry(std::string& to, const TableEntry& entry) {
    const bool has_expiry = entry.expire_at_ms != kNoExpiry;
    ByteWriter out(to, table_entry_size(entry));
    out.fixed(static_cast<uint8_t>(three_bit_type(entry.type) | (has_expiry ? kEntryHasExpiry : 0) |
                                   (entry.value_damaged ? kEntryValueDamaged : 0)));
    out.varint(entry.key.bytes.size());
    out.varint(entry.value.size());
    if (has_expiry) out.fixed(entry.expire_at_ms);
    out.bytes(entry.key.bytes);
    out.bytes(entry.value);
}

bool read_table_entry(ByteReader& from, TableEntry& entry) {
    const auto flags = from.fixed<uint8_t>();
    const uint64_t key_size = from.varint();
    const uint64_t value_size = from.varint();
    entry.type = static_cast<ValueType>(flags & kEntryTypeMask);
    entry.value_damaged = (flags & kEntryValueDamaged) != 0;
    entry.expire_at_ms = (flags & kEntryHasExpiry) != 0 ? from.fixed<int64_t>() : kNoExpiry;
    entry.key.bytes = from.bytes(key_size);
    entry.value = from.bytes(value_size);
    if ((flags & kEntryTypeMask) == kEntryTypeMask) entry.type = type_by_layout(entry.value);
    return from.ok() && flags < 2 * kEntryValueDamaged;
}

std::string encode_table_dues(std::span<const TableDue> lines) {
    std::string bytes;
    int64_t last_ms = 0;
    for (const TableDue& line : lines) {
        append_varint(bytes, static_cast<uint64_t>(line.at_ms - last_ms));
        append_varint(bytes, line.slot % kSlotsPerShard | uint64_t{line.space} << kDueSpaceShift |
                                 uint64_t{line.kind} << kDueKindShift);
        append_le(bytes, line.hash);
        last_ms = line.at_ms;
    }
    return bytes;
}

bool decode_table_dues(std::string_view bytes, ShardId shard, std::vector<TableDue>& lines) {
    lines.clear();
    ByteReader from(bytes);
    for (int64_t at_ms = 0; !from.at_end();) {
        const uint64_t later_ms = from.varint();
        const uint64_t where = from.varint();
        const auto hash = from.fixed<uint64_t>();
        if (later_ms > static_cast<uint64_t>(INT64_MAX - at_ms) || where >> kDueKindShift > UINT8_MAX)
            return false;
        at_ms += static_cast<int64_t>(later_ms);
        lines.push_back(
            {.at_ms = at_ms,
             .hash = hash,
             .slot = static_cast<SlotId>(uint64_t{shard} * kSlotsPerShard + where % kSlotsPerShard),
             .space = static_cast<SpaceId>((where >> kDueSpaceShift) & (2 * kPagesOf - 1)),
             .kind = static_cast<uint8_t>(where >> kDueKindShift)});
    }
    return from.ok() && !lines.empty();
}

}  // namespace torc
