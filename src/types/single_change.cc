#include "types/single_change.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/bytes/common_prefix.h"
#include "base/bytes/varint.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/list/packed_list.h"
#include "types/record_check.h"
#include "types/zset/zset_columns.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {

/// Lists, hashes and sets of strings: layout, count, and then one entry after another.
constexpr size_t kCountAt = 1, kEntriesAt = 5;
constexpr unsigned kSetOfStrings = 4, kIntegerWidthShift = 3;  // in a set's layout
constexpr unsigned kOneGoes = 1, kOneComes = 2;                // in a description

struct Entry {
    std::string_view name;
    size_t size = 0;
};

[[gnu::always_inline]] inline Entry entry_at(ValueType type, const char* begin) {
    if (type == ValueType::list) return {{}, packed_list::entry_bytes_at(begin)};
    const char* at = begin;
    const size_t name = read_varint(at), value = type == ValueType::hash ? read_varint(at) : 0;
    return {{at, name}, static_cast<size_t>(at - begin) + name + value};
}

/// Removes the common first entries from both, and returns their number. `before` has `count` entries.
size_t skip_common(ValueType type, size_t count, std::string_view& before, std::string_view& after) {
    size_t offset = before.size();
    if (!after.starts_with(before)) {
        const size_t common = common_prefix(before, after);
        for (offset = count = 0;; ++count) {
            const size_t next = offset + entry_at(type, &before[offset]).size;
            if (next > common) break;
            offset = next;
        }
    }
    before.remove_prefix(offset);
    after.remove_prefix(offset);
    return count;
}

bool has_name(ValueType type, std::string_view record, std::string_view name) {
    if (type == ValueType::hash) return HashValue(record).find(name).has_value();
    return type == ValueType::set && SetValue(record).contains(name);
}

bool holds_integers(ValueType type, std::string_view record) {
    return type == ValueType::set && (record[0] & kSetOfStrings) == 0;
}

}  // namespace

SingleChange::SingleChange(ValueType type, std::string_view before, std::string_view after, Source of_after) {
    if (type == ValueType::stream || after.empty() || before[0] != after[0]) return;
    if (type == ValueType::hash && has_expiring_fields(before)) return;
    const bool of_integers = holds_integers(type, before);
    is_describable_ = !of_integers;
    if (type != ValueType::zset && !of_integers)
        compare_entries(type, before, after, of_after);
    else if (of_after == Source::own || is_sound_record(type, after))
        of_integers ? compare_integers(before, after) : compare_ranks(before, after);
}

[[gnu::flatten]] void SingleChange::compare_entries(ValueType type, std::string_view before,
                                                    std::string_view after, Source of_after) {
    if (after.size() <= kEntriesAt) return;
    const size_t old_count = load_le<uint32_t>(&before[kCountAt]),
                 count = load_le<uint32_t>(&after[kCountAt]);
    if (count > old_count + 1 || old_count > count + 1) return;
    std::string_view rest = before.substr(kEntriesAt), added = after.substr(kEntriesAt);
    const size_t index = skip_common(type, old_count, rest, added);
    const bool one_goes = count <= old_count, one_comes = count >= old_count;
    if (one_goes && rest.empty()) return;
    const Entry old = one_goes ? entry_at(type, rest.data()) : Entry{};
    rest.remove_prefix(old.size);
    if (!added.ends_with(rest)) return;
    added.remove_suffix(rest.size());
    if (one_comes ? !is_sound_entry(type, added) : !added.empty()) return;
    if (one_comes) {
        const std::string_view name = entry_at(type, added.data()).name;
        if (of_after == Source::peer && (!one_goes || name != old.name) && has_name(type, before, name))
            return;
        come = {index, name};
        added_ = added;
    }
    if (one_goes) gone = {index, old.name};
}

void SingleChange::compare_integers(std::string_view before, std::string_view after) {
    const size_t width = size_t{2} << (static_cast<uint8_t>(before[0]) >> kIntegerWidthShift);
    const bool grows = after.size() > before.size();
    const std::string_view more = (grows ? after : before).substr(1),
                           fewer = (grows ? before : after).substr(1);
    if (more.size() != fewer.size() + width) return;
    const size_t index = common_prefix(more, fewer) / width;
    if (!more.ends_with(fewer.substr(index * width))) return;
    const char* const at = &more[index * width];
    const int64_t member = width == 2   ? load_le<int16_t>(at)
                           : width == 4 ? load_le<int32_t>(at)
                                        : load_le<int64_t>(at);
    const std::string_view name(digits_.begin(), std::to_chars(digits_.begin(), digits_.end(), member).ptr);
    std::optional<Place>& changed = grows ? come : gone;
    changed = Place{index, name};
}

