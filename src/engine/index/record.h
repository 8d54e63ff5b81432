// A live record in RAM: one allocation of a 12-byte header, optional fields, key and value.
//
//   [header 12][expiry 8, if flagged][lengths 8, if extended][key][value]
//
// Lengths that the header has room for are extended all the same where the value was edited: it's what OBJECT ENCODING
// tells of such a string, and there's no bit to spare.
//
//   header: 43 bits log address | 3 bits type | has expiry | extended | pinned | pending | dirty |
//           13 bits value length
//           32 bits: 8 bits key length | 24 bits access clock (LRU seconds or LFU, as engine/index/eviction.h keeps
//           it)
//
// A 16-byte key with a 100-byte value takes exactly 128 bytes, a size class of both mimalloc and jemalloc. A
// record always has all of its class, so that a value may change its length there.
// All access is under the lock of the record's shard.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/types.h"
#include "engine/format/address.h"

namespace torc {

class Record {
  public:
    Record() = delete;

    /// Allocates a record; the value's bytes are left for the caller to fill when `value.data()` is null.
    static Record* create(std::string_view key, ValueType type, std::string_view value, int64_t expire_at_ms,
                          bool edited = false);
    static void destroy(Record* record);
    /// How many this thread has destroyed: who holds a shard's lock all along and sees the same number
    /// twice knows that its records are still where they were.
    static uint64_t destroyed() { return destroyed_; }
    /// Bytes that the allocation takes, as asked for.
    static size_t size_for(size_t key_size, size_t value_size, bool has_expiry);
    size_t allocated_size() const;

    std::string_view key() const { return {bytes() + key_offset(), key_size()}; }
    std::string_view value() const { return {bytes() + key_offset() + key_size(), value_size()}; }
    char* mutable_value() { return bytes() + key_offset() + key_size(); }
    size_t key_size() const {
        return extended() ? load_le<uint32_t>(bytes() + lengths_offset()) : (low() & 0xff);
    }
    size_t value_size() const {
        return extended() ? load_le<uint32_t>(bytes() + lengths_offset() + 4) : (word() >> kValueLengthShift);
    }
    /// Whether the value came to be by a change of a part. A new one, put in its place, has not.
    bool edited() const;
    /// Overwrites the value in place when the record's shape and the allocator's size class allow it.
    bool assign_in_place(std::string_view value);
    /// The same for a part of the value: puts `added` bytes, still to be filled, in the place of `removed` ones.
    bool splice_in_place(size_t offset, size_t removed, size_t added);

    ValueType type() const {
        const auto bits = (word() >> kTypeShift) & 7;
        return __builtin_expect(bits == 7, 0) ? type_by_layout(value()) : static_cast<ValueType>(bits);
    }
    int64_t expire_at_ms() const { return has_expiry() ? load_le<int64_t>(bytes() + kHeader) : kNoExpiry; }
    /// Only when has_expiry(): a record gains or loses the field by being created anew.
    void set_expire_at_ms(int64_t at) { store_le<int64_t>(bytes() + kHeader, at); }
    bool has_expiry() const { return (word() & kExpiryBit) != 0; }
    void set_type(ValueType type) {
        set_word((word() & ~(7ULL << kTypeShift)) | (uint64_t{three_bit_type(type)} << kTypeShift));
    }

    LogAddress address() const { return {word() & kAddressMask}; }
    void set_address(LogAddress address) { set_word((word() & ~kAddressMask) | address.units); }

    /// Pinned: fetched for a command that's about to run; eviction passes it by.
    bool pinned() const { return (word() & kPinnedBit) != 0; }
    void set_pinned(bool on) { set_word(on ? word() | kPinnedBit : word() & ~kPinnedBit); }
    /// Pending: part of a batch that isn't appended yet, so the address is still to come; until then
    /// address() holds the change's place in the batch.
    bool pending() const { return (word() & kPendingBit) != 0; }
    void set_pending(bool on) { set_word(on ? word() | kPendingBit : word() & ~kPendingBit); }
    /// Dirty: a page whose newest record in the log is a delta. address() holds its place in the shard's DirtyPages.
    /// A record is never both dirty and pending.
    bool dirty() const { return (word() & kDirtyBit) != 0; }
    void set_dirty(bool on) { set_word(on ? word() | kDirtyBit : word() & ~kDirtyBit); }

    uint32_t access() const { return low() >> 8; }
    void set_access(uint32_t access24) { set_low((low() & 0xff) | (access24 << 8)); }

    static constexpr size_t kHeader = 12;

  private:
    static thread_local constinit uint64_t destroyed_;

    static constexpr uint64_t kAddressMask = (1ULL << LogAddress::kBits) - 1;
    static constexpr unsigned kTypeShift = 43;
    static constexpr uint64_t kExpiryBit = 1ULL << 46;
    static constexpr uint64_t kExtendedBit = 1ULL << 47;
    static constexpr uint64_t kPinnedBit = 1ULL << 48;
    static constexpr uint64_t kPendingBit = 1ULL << 49;
    static constexpr uint64_t kDirtyBit = 1ULL << 50;
    static constexpr unsigned kValueLengthShift = 51;

    const char* bytes() const { return reinterpret_cast<const char*>(this); }
    char* bytes() { return reinterpret_cast<char*>(this); }
    uint64_t word() const { return load_le<uint64_t>(bytes()); }
    void set_word(uint64_t w) { store_le(bytes(), w); }
    uint32_t low() const { return load_le<uint32_t>(bytes() + 8); }
    void set_low(uint32_t w) { store_le(bytes() + 8, w); }
    bool extended() const { return (word() & kExtendedBit) != 0; }
    bool can_hold(size_t value_size) const;
    void set_value_size(size_t size);
    size_t lengths_offset() const { return kHeader + (has_expiry() ? 8 : 0); }
    size_t key_offset() const { return lengths_offset() + (extended() ? 8 : 0); }
};

}  // namespace torc
