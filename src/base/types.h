// The words that all parts share: sequence numbers, databases, slots, keys, types.
#pragma once

#include <cstdint>
#include <string_view>

namespace torc {

using Lsn = uint64_t;      // log sequence number: hybrid logical clock, 48 bit milliseconds, 16 bit counter
using DbId = uint8_t;      // a physical database; SWAPDB permutes which one a SELECT index means
using SlotId = uint16_t;   // 0 .. 16383, CRC16 of the key or its hash tag
using ShardId = uint16_t;  // 0 .. 1023: 16 consecutive slots

inline constexpr unsigned kSlots = 16384;
inline constexpr unsigned kSlotsPerShard = 16;
inline constexpr unsigned kShards = kSlots / kSlotsPerShard;
inline constexpr ShardId shard_of(SlotId slot) {
    return slot / kSlotsPerShard;
}

inline constexpr int64_t kNoExpiry = -1;  // of an absolute time in milliseconds

/// A key with what finding it needs. The bytes belong to the caller.
struct KeyRef {
    std::string_view bytes;
    uint64_t hash = 0;  // hash64(bytes, the data directory's seed)
    SlotId slot = 0;

    ShardId shard() const { return shard_of(slot); }
};

/// What a value is. The numbers are on disk: never reuse one.
/// `cell`: what a clustered node keeps instead of a bare value (repl/cell/cell.h); its own bytes say of what type.
enum class ValueType : uint8_t {
    string = 0,
    list = 1,
    set = 2,
    zset = 3,
    hash = 4,
    stream = 5,
    cell = 6,
    // 7 is a string in pages (types/large_string.h).
    json = 8,
    bloom = 9,
};

/// The types that Redis has in modules. Such a value is a run of bytes that is stored, paged and replicated as a
/// string is. Its first byte, the layout, names its type; so does that of its root, which has bit 0 set as well.
inline constexpr bool is_module_type(ValueType type) {
    return type >= ValueType::json;
}
inline constexpr char module_layout(ValueType type) {
    return static_cast<char>((static_cast<unsigned>(type) - 7) << 6);
}
inline constexpr char kJsonLayout = module_layout(ValueType::json);    // 0x40
inline constexpr char kBloomLayout = module_layout(ValueType::bloom);  // 0x80

/// Records in memory and tables have three bits for a type, and store 7 for all types from 7 on.
inline constexpr uint8_t three_bit_type(ValueType type) {
    return is_module_type(type) ? 7 : static_cast<uint8_t>(type);
}
/// The type of a value that is stored as 7.
inline constexpr ValueType type_by_layout(std::string_view value) {
    return static_cast<ValueType>(7 + (value.empty() ? 0 : static_cast<uint8_t>(value[0]) >> 6));
}

}  // namespace torc
