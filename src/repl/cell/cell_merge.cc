// Joining two copies of a cell. For two plain ones of the same (actor, birth), which is what replication in
// health brings, comparing stamps says it all; everything else is decoded.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "repl/cell/blind_values.h"
#include "repl/cell/cell.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collected_cell.h"
#include "repl/collection/collection.h"
#include "repl/versions/cell_codec.h"

namespace torc {
namespace {

/// How the result compares with the two sides.
struct Difference {
    bool from_local = false;
    bool from_incoming = false;
};

const Dot& dot_of(const Dot& dot) {
    return dot;
}
template <class T>
const Dot& dot_of(const T& part) {
    return part.dot;
}

/// Chooses between two copies of one write. Only a blind value can differ: a merge may have dropped its
/// expired items, which leaves a shorter log.
ExpirySibling& later_of(ExpirySibling& local, ExpirySibling& /*incoming*/, Difference& /*difference*/) {
    return local;
}
Sibling& later_of(Sibling& local, Sibling& incoming, Difference& difference) {
    difference.from_local |= incoming.log.size() < local.log.size();
    difference.from_incoming |= local.log.size() < incoming.log.size();
    return incoming.log.size() < local.log.size() ? incoming : local;
}

/// Siblings of values and of expiries: kept when both sides hold the dot, or the other doesn't cover it.
template <class List>
void merge_siblings(List& out, List& local, const Cell& local_cell, List& incoming, const Cell& incoming_cell,
                    Difference& difference) {
    auto l = local.begin(), i = incoming.begin();
    while (l != local.end() || i != incoming.end()) {
        if (l != local.end() && i != incoming.end() && l->dot == i->dot) {
            out.push_back(std::move(later_of(*l++, *i++, difference)));
        } else if (i == incoming.end() || (l != local.end() && l->dot < i->dot)) {
            const bool kept = !covers(incoming_cell, l->dot);
            if (kept) out.push_back(std::move(*l));
            (kept ? difference.from_incoming : difference.from_local) = true;
            ++l;
        } else {
            const bool kept = !covers(local_cell, i->dot);
            if (kept) out.push_back(std::move(*i));
            (kept ? difference.from_local : difference.from_incoming) = true;
            ++i;
        }
    }
}

/// Drops the folds (cell_trim.h) of `cell` that raced with a SET or DEL in `other`. That write has seen all
/// that was folded. Returns true if there was one.
bool drop_overtaken_folds(Cell& cell, const Cell& other) {
    const auto overtakes = [&cell](const Sibling& write) {
        // A write that saw no totals was made without a copy of the counter.
        return !write.is_fold && !write.saw.empty() && !covers(cell, write.dot);
    };
    const size_t before = cell.siblings.size();
    erase_from(cell.siblings, [&](const Sibling& value) {
        return value.is_fold && !covers(other, value.dot) && std::ranges::any_of(other.siblings, overtakes);
    });
    return cell.siblings.size() != before;
}

/// Contexts and totals: of each (actor, birth) the later stamp. What one side has retired goes.
template <class List>
void merge_latest(List& out, const List& local, const Cell& local_cell, const List& incoming,
                  const Cell& incoming_cell, Difference& difference) {
    auto l = local.begin(), i = incoming.begin();
    while (l != local.end() || i != incoming.end()) {
        const bool has_local =
            i == incoming.end() || (l != local.end() && !entry_before(dot_of(*i), dot_of(*l)));
        const bool has_incoming =
            l == local.end() || (i != incoming.end() && !entry_before(dot_of(*l), dot_of(*i)));
        const bool take_incoming = has_incoming && (!has_local || dot_of(*l).stamp < dot_of(*i).stamp);
        const bool take_local = has_local && (!has_incoming || dot_of(*i).stamp < dot_of(*l).stamp);
        const bool retired = (!has_local && has_retired(local_cell, dot_of(*i))) ||
                             (!has_incoming && has_retired(incoming_cell, dot_of(*l)));
        if (!retired) out.push_back(take_incoming ? *i : *l);
        difference.from_local |= take_incoming != retired;
        difference.from_incoming |= take_local != retired;
        if (has_local) ++l;
        if (has_incoming) ++i;
    }
}

bool covers_context(const Cell& cell, const Cell& other) {
    return std::ranges::all_of(other.context, [&](const Dot& entry) { return covers(cell, entry); });
}

/// True if each value of `side` is in `result`, or was replaced by a write that `other` has.
bool accounts_for(const Cell& result, const Cell& side, const Cell& other) {
    return std::ranges::all_of(side.siblings, [&](const Sibling& value) {
        const auto is_in = [&](const Cell& cell) {
            return std::ranges::binary_search(cell.siblings, value.dot, {}, &Sibling::dot);
        };
        return is_in(result) || (covers(other, value.dot) && !is_in(other));
    });
}

/// Does one side know all that the other does? Of what both have trimmed nothing can be said.
bool has_seen_all(const Cell& cell, const Cell& other) {
    return cell.floor == other.floor && covers_context(cell, other);
}

/// `bytes` keeps what is made here.
void merge_collections(Cell& result, const Cell& local, const Cell& incoming, size_t most, size_t* dropped,
                       Difference& difference, std::vector<std::string>& bytes) {
    const auto of_type = [](const Cell& cell, char type) { return collection_of_type(cell, static_cast<ValueType>(type)); };
    const bool may_have_expired = may_have_expired_additions(result);
    const auto ends = [&](const Cell& side, const Dot& dot) {
        return covers(side, dot) || (may_have_expired && is_expired_addition(result, dot));
    };
    for (char type = static_cast<char>(ValueType::list); type <= static_cast<char>(ValueType::stream); ++type) {
        const CollectionSide mine{of_type(local, type), [&](const Dot& dot) { return ends(local, dot); }};
        const CollectionSide theirs{of_type(incoming, type),
                                    [&](const Dot& dot) { return ends(incoming, dot); }};
        if (mine.collection.empty() && theirs.collection.empty()) continue;
        JoinedCollection joined = join_collections(mine, theirs, result, most, dropped);
        difference.from_local |= joined.differs_from_local;
        difference.from_incoming |= joined.differs_from_incoming;
        if (!joined.bytes.empty()) bytes.push_back(std::move(joined.bytes));
    }
    result.collections.assign(bytes.begin(), bytes.end());
}

Merged take(std::string& out, std::string_view incoming, bool own) {
    out.assign(incoming);
    set_own_flag(out, own);
    return Merged::taken;
}

enum class Newer : uint8_t { local, incoming, unclear };

Newer newer_plain(const PlainCell& local, const PlainCell& incoming) {
    if (!same_entry(local.dot, incoming.dot)) return Newer::unclear;
    if (local.dot.stamp == incoming.dot.stamp)
        return local.expiry_stamp < incoming.expiry_stamp ? Newer::incoming : Newer::local;
    if (local.expiry_stamp < incoming.dot.stamp) return Newer::incoming;
    if (incoming.expiry_stamp < local.dot.stamp) return Newer::local;
    return Newer::unclear;
}

/// True if the only writer of a key has deleted it, or has written it again after that.
bool succeeds_across_deletion(std::string_view local, std::string_view incoming) {
    const auto is_before = [](const Dot& a, const Dot& b) { return same_entry(a, b) && a.stamp < b.stamp; };
    if (const auto deletion = read_plain_tombstone(incoming)) {
        if (const auto plain = read_plain(local))
            return is_before({plain->dot.actor, plain->dot.birth, plain->expiry_stamp}, *deletion);
        const auto cell = read_valid_collected(local);
        return cell && cell->context.count == 1 && is_before(cell->context[0], *deletion);
    }
    const auto deletion = read_plain_tombstone(local);
    if (!deletion) return false;
    if (const auto plain = read_plain(incoming)) return is_before(*deletion, plain->dot);
    const auto cell = read_valid_collected(incoming);
    return cell && is_before(*deletion, cell->context[0]);
}

[[gnu::noinline]] Merged merge_general(std::string& out, std::string_view local_bytes,
                                       std::string_view incoming_bytes, size_t max_siblings,
                                       size_t* dropped) {
    Cell local = decode_valid_cell(local_bytes), incoming = decode_valid_cell(incoming_bytes);
    const bool has_collections = !local.collections.empty() || !incoming.collections.empty();
    if (has_collections) {
        // In health one side has seen all of the other: then it's the result, and no element is looked at.
        if (local_bytes.empty()) return take(out, incoming_bytes, mutant("birth-continued"));
        if (local_bytes.substr(1) == incoming_bytes.substr(1)) return Merged::unchanged;
        const bool knows_all = has_seen_all(local, incoming), is_known = has_seen_all(incoming, local);
        if (knows_all && !is_known) return Merged::unchanged;
        if (is_known && !knows_all) return take(out, incoming_bytes, local.own);
    }
    Cell result;
    Difference difference;
    std::vector<std::string> collections;
    result.own = local.own || mutant("birth-continued");
    result.floor = std::max(local.floor, incoming.floor);
    difference.from_local = local.floor < result.floor;
    difference.from_incoming = incoming.floor < result.floor;
    if (drop_overtaken_folds(local, incoming)) difference = {true, true};
    if (drop_overtaken_folds(incoming, local)) difference = {true, true};
    merge_latest(result.context, local.context, local, incoming.context, incoming, difference);
    if (result.floor != 0) {
        // Only of cells that nobody should have made: trim_cell() keeps the last entry.
        if (result.context.empty()) {
            const bool ours = ranks_before(last_entry(local), last_entry(incoming));
            result.context.push_back(last_entry(ours ? local : incoming));
            difference = {true, true};
        }
        drop_retired_totals(local, result.context);
        drop_retired_totals(incoming, result.context);
    }
    merge_latest(result.totals, local.totals, local, incoming.totals, incoming, difference);
    merge_siblings(result.siblings, local.siblings, local, incoming.siblings, incoming, difference);
    merge_siblings(result.expiries, local.expiries, local, incoming.expiries, incoming, difference);
    if (has_collections)
        merge_collections(result, local, incoming, max_siblings, dropped, difference, collections);
    const Cell& kept = !difference.from_local ? local : !difference.from_incoming ? incoming : result;
    TORC_CHECK(covers_context(kept, local) && covers_context(kept, incoming));  // Invariant 5
    TORC_CHECK(accounts_for(kept, local, incoming) && accounts_for(kept, incoming, local));  // Invariant 17
    Texts rebuilt;
    if (drop_expired_additions(result, rebuilt)) difference = {true, true};
    if (const size_t gone = drop_lowest_values(result, max_siblings); gone != 0) {
        difference = {true, true};
        if (dropped != nullptr) *dropped += gone;
    }
    if (!difference.from_local) return Merged::unchanged;
    if (!difference.from_incoming) return take(out, incoming_bytes, result.own);
    encode_cell(out, result);
    return Merged::joined;
}

}  // namespace

Merged merge_cells(std::string& out, std::string_view local, std::string_view incoming, size_t max_siblings,
                   size_t* dropped) {
    const auto new_plain = read_plain(incoming);
    if (mutant("merge-takes-incoming")) return take(out, incoming, false);
    if (local.empty() && new_plain) return take(out, incoming, mutant("birth-continued"));
    if (const auto present = new_plain ? read_plain(local) : std::nullopt) {
        switch (newer_plain(*present, *new_plain)) {
            case Newer::local:
                return Merged::unchanged;
            case Newer::incoming:
                return take(out, incoming, present->own);
            case Newer::unclear:
                break;
        }
    }
    if (succeeds_across_deletion(local, incoming)) return take(out, incoming, has_own_flag(local));
    const auto mine = read_valid_collected(local), theirs = mine ? read_valid_collected(incoming) : std::nullopt;
    if (theirs) {
        // As in merge_general().
        const bool knows_all = mine->context.covers(theirs->context), is_known = theirs->context.covers(mine->context);
        if (knows_all && !is_known) return Merged::unchanged;
        if (is_known && !knows_all) return take(out, incoming, mine->own);
    }
    return merge_general(out, local, incoming, max_siblings, dropped);
}

void append_replicated(std::string& to, std::string_view cell) {
    const size_t at = to.size();
    to.append(cell);
    if (!cell.empty()) to[at] = static_cast<char>(static_cast<uint8_t>(to[at]) & ~kCellOwn);
}

}  // namespace torc
