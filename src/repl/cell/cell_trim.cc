#include "repl/cell/cell_trim.h"

#include <algorithm>

#include "base/check.h"
#include "base/mutant.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_write.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collection.h"
#include "repl/versions/cell_codec.h"

namespace torc {
namespace {

/// Does something in the cell bear a dot of this entry?
bool names_something(const Cell& cell, const Dot& entry) {
    const auto is_named = [&](const auto& part) { return same_entry(part.dot, entry); };
    const auto names_it = [&](std::string_view collection) {
        return find_entry(read_collection(collection)->writers, entry) != nullptr;
    };
    return std::ranges::any_of(cell.siblings, is_named) || std::ranges::any_of(cell.expiries, is_named) ||
           std::ranges::any_of(cell.collections, names_it);
}

/// Does the entry's total add something to what is shown? What a delete has seen counts no more, whatever
/// value is beside it.
bool counts(const Cell& cell, const Dot& entry) {
    const Total* const total = find_total(cell.totals, entry);
    if (total == nullptr) return false;
    const auto has_seen = [&](const Sibling& sibling) {
        const Total* const seen = find_total(sibling.saw, entry);
        return seen != nullptr && seen->dot.stamp >= total->dot.stamp;
    };
    bool has_value = false;
    for (const Sibling& sibling : cell.siblings) {
        if (sibling.nil && has_seen(sibling)) return false;
        has_value |= !sibling.nil;
    }
    return !has_value ||
           !std::ranges::all_of(cell.siblings, [&](const Sibling& s) { return s.nil || has_seen(s); });
}

/// True if nothing but its total keeps an entry from being retired. All replicas must have the siblings,
/// since a concurrent write drops the fold, and so whatever that has replaced.
bool may_fold_counter(const Cell& cell, const FoldTests& tests) {
    const auto keeps_its_entry = [&](const Total& total) {
        const Dot* const entry = find_entry(cell.context, total.dot);
        return counts(cell, *entry) && !names_something(cell, *entry) && tests.may_retire(*entry);
    };
    return std::ranges::any_of(cell.totals, keeps_its_entry) &&
           std::ranges::all_of(cell.siblings, tests.is_everywhere, &Sibling::dot);
}

}  // namespace

Stamp floor_of(std::string_view cell) {
    if (cell.size() < 9) return 0;
    const auto first = static_cast<uint8_t>(cell[0]);
    const unsigned form = first & 0xf0;
    const bool may_have_one = form == kGeneralForm || form == kCollectedForm;
    return may_have_one && (first & kCellHasFloor) != 0 ? load_le<uint64_t>(cell.data() + 1) : 0;
}

bool hides_live_parts(std::string_view local_bytes, std::string_view incoming_bytes) {
    if (floor_of(local_bytes) == 0) return false;
    const Cell local = decode_valid_cell(local_bytes), incoming = decode_valid_cell(incoming_bytes);
    const auto is_hidden = [&](const auto& part) { return has_retired(local, part.dot); };
    const auto hides_elements = [&](std::string_view collection) {
        return std::ranges::any_of(read_collection(collection)->writers,
                                   [&](const Dot& writer) { return has_retired(local, writer); });
    };
    return std::ranges::any_of(incoming.siblings, is_hidden) ||
           std::ranges::any_of(incoming.totals, is_hidden) ||
           std::ranges::any_of(incoming.collections, hides_elements);
}

size_t listed_entries(std::string_view cell) {
    ByteReader from(cell);
    const auto first = from.fixed<uint8_t>();
    if ((first & 0xf0) != kGeneralForm && (first & 0xf0) != kCollectedForm) return 1;
    if ((first & kCellHasFloor) != 0) (void)from.fixed<uint64_t>();
    const uint64_t count = from.varint();
    return from.ok() ? count : 1;
}

bool trim_cell(std::string& out, std::string_view cell_bytes, const EntryTest& may) {
    Cell cell = decode_valid_cell(cell_bytes);
    const size_t before = cell.context.size();
    Stamp floor = cell.floor;
    // A context lists something. The last one that was written to stays, for whoever else trims keeps it,
    // too.
    const Dot last = last_entry(cell);
    const auto retires = [&](const Dot& entry) {
        if (entry == last || names_something(cell, entry) || counts(cell, entry) || !may(entry)) return false;
        floor = std::max(floor, entry.birth);
        return true;
    };
    erase_from(cell.context, retires);
    if (cell.context.size() == before) return false;
    TORC_CHECK(!cell.context.empty());  // Invariant 16
    cell.floor = floor;
    drop_retired_totals(cell, cell.context);
    encode_cell(out, cell);
    return true;
}

bool write_fold(std::string& out, std::string_view cell_bytes, WriteStamp stamp, const FoldTests& tests) {
    Cell cell = decode_valid_cell(cell_bytes);
    const CellView view = CellView::of_valid(cell_bytes);
    if (!view.exists() || view.siblings() > 1) return false;
    if (view.type() == ValueType::string && !may_fold_counter(cell, tests)) return false;
    const Dot dot = issue_dot(cell, stamp);
    std::string folded;
    if (view.type() == ValueType::string) {
        cell.siblings = {{.dot = dot,
                          .bytes = view.value(folded),
                          .saw = {cell.totals.begin(), cell.totals.end()},
                          .is_fold = !mutant("fold-undoes-removal")}};
    } else {
        if (cell.collections.size() != 1 || !fold_totals(folded, cell.collections[0], dot, tests))
            return false;
        cell.collections = {folded};
    }
    encode_cell(out, cell);
    // Expiries that a blind SET has overridden count again once a later value replaces that SET's.
    return CellView::of_valid(out).expire_at_ms() == view.expire_at_ms();
}

}  // namespace torc
