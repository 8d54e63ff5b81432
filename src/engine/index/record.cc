#include "engine/index/record.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

#include "base/check.h"
#include "base/memory/allocation.h"
#include "base/memory/allocator.h"
#include "base/processor.h"

namespace torc {
namespace {

constexpr size_t kMaxShortKey = 0xff;
constexpr size_t kMaxShortValue = (1 << 13) - 1;

bool needs_lengths(size_t key_size, size_t value_size) {
    return key_size > kMaxShortKey || value_size > kMaxShortValue;
}

}  // namespace

size_t Record::size_for(size_t key_size, size_t value_size, bool has_expiry) {
    return kHeader + (has_expiry ? 8 : 0) + (needs_lengths(key_size, value_size) ? 8 : 0) + key_size +
           value_size;
}

size_t Record::allocated_size() const {
    return key_offset() + key_size() + value_size();
}

bool Record::edited() const {
    return extended() && !needs_lengths(key_size(), value_size());
}

Record* Record::create(std::string_view key, ValueType type, std::string_view value, int64_t expire_at_ms,
                       bool edited) {
    TORC_CHECK(key.size() <= UINT32_MAX && value.size() <= UINT32_MAX);
    const bool has_expiry = expire_at_ms != kNoExpiry;
    const bool long_ones = needs_lengths(key.size(), value.size());
    const bool extended = long_ones || edited;
    const size_t size = size_for(key.size(), value.size(), has_expiry) + (extended && !long_ones ? 8 : 0);
    // Allocators align to 16 only what is at least 16 long; the index drops the lowest four pointer bits.
    void* memory = std::malloc(allocation_size(size));
    if (memory == nullptr) throw std::bad_alloc();
    TORC_CHECK((reinterpret_cast<uintptr_t>(memory) & (~uintptr_t{0} << kAddressBits | 15)) == 0);
    auto* record = static_cast<Record*>(memory);

    uint64_t word = uint64_t{three_bit_type(type)} << kTypeShift;
    if (has_expiry) word |= kExpiryBit;
    if (extended)
        word |= kExtendedBit;
    else
        word |= static_cast<uint64_t>(value.size()) << kValueLengthShift;
    record->set_word(word);
    record->set_low(extended ? 0 : static_cast<uint32_t>(key.size()));
    if (has_expiry) record->set_expire_at_ms(expire_at_ms);
    if (extended) {
        store_le<uint32_t>(record->bytes() + record->lengths_offset(), static_cast<uint32_t>(key.size()));
        store_le<uint32_t>(record->bytes() + record->lengths_offset() + 4,
                           static_cast<uint32_t>(value.size()));
    }
    char* at = record->bytes() + record->key_offset();
    if (!key.empty()) std::memcpy(at, key.data(), key.size());
    if (!value.empty() && value.data() != nullptr) std::memcpy(at + key.size(), value.data(), value.size());
    return record;
}

thread_local constinit uint64_t Record::destroyed_ = 0;

void Record::destroy(Record* record) {
    ++destroyed_;
    free_sized(record, allocation_size(record->allocated_size()));
}

/// Without another allocation.
bool Record::can_hold(size_t value_size) const {
    const size_t before = allocated_size();
    const size_t after = before - this->value_size() + value_size;
    return needs_lengths(key_size(), value_size) == extended() &&
           std::max(before, after) <= allocation_size(std::min(before, after));
}

void Record::set_value_size(size_t size) {
    if (extended())
        store_le<uint32_t>(bytes() + lengths_offset() + 4, static_cast<uint32_t>(size));
    else
        set_word((word() & ((1ULL << kValueLengthShift) - 1)) | static_cast<uint64_t>(size) << kValueLengthShift);
}

[[gnu::flatten]] bool Record::splice_in_place(size_t offset, size_t removed, size_t added) {
    if (added == removed) return true;
    const size_t before = value_size();
    if (!can_hold(before - removed + added)) return false;
    char* const at = mutable_value() + offset;
    if (const size_t tail = before - offset - removed; tail != 0) std::memmove(at + added, at + removed, tail);
    set_value_size(before - removed + added);
    return true;
}

bool Record::assign_in_place(std::string_view value) {
    if (edited()) return false;
    if (value.size() != value_size()) {
        if (!can_hold(value.size())) return false;
        set_value_size(value.size());
    }
    // The new value may be a view of the old one.
    if (!value.empty() && value.data() != nullptr) std::memmove(mutable_value(), value.data(), value.size());
    return true;
}

}  // namespace torc
