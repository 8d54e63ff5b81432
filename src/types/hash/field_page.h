// One page of a large hash: a bucket of HashedPages. Its bytes are those of a small hash whose fields don't
// expire (hash_value.h). A change touches only the bytes that differ, since those go into the log.
//
// Thread rule: one thread. Views live until the next change, and must not be passed in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "types/common/value_bytes.h"
#include "types/hash/field_entry.h"

namespace torc {

class FieldPage {
  public:
    /// No bytes make an empty page.
    explicit FieldPage(std::string_view bytes)
        : bytes_(bytes.empty() ? std::string_view(kEmpty, kHeader) : bytes) {}

    std::string_view bytes() const { return bytes_.view(); }
    ValueBytes& page_bytes() { return bytes_; }
    size_t size() const { return load_le<uint32_t>(bytes_.data() + kCountAt); }

    std::optional<HashField> find(std::string_view name) const {
        const char* const start = start_of(name);
        return start == nullptr ? std::nullopt : std::optional(FieldEntry::at(start, false).field);
    }
    /// `index` is below size().
    HashField at(uint64_t index) const {
        const char* start = bytes_.data() + kHeader;
        for (; index != 0; --index) start += FieldEntry::at(start, false).size;
        return FieldEntry::at(start, false).field;
    }
    /// Calls visit(const HashField&) for each field.
    template <class Visit>
    void walk(const Visit& visit) const {
        for (size_t offset = kHeader; offset < bytes_.size();) {
            const FieldEntry entry = FieldEntry::at(bytes_.data() + offset, false);
            offset += entry.size;
            visit(entry.field);
        }
    }

    /// Inserts or replaces. Returns true if the field is new.
    bool put(std::string_view name, std::string_view value) {
        return update(name, [value](std::optional<std::string_view>) { return value; });
    }
    /// As put(), with the value that make(the present value, if any) returns.
    template <class Make>
    bool update(std::string_view name, const Make& make) {
        const char* const start = start_of(name);
        const std::string_view value =
            make(start == nullptr ? std::nullopt : std::optional(FieldEntry::at(start, false).field.value));
        if (start == nullptr)
            add_element({name, value});
        else
            replace_value(start, value);
        return start == nullptr;
    }
    bool erase(std::string_view name) {
        const char* const start = start_of(name);
        if (start == nullptr) return false;
        bytes_.splice(offset_of(start), FieldEntry::at(start, false).size, 0);
        set_size(size() - 1);
        return true;
    }

    static std::string_view name_of(const HashField& field) { return field.name; }
    static bool has_plain_entries() { return true; }
    static const char* end_of(const HashField& field) { return field.value.data() + field.value.size(); }
    void add_element(const HashField& field) {
        FieldEntry::write(bytes_.splice(bytes_.size(), 0, FieldEntry::size_of(field, false)), field, false);
        set_size(size() + 1);
    }

  private:
    static constexpr size_t kCountAt = 1, kHeader = 5;
    static constexpr size_t kMaxCompared = 128;  // bytes of a value
    static constexpr char kEmpty[kHeader] = {};

    const char* start_of(std::string_view name) const {
        return FieldEntry::find({bytes_.data() + kHeader, bytes_.size() - kHeader}, false, name);
    }
    size_t offset_of(const char* byte) const { return static_cast<size_t>(byte - bytes_.data()); }
    void set_size(size_t fields) {
        store_le(bytes_.writable(kCountAt, sizeof(uint32_t)), static_cast<uint32_t>(fields));
    }

    void replace_value(const char* start, std::string_view value) {
        const HashField old = FieldEntry::at(start, false).field;
        if (value.size() == old.value.size() && value.size() <= kMaxCompared)
            return overwrite(old.value, value);
        const size_t length_at = offset_of(start) + varint_size(old.name.size());
        const size_t length_bytes = offset_of(old.name.data()) - length_at;
        char* const to = bytes_.splice(offset_of(old.value.data()), old.value.size(), value.size());
        if (!value.empty()) std::memcpy(to, value.data(), value.size());
        if (value.size() != old.value.size())
            write_varint(bytes_.splice(length_at, length_bytes, varint_size(value.size())), value.size());
    }

    /// Leaves out the bytes that stay at both ends, as most bytes of a counter or a version do.
    void overwrite(std::string_view old, std::string_view value) {
        size_t first = 0, end = value.size();
        while (first + 1 < end && old[first] == value[first]) ++first;
        while (first + 1 < end && old[end - 1] == value[end - 1]) --end;
        char* const to = bytes_.writable(offset_of(old.data()) + first, end - first);
        if (end != 0) std::memcpy(to, value.data() + first, end - first);
    }

    ValueBytes bytes_;
};

}  // namespace torc
