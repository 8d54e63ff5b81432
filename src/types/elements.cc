#include "types/elements.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "types/hash_value.h"
#include "types/list_value.h"
#include "types/set_value.h"
#include "types/stream_names.h"
#include "types/stream_value.h"
#include "types/zset_value.h"

namespace torc {
namespace {

constexpr uint64_t kAny = std::numeric_limits<uint64_t>::max();
constexpr size_t kIdBytes = 16, kCounterBytes = 40;

/// Big-endian: names then have the order of the ids.
void append_id(std::string& to, StreamId id) {
    append_le(to, __builtin_bswap64(id.ms));
    append_le(to, __builtin_bswap64(id.sequence));
}

StreamId id_at(const char* from) {
    return {__builtin_bswap64(load_le<uint64_t>(from)), __builtin_bswap64(load_le<uint64_t>(from + 8))};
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
    for (const Element& member : elements) set.add(member.name, {kAny, kAny, kAny});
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
    StreamId last, deleted;
    uint64_t added = 0;
    std::vector<std::string_view> words;
    for (const Element& element : elements) {
        if (element.name == Elements::kGroups) {
            stream.groups() = StreamGroups(element.value, {});
        } else if (element.name == Elements::kCounters) {
            last = id_at(element.value.data());
            deleted = id_at(element.value.data() + kIdBytes);
            added = load_le<uint64_t>(element.value.data() + 2 * kIdBytes);
        } else {
            words.clear();
            for (const char *at = element.value.data(), *const end = at + element.value.size(); at != end;) {
                const size_t size = stream_names::read_size(at);
                words.emplace_back(at, size);
                at += size;
            }
            stream.append(id_at(element.name.data()), words);
        }
    }
    // Of racing writers one has told the counters: entries of the others may go beyond.
    stream.set_last_id(std::max(last, stream.last_id()));
    stream.set_highest_deleted_id(deleted);
    stream.set_entries_added(std::max<uint64_t>(added, stream.size()));
    return std::string(stream.bytes());
}

}  // namespace

Elements::Elements(ValueType type, std::string_view record, PageSet* pages) {
    if (type == ValueType::hash) {
        const HashValue hash(record, 0, pages);
        all_.reserve(hash.size());
        hash.walk([&](const HashField& field) {
            all_.push_back({field.name, field.value, static_cast<uint64_t>(field.expire_at_ms)});
        });
    } else if (type == ValueType::set) {
        SetValue set(record, pages);
        all_.reserve(set.size());
        const std::less<> before;
        const char* const end = record.data() + record.size();
        set.walk([&](std::string_view member) {
            const bool in_record = !before(member.data(), record.data()) && !before(end, member.data());
            all_.push_back({in_record ? member : keep(std::string(member))});
        });
    } else if (type == ValueType::zset) {
        const ZsetValue zset(record, pages);
        all_.reserve(zset.size());
        zset.walk(0, zset.size(), false, [&](std::string_view member, double score) {
            all_.push_back({member, {}, std::bit_cast<uint64_t>(score)});
        });
    } else if (type == ValueType::list) {
        const ListValue list(record, pages);
        all_.reserve(list.size());
        for (ListCursor cursor = list.from(0); !cursor.at_end(); cursor.next())
            all_.push_back(
                {{}, cursor.views_value() ? cursor.element() : keep(std::string(cursor.element()))});
    } else {
        TORC_CHECK(type == ValueType::stream);
        read_stream(record, pages);
    }
}

void Elements::read_stream(std::string_view record, PageSet* pages) {
    const StreamValue stream(record, pages);
    all_.reserve(stream.size() + 2);
    for (StreamCursor cursor = stream.first(); !cursor.at_end(); cursor.next()) {
        std::string id, words;
        append_id(id, cursor.id());
        for (const std::string_view word : cursor.words()) {
            stream_names::append_size(words, word.size());
            words += word;
        }
        const std::string_view name = keep(std::move(id));
        all_.push_back({name, keep(std::move(words))});
    }
    std::string counters;
    counters.reserve(kCounterBytes);
    append_id(counters, stream.last_id());
    append_id(counters, stream.highest_deleted_id());
    append_le(counters, stream.entries_added());
    all_.push_back({kCounters, keep(std::move(counters))});
    all_.push_back({kGroups, keep(stream.groups().whole())});
}

std::optional<StreamId> entry_id(const Element& element) {
    if (element.name.size() != kIdBytes) return std::nullopt;
    return id_at(element.name.data());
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
        case ValueType::string:
        case ValueType::cell:
            break;
    }
    TORC_CHECK(!"not a collection");
    return {};
}

bool has_outgrown(ValueType type, std::string_view record) {
    if (type == ValueType::hash) return HashValue(record).outgrown();
    if (type == ValueType::set) return SetValue(record).outgrown();
    if (type == ValueType::zset) return ZsetValue(record).outgrown();
    return type == ValueType::list && ListValue(record).is_large();
}

}  // namespace torc
