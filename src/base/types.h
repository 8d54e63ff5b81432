// The words that all parts share: sequence numbers, databases, slots, keys, types.
#pragma once

#include <cstddef>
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
/// The shard's i-th slot, counted from 0.
inline constexpr SlotId slot_in_shard(unsigned shard, unsigned i) {
    return static_cast<SlotId>(shard * kSlotsPerShard + i);
}

inline constexpr int64_t kNoExpiry = -1;  // of an absolute time in milliseconds

/// A key with what finding it needs. The bytes belong to the caller.
struct KeyRef {
    std::string_view bytes;
    uint64_t hash = 0;  // hash64(bytes, the data directory's seed)
    SlotId slot = 0;

    ShardId shard() const { return shard_of(slot); }
};

/// A value's type. The numbers are on disk: never reuse one. Each has a row in types/table/type_table.cc.
/// `cell`: what a clustered node keeps instead of a bare value (repl/cell/cell.h); its own bytes say of what
/// type.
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

inline constexpr uint8_t kFirstModuleType = 8, kFirstEscapedType = 10;
/// Each module type has a bit among the 64 ACL categories.
inline constexpr uint8_t kMaxTypeNumber = 49;
/// The type of a value whose escape is malformed.
inline constexpr auto kNoType = static_cast<ValueType>(255);

/// The types that Redis has in modules. Such a value is a run of bytes that is stored, paged and replicated
/// as a string is. The two highest bits of its first byte, the layout, name its type; so do those of its
/// root, which has bit 0 set as well. With both bits set they are an escape: the type's number is then the
/// value's second byte, and follows the other fields of a root.
inline constexpr bool is_module_type(ValueType type) {
    return static_cast<uint8_t>(type) >= kFirstModuleType;
}
inline constexpr bool is_escaped_type(ValueType type) {
    return static_cast<uint8_t>(type) >= kFirstEscapedType;
}
inline constexpr char module_layout(ValueType type) {
    return static_cast<char>((is_escaped_type(type) ? 3 : static_cast<unsigned>(type) - 7) << 6);
}
inline constexpr char kJsonLayout = module_layout(ValueType::json);    // 0x40
inline constexpr char kBloomLayout = module_layout(ValueType::bloom);  // 0x80
inline constexpr size_t kStringRootBytes = 21;  // without the number of an escaped type

/// The one or two bytes with which every whole value of a module type begins.
class ModulePrefix {
  public:
    constexpr explicit ModulePrefix(ValueType type)
        : bytes_{module_layout(type), static_cast<char>(type)}, size_(is_escaped_type(type) ? 2 : 1) {}
    constexpr std::string_view bytes() const { return {bytes_, size_}; }

  private:
    char bytes_[2];
    size_t size_;
};

/// Records in memory and tables have three bits for a type, and store 7 for all types from 7 on.
inline constexpr uint8_t three_bit_type(ValueType type) {
    return is_module_type(type) ? 7 : static_cast<uint8_t>(type);
}
/// The type of a value or root that is stored as 7. It may be a type of a later release, or kNoType.
inline constexpr ValueType type_by_layout(std::string_view value) {
    const unsigned layout = value.empty() ? 0 : static_cast<uint8_t>(value[0]);
    const auto named = static_cast<ValueType>(7 + (layout >> 6));
    if (!is_escaped_type(named)) return named;
    const size_t at = (layout & 1) != 0 ? kStringRootBytes : 1;
    const auto escaped = at < value.size() ? static_cast<ValueType>(value[at]) : kNoType;
    return is_escaped_type(escaped) ? escaped : kNoType;
}

}  // namespace torc