[[gnu::flatten]] void SingleChange::compare_ranks(std::string_view before, std::string_view after) {
    const ZsetColumns old(before), now(after);
    const auto same = [&](size_t old_rank, size_t rank) {
        return std::bit_cast<uint64_t>(old.score_at(old_rank)) ==
                   std::bit_cast<uint64_t>(now.score_at(rank)) &&
               old.member_at(old_rank) == now.member_at(rank);
    };
    const auto order = [](const ZsetColumns& in, size_t rank) {
        return std::pair(in.score_at(rank), in.member_at(rank));
    };
    // Both are sorted: where they differ, the lower element is the one that the other lacks.
    std::optional<Place> went, came;
    for (size_t old_rank = 0, rank = 0; old_rank < old.size() || rank < now.size();) {
        const bool has_both = old_rank < old.size() && rank < now.size();
        if (has_both && same(old_rank, rank)) {
            ++old_rank;
            ++rank;
        } else if (has_both ? order(old, old_rank) < order(now, rank) : rank == now.size()) {
            if (went) return;
            went = {old_rank, old.member_at(old_rank)};
            ++old_rank;
        } else {
            if (came) return;
            came = {rank, now.member_at(rank)};
            ++rank;
        }
    }
    gone = went;
    come = came;
    if (!came) return;
    added_ = came->name;
    score_ = now.score_at(came->index);
}

// ---- descriptions

void SingleChange::describe(ByteWriter& to) const {
    to.fixed(static_cast<uint8_t>((gone ? kOneGoes : 0) | (come ? kOneComes : 0)));
    if (gone) to.varint(gone->index);
    if (come) to.varint(come->index);
    if (score_) to.fixed(std::bit_cast<uint64_t>(*score_));
    to.bytes(added_);
}

SingleChange::SingleChange(std::string& after, ValueType type, std::string_view before,
                           std::string_view description) {
    if (type == ValueType::stream || holds_integers(type, before)) return;
    if (type == ValueType::hash && has_expiring_fields(before)) return;
    ByteReader from(description);
    const auto parts = from.fixed<uint8_t>();
    if ((parts & kOneGoes) != 0) gone = Place{from.varint(), {}};
    if ((parts & kOneComes) != 0) come = Place{from.varint(), {}};
    if (come && type == ValueType::zset) score_ = std::bit_cast<double>(from.fixed<uint64_t>());
    if (come) added_ = from.bytes(from.left());
    const bool is_well_formed = from.ok() && from.at_end() && is_found() && parts <= (kOneGoes | kOneComes);
    if (is_well_formed &&
        (type == ValueType::zset ? repeat_in_ranks(after, before) : repeat_in_entries(after, type, before)))
        return;
    gone.reset();
    come.reset();
}

[[gnu::flatten]] bool SingleChange::repeat_in_entries(std::string& after, ValueType type,
                                                      std::string_view before) {
    const size_t old_count = load_le<uint32_t>(&before[kCountAt]);
    const size_t index = gone ? gone->index : come->index;
    const size_t count = old_count + (come ? 1 : 0) - (gone ? 1 : 0);
    if (count == 0 || index >= old_count + (gone ? 0 : 1)) return false;
    if (come && (come->index != index || !is_sound_entry(type, added_))) return false;
    size_t cut = index == old_count ? before.size() : kEntriesAt;
    if (index != old_count)
        for (size_t i = 0; i < index; ++i) cut += entry_at(type, &before[cut]).size;
    const Entry old = gone ? entry_at(type, &before[cut]) : Entry{};
    if (gone) gone->name = old.name;
    if (come) {
        come->name = entry_at(type, added_.data()).name;
        if ((!gone || come->name != old.name) && has_name(type, before, come->name)) return false;
    }
    after.clear();
    ByteWriter to(after, before.size() + added_.size());
    to.fixed(static_cast<uint8_t>(before[0]));
    to.fixed(static_cast<uint32_t>(count));
    to.bytes(before.substr(kEntriesAt, cut - kEntriesAt));
    to.bytes(added_);
    to.bytes(before.substr(cut + old.size));
    return true;
}

bool SingleChange::repeat_in_ranks(std::string& after, std::string_view before) {
    const ZsetColumns old(before);
    if ((gone && gone->index >= old.size()) || (come && std::isnan(*score_))) return false;
    ZsetValue zset(before);
    if (gone) gone->name = old.member_at(gone->index);
    if (gone && (!come || gone->name != added_)) zset.erase_ranks(gone->index, gone->index + 1);
    if (come) zset.put(come->name = added_, *score_);
    if (zset.size() == 0 || zset.size() != old.size() + (come ? 1 : 0) - (gone ? 1 : 0)) return false;
    if (come && (come->index >= zset.size() || zset.member_at(come->index) != added_)) return false;
    after = zset.bytes();
    return true;
}

}  // namespace torc
