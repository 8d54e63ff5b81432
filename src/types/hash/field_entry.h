// One field of a hash as it is stored, in a key's record (hash_value.h) or in a page (field_page.h):
//
//   [length of name][length of value][its expiry 8, if the fields have room for one][name][value]
//
// Lengths are as in base/bytes/varint.h. Pure functions of well-formed bytes: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/types.h"
#include "types/common/element_match.h"

namespace torc {

struct HashField {
    std::string_view name, value;
    int64_t expire_at_ms = kNoExpiry;
};

struct FieldEntry {
    HashField field;
    size_t size = 0;  // in bytes

    [[gnu::always_inline]] static FieldEntry at(const char* start, bool has_expiry) {
        const char* next = start;
        const size_t name_size = read_varint(next);
        const size_t value_size = read_varint(next);
        FieldEntry entry;
        if (has_expiry) {
            entry.field.expire_at_ms = load_le<int64_t>(next);
            next += sizeof(int64_t);
        }
        entry.field.name = {next, name_size};
        entry.field.value = {next + name_size, value_size};
        entry.size = static_cast<size_t>(next - start) + name_size + value_size;
        return entry;
    }

    /// The start of the entry with this name, or null.
    [[gnu::always_inline]] static const char* find(std::string_view entries, bool has_expiry,
                                                   std::string_view name) {
        const ElementMatch match(name);
        const char* const end = entries.data() + entries.size();
        for (const char* next = entries.data(); next < end;) {
            const char* const start = next;
            size_t name_size = static_cast<unsigned char>(next[0]);
            size_t value_size = static_cast<unsigned char>(next[1]);
            if (__builtin_expect((name_size | value_size) < 0x80, 1)) {
                next += 2;
            } else {
                name_size = read_varint(next);
                value_size = read_varint(next);
            }
            if (has_expiry) next += sizeof(int64_t);
            if (match.is(next, name_size)) return start;
            next += name_size + value_size;
        }
        return nullptr;
    }

    static size_t size_of(const HashField& field, bool has_expiry) {
        return varint_size(field.name.size()) + varint_size(field.value.size()) +
               (has_expiry ? sizeof(int64_t) : 0) + field.name.size() + field.value.size();
    }

    /// Needs room for size_of() bytes.
    static void write(char* to, const HashField& field, bool has_expiry) {
        to = write_varint(write_varint(to, field.name.size()), field.value.size());
        if (has_expiry) {
            store_le(to, field.expire_at_ms);
            to += sizeof(int64_t);
        }
        if (!field.name.empty()) std::memcpy(to, field.name.data(), field.name.size());
        if (!field.value.empty()) std::memcpy(to + field.name.size(), field.value.data(), field.value.size());
    }
};

}  // namespace torc
