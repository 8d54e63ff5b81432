#include "repl/paged/delta_replay.h"

#include <bit>
#include <cmath>
#include <type_traits>

#include "repl/cell/cell_delta.h"
#include "repl/collection/atom_codec.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/large_string.h"
#include "types/list/list_value.h"
#include "types/stream/stream_value.h"
#include "types/zset/paged_zset.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {

using ChangeKind = ElementChange::Kind;

bool stores_by_name(const ElementChange& change) {
    return change.kind == ChangeKind::put || change.kind == ChangeKind::increment;
}

bool erases_within(const ElementChange& change, size_t size) {
    return change.kind == ChangeKind::erase_run && change.index < size && change.count <= size - change.index;
}

bool replay(HashValue& hash, const ElementChange& change) {
    const auto at_ms = static_cast<int64_t>(change.element.number);
    if (at_ms != kNoExpiry && at_ms <= 0) return false;
    if (change.kind == ChangeKind::expiry) {
        const auto field = hash.find(change.element.name);
        if (!field || field->value.size() != change.count) return false;
        hash.set_expiry(change.element.name, at_ms);
        return true;
    }
    if (!stores_by_name(change)) return false;
    hash.put(change.element.name, change.element.value, at_ms);
    return true;
}

bool replay(SetValue& set, const ElementChange& change) {
    return change.kind == ChangeKind::put && set.add(change.element.name, {});
}

bool replay(ZsetValue& zset, const ElementChange& change) {
    const auto score = std::bit_cast<double>(change.element.number);
    if (!stores_by_name(change) || std::isnan(score)) return false;
    zset.put(change.element.name, score);
    return true;
}

bool replay(ListValue& list, const ElementChange& change) {
    if (erases_within(change, list.size()))
        list.erase(change.index, change.count);
    else if (change.kind == ChangeKind::insert && change.index <= list.size() && change.element.name.empty())
        list.insert(change.index, change.element.value);
    else
        return false;
    return true;
}

bool replay(LargeString& text, const ElementChange& change) {
    constexpr uint64_t kMaxOffset = uint64_t{1} << 30;  // twice the highest `max-entry-size`
    if (change.kind != ChangeKind::insert || change.index > kMaxOffset) return false;
    text.write(change.index, change.element.value);
    return true;
}

bool replay_entry(StreamValue& stream, const ElementChange& change) {
    const auto id = entry_id(change.element);
    if (!id || change.index != stream.size() || *id <= stream.last_id()) return false;
    const auto words = words_of_entry(change.element);
    if (!words) return false;
    stream.append(*id, *words);
    return true;
}

bool replay_groups(StreamValue& stream, const ElementChange& change) {
    StreamGroups& groups = stream.groups();
    groups.settle();
    const bool fits = change.kind == ChangeKind::groups ? replay_group_changes(groups, change.element.value)
                                                        : replay_group_edits(groups, change.element.value);
    return fits && groups.whole_size() == change.count;
}

bool replay_counters(StreamValue& stream, const Element& counters) {
    const StreamId last = stream.last_id();
    if (counters.name != Elements::kCounters || !set_counters(stream, counters.value)) return false;
    return last <= stream.last_id() || stream.size() == 0 || stream.last().id() <= stream.last_id();
}

bool replay(StreamValue& stream, const ElementChange& change) {
    if (change.kind == ChangeKind::insert) return replay_entry(stream, change);
    if (change.is_of_groups()) return replay_groups(stream, change);
    if (change.kind == ChangeKind::put) return replay_counters(stream, change.element);
    if (!erases_within(change, stream.size())) return false;
    stream.erase_run(change.index, change.count);
    return true;
}

/// Replays the change, and after an erasure the following ones from `rest` with it.
template <class Value>
bool replay_next(Value& value, const ElementChange& change, ByteReader& rest) {
    if constexpr (requires { value.erase_all({}); }) {
        if (change.kind == ChangeKind::erase) {
            const auto names = read_erased_names(rest, change.element.name);
            return value.erase_all(names) == names.size();
        }
    }
    return replay(value, change);
}

template <class Value>
bool replay_all(std::string& out, Value value, std::span<const CellDelta> deltas) {
    ElementChange change;
    for (const CellDelta& delta : deltas) {
        ByteReader from(delta.changes);
        while (read_change(from, change))
            if (!replay_next(value, change, from)) return false;
        if (!from.ok()) return false;
    }
    if constexpr (!std::is_same_v<Value, StreamValue>) {
        const size_t left = value.size();
        if (left == 0) return false;  // the write would have been a deletion
    }
    if constexpr (std::is_same_v<Value, LargeString>)
        out = value.record();
    else
        out = value.bytes();
    return true;
}

/// False if the deltas have given a module value the prefix of another type.
bool keeps_layout(ValueType type, std::span<const CellDelta> deltas) {
    const ModulePrefix prefix(type);
    ElementChange change;
    for (const CellDelta& delta : deltas)
        for (ByteReader from(delta.changes); read_change(from, change);) {
            if (change.index >= prefix.bytes().size()) continue;
            const std::string_view rest = prefix.bytes().substr(change.index), written = change.element.value;
            if (written.empty() || !rest.starts_with(written.substr(0, rest.size()))) return false;
        }
    return true;
}

}  // namespace

void prefetch_element(ValueType type, std::string_view record, PageSet& pages, std::string_view name) {
    if (type == ValueType::hash) HashValue::prefetch(record, pages, name);
    if (type == ValueType::set) SetValue::prefetch(record, pages, name);
    if (type == ValueType::zset) PagedZset(pages, record).prefetch_score(name);
}

bool replay_changes(std::string& out, ValueType type, std::string_view record, PageSet& pages,
                    std::span<const CellDelta> deltas) {
    if (type == kLargeString) return replay_all(out, LargeString(pages, record), deltas);
    if (is_module_type(type))
        return replay_all(out, LargeString(pages, record), deltas) && keeps_layout(type, deltas);
    // No field counts as expired here, because the coordinator's delta names those to remove.
    if (type == ValueType::hash) return replay_all(out, HashValue(record, 0, &pages), deltas);
    if (type == ValueType::set) return replay_all(out, SetValue(record, &pages), deltas);
    if (type == ValueType::zset) return replay_all(out, ZsetValue(record, &pages), deltas);
    if (type == ValueType::list) return replay_all(out, ListValue(record, &pages), deltas);
    return replay_all(out, StreamValue(record, &pages), deltas);
}

}  // namespace torc
