#include "types/elements.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/list/list_value.h"
#include "types/stream/entry_element.h"
#include "types/stream/stream_value.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {

constexpr size_t kCounterBytes = 40;

template <class Value>
std::string moved_to(PageSet& pages, Value value) {
    value.move_to_pages(pages);
    return std::string(value.bytes());
}

std::string hash_record(std::span<const Element> elements, bool outgrown) {
    HashValue hash({});
    for (const Element& field : elements)
        hash.put(field.name, field.value, static_cast<int64_t>(field.number));
    if (outgrown) hash.outgrow();
    return std::string(hash.bytes());
}

std::string set_record(std::span<const Element> elements, bool outgrown) {
    SetValue set;
    for (const Element& member : elements) set.add_element(member.name);
    if (outgrown) set.outgrow();
    return std::string(set.bytes());
}

std::string zset_record(std::span<const Element> elements, bool outgrown) {
    std::vector<ZsetElement> members;
    members.reserve(elements.size());
    for (const Element& member : elements)
        members.push_back({member.name, std::bit_cast<double>(member.number)});
    ZsetValue zset;
    zset.assign(std::move(members));
    if (outgrown) zset.note_compact_limits(0, 0);
    return std::string(zset.bytes());
}

std::string list_record(std::span<const Element> elements, bool outgrown) {
    ListValue list;
    for (const Element& element : elements) list.push_back(element.value);
    list.set_large(outgrown);
    return std::string(list.bytes());
}

std::string stream_record(std::span<const Element> elements) {
    StreamValue stream;
    std::string_view counters;
    std::vector<std::string_view> words;
    for (const Element& element : elements) {
        if (element.name == Elements::kGroups) {
            stream.groups() = StreamGroups(element.value, {});
        } else if (element.name == Elements::kCounters) {
            counters = element.value;
        } else {
            words.clear();
            for (const char *at = element.value.data(), *const end = at + element.value.size(); at != end;) {
                const size_t size = read_varint(at);
                words.emplace_back(at, size);
                at += size;
            }
            stream.append(read_entry_name(element.name.data()), words);
        }
    }
    set_counters(stream, counters);
    raise_counters(stream);
    return std::string(stream.bytes());
}

}  // namespace

/// Member by member: a whole Element would be put together on the stack and read back, which stalls.
[[gnu::flatten]] inline void Elements::add(std::string_view name, std::string_view value, uint64_t number) {
    Element& element = all_.emplace_back();
    element.name = name;
    element.value = value;
    element.number = number;
}

char* Elements::room(size_t bytes) {
    if (own_.empty() || bytes > room_left_) {
        constexpr size_t kFirstBlock = 256, kLargestBlock = 32 << 10;
        const size_t block = own_.empty() ? kFirstBlock : std::min(2 * own_.front().size(), kLargestBlock);
        room_left_ = own_.emplace_front(std::max(bytes, block), '\0').size();
    }
    room_left_ -= bytes;
    return own_.front().data() + room_left_;
}

std::string_view Elements::keep(std::string_view text) {
    char* const to = room(text.size());
    return {to, std::ranges::copy(text, to).out};
}

Elements::Elements(ValueType type, std::string_view record, PageSet* pages) {
    if (type == ValueType::hash) {
        const HashValue hash(record, 0, pages);
        all_.reserve(hash.size());
        hash.walk([&](const HashField& field) {
            add(field.name, field.value, static_cast<uint64_t>(field.expire_at_ms));
        });
    } else if (type == ValueType::set) {
        SetValue set(record, pages);
        all_.reserve(set.size());
        const std::less<> before;
        const char* const end = record.data() + record.size();
        set.walk([&](std::string_view member) {
            const bool in_record = !before(member.data(), record.data()) && !before(end, member.data());
            add(in_record ? member : keep(member));
        });
    } else if (type == ValueType::zset) {
        const ZsetValue zset(record, pages);
        all_.reserve(zset.size());
        zset.walk(0, zset.size(), false, [&](std::string_view member, double score) {
            add(member, {}, std::bit_cast<uint64_t>(score));
        });
    } else if (type == ValueType::list) {
        const ListValue list(record, pages);
        all_.reserve(list.size());
        for (ListCursor cursor = list.from(0); !cursor.at_end(); cursor.next())
            add({}, cursor.views_value() ? cursor.element() : keep(cursor.element()));
    } else {
        TORC_CHECK(type == ValueType::stream);
        read_stream(record, pages);
    }
}

void Elements::read_stream(std::string_view record, PageSet* pages) {
    const StreamValue stream(record, pages);
    all_.reserve(stream.size() + 2);
    std::vector<std::string_view> words;
    for (StreamCursor cursor = stream.first(); !cursor.at_end(); cursor.next()) {
        cursor.read_words(words);
        const Element entry = write_entry_element(room(entry_element_bytes(words)), cursor.id(), words);
        add(entry.name, entry.value);
    }
    add(kCounters, keep(counters_of(stream)));
    add(kGroups, keep(stream.groups().whole()));
}

std::optional<StreamId> entry_id(const Element& element) {
    if (element.name.size() != kEntryNameBytes) return std::nullopt;
    return read_entry_name(element.name.data());
}

std::string counters_of(const StreamValue& stream) {
    std::string counters(kCounterBytes, '\0');
    store_le(
        write_entry_name(write_entry_name(counters.data(), stream.last_id()), stream.highest_deleted_id()),
        stream.entries_added());
    return counters;
}

bool set_counters(StreamValue& stream, std::string_view counters) {
    if (counters.size() != kCounterBytes) return false;
    stream.set_last_id(read_entry_name(counters.data()));
    stream.set_highest_deleted_id(read_entry_name(counters.data() + kEntryNameBytes));
    stream.set_entries_added(load_le<uint64_t>(counters.data() + 2 * kEntryNameBytes));
    return true;
}

void raise_counters(StreamValue& stream) {
    if (stream.size() != 0) stream.set_last_id(std::max(stream.last().id(), stream.last_id()));
    stream.set_entries_added(std::max<uint64_t>(stream.entries_added(), stream.size()));
}

std::string record_of_elements(ValueType type, std::span<const Element> elements, bool outgrown) {
    switch (type) {
        case ValueType::hash:
            return hash_record(elements, outgrown);
        case ValueType::set:
            return set_record(elements, outgrown);
        case ValueType::zset:
            return zset_record(elements, outgrown);
        case ValueType::list:
            return list_record(elements, outgrown);
        case ValueType::stream:
            return stream_record(elements);
        default:
            break;
    }
    TORC_CHECK(!"not a collection");
    return {};
}

std::string record_in_pages(ValueType type, std::string_view record, PageSet& pages) {
    if (type == ValueType::hash) return moved_to(pages, HashValue(record));
    if (type == ValueType::set) return moved_to(pages, SetValue(record));
    if (type == ValueType::zset) return moved_to(pages, ZsetValue(record));
    if (type == ValueType::list) return moved_to(pages, ListValue(record));
    return moved_to(pages, StreamValue(record));
}

std::string record_out_of_pages(ValueType type, std::string_view record, PageSet& pages) {
    // A list's next change determines the encoding that redis-server would report.
    return record_of_elements(type, Elements(type, record, &pages).all(), type != ValueType::list);
}

bool has_outgrown(ValueType type, std::string_view record) {
    if (type == ValueType::hash) return HashValue(record).outgrown();
    if (type == ValueType::set) return SetValue(record).outgrown();
    if (type == ValueType::zset) return ZsetValue(record).outgrown();
    return type == ValueType::list && ListValue(record).is_large();
}

}  // namespace torc
