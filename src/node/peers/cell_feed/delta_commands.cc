#include "node/peers/cell_feed/delta_commands.h"

#include <fmt/format.h>

#include <bit>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/peers/cell_feed/stream_commands.h"
#include "repl/paged/paged_cell.h"
#include "types/list/list_value.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {
namespace delta_commands_cc {

using Kind = ElementChange::Kind;
using Changes = std::span<const ElementChange>;

/// The changes of all deltas in order, if they lead from `base` to `head` without a gap.
std::optional<std::vector<ElementChange>> unbroken_changes(const CellView& base, std::string_view deltas,
                                                           const CellView& head) {
    std::vector<ElementChange> changes;
    uint64_t digest = base.digest();
    for (ByteReader all(deltas); !all.at_end();) {
        const auto delta = read_delta(all.text());
        if (!delta || delta->digest_before != digest) return std::nullopt;
        digest = delta->digest_after;
        ByteReader from(delta->changes);
        for (ElementChange change; read_change(from, change);) changes.push_back(change);
        if (!from.ok()) return std::nullopt;
    }
    if (digest != head.digest()) return std::nullopt;
    return changes;
}

void add_to_hash(const ElementChange& change, KeyCommands& out) {
    const std::string_view field = change.element.name;
    if (change.kind == Kind::erase) return out.add({"HDEL"}, {field});
    if (change.kind != Kind::expiry) out.add({"HSET"}, {field, change.element.value});
    if (const auto at_ms = static_cast<int64_t>(change.element.number); at_ms != kNoExpiry)
        out.add_field_expiry("HPEXPIREAT", {std::to_string(at_ms), "FIELDS", "1", field});
    else if (change.kind == Kind::expiry)
        out.add_field_expiry("HPERSIST", {"FIELDS", "1", field});
}

void add_to_zset(const ElementChange& change, KeyCommands& out) {
    if (change.kind == Kind::erase) return out.add({"ZREM"}, {change.element.name});
    out.add({"ZADD"}, {fmt::format("{}", std::bit_cast<double>(change.element.number)), change.element.name});
}

/// `marker` is no element of the list.
void erase_from_list(const ElementChange& run, uint64_t size, std::string_view marker, KeyCommands& out) {
    if (run.index == 0) return out.add({"LTRIM"}, {std::to_string(run.count), "-1"});
    if (run.index + run.count == size) return out.add({"LTRIM"}, {"0", std::to_string(run.index - 1)});
    for (uint64_t i = 0; i < run.count; ++i) out.add({"LSET"}, {std::to_string(run.index + i), marker});
    const bool is_near_tail = run.index > size / 2;
    out.add({"LREM"}, {fmt::format("{}{}", is_near_tail ? "-" : "", run.count), marker});
}

bool add_to_list(Changes changes, uint64_t size, std::string_view marker, KeyCommands& out) {
    for (size_t i = 0; i < changes.size(); ++i) {
        const ElementChange& change = changes[i];
        if (change.kind == Kind::insert) {
            if (change.index != 0 && change.index != size) return false;
            out.add({change.index == 0 ? "LPUSH" : "RPUSH"}, {change.element.value});
            ++size;
        } else if (change.count == 1 && i + 1 < changes.size() && changes[i + 1].kind == Kind::insert &&
                   changes[i + 1].index == change.index) {
            out.add({"LSET"}, {std::to_string(change.index), changes[++i].element.value});
        } else {
            erase_from_list(change, size, marker, out);
            size -= change.count;
        }
    }
    return true;
}

/// Throws ReadOnlyPages::Missing.
bool add_changes(const CellView& base, const CellView& head, Changes changes, PageSet& pages,
                 KeyCommands& out) {
    std::string base_scratch, head_scratch;
    // `pages` belong to the head. The sizes that are asked of the base stand in its record.
    const std::string_view before = base.value(base_scratch), after = head.value(head_scratch);
    switch (head.type()) {
        case ValueType::string:
            for (const ElementChange& change : changes)
                out.add({"SETRANGE"}, {std::to_string(change.index), change.element.value});
            return true;
        case ValueType::hash:
            for (const ElementChange& change : changes) add_to_hash(change, out);
            return true;
        case ValueType::set:
            for (const ElementChange& change : changes)
                out.add({change.kind == Kind::erase ? "SREM" : "SADD"}, {change.element.name});
            return true;
        case ValueType::zset:
            for (const ElementChange& change : changes) add_to_zset(change, out);
            return true;
        case ValueType::list:
            // The digest depends on the last write, so no earlier one could have stored it.
            return add_to_list(changes, ListValue(before, &pages).size(),
                               fmt::format("torc:removed:{:016x}", head.digest()), out);
        case ValueType::stream:
            return add_stream_commands(StreamValue(before, &pages), changes, StreamValue(after, &pages), out);
        default:
            return false;
    }
}

}  // namespace delta_commands_cc
}  // namespace

bool add_delta_commands(const ChangedCell& change, KeyCommands& out) {
    if (change.base.empty() || !change.pages) return false;
    const CellView base = CellView::of_valid(change.base), head = CellView::of_valid(change.cell);
    const auto changes = delta_commands_cc::unbroken_changes(base, change.deltas, head);
    if (!changes) return false;
    const std::unique_ptr<ReadOnlyPages> all = change.pages->pages();
    CellPages pages(*all);
    try {
        if (!delta_commands_cc::add_changes(base, head, *changes, pages.elements, out)) return false;
    } catch (const ReadOnlyPages::Missing&) {
        return false;
    }
    // An unchanged expiry is sent too, since Redis drops it with a collection that is empty for a moment.
    if (head.key_expire_at_ms() != kNoExpiry)
        out.add({"PEXPIREAT"}, {std::to_string(head.key_expire_at_ms())});
    else if (base.key_expire_at_ms() != kNoExpiry)
        out.add({"PERSIST"});
    return true;
}

}  // namespace torc
