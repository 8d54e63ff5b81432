// Own writes. Which (actor, birth) a write belongs to is invariant 1: the present one of this copy
// when the copy says that it may be continued, otherwise a new one that begins with this write.
#include "repl/cell/cell_write.h"

#include <algorithm>

#include "base/check.h"
#include "base/mutant.h"
#include "base/scratch.h"
#include "repl/cell/blind_values.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_edit.h"
#include "repl/cell/paged_string.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collected_cell.h"
#include "repl/collection/collection.h"
#include "repl/collection/collection_edit.h"
#include "repl/collection/single_edit.h"
#include "repl/versions/cell_codec.h"
#include "types/hash/hash_value.h"
#include "types/hyperloglog.h"
#include "types/table/type_table.h"

namespace torc {

int64_t stored_expiry(int64_t at_ms, const WriteStamp& stamp) {
    if (stamp.adds_blindly()) return AdditionMark::encode(stamp.blind->at_ms);
    if (at_ms == kNoExpiry) return kNoExpiry;
    if (shown_expiry(at_ms) != at_ms) return kFirstProvisionalMs - 1;
    return std::clamp<int64_t>(at_ms, 0, INT64_MAX - 1);
}

void forget_end_of_key(Cell& cell) {
    erase_from(cell.expiries, [](const ExpirySibling& expiry) { return EndMark::has(expiry.at_ms); });
}

Dot issue_dot(Cell& cell, WriteStamp stamp) {
    if (stamp.split_began == 0) forget_end_of_key(cell);
    Dot* present = nullptr;
    if (cell.own || stamp.birth != 0) {
        // Sorted by birth, so the last one is the actor's present one. An entry that claims later stamps than
        // ours isn't ours, whoever sent it.
        for (Dot& entry : cell.context) {
            if (stamp.continues(entry)) present = &entry;
        }
    }
    cell.own |= !stamp.is_foreign;
    if (present != nullptr) {
        present->stamp = stamp.stamp;
        return *present;
    }
    Dot dot = stamp.first_dot();
    while (find_entry(cell.context, dot) != nullptr) --dot.birth;  // only a forger was here before
    cell.context.insert(std::ranges::lower_bound(cell.context, dot, entry_before), dot);
    return dot;
}

namespace {

void insert_sibling(Cell& cell, Sibling sibling) {
    const auto at = std::ranges::lower_bound(cell.siblings, sibling.dot, {}, &Sibling::dot);
    cell.siblings.insert(at, std::move(sibling));
}

void insert_expiry(Cell& cell, ExpirySibling expiry) {
    const auto at = std::ranges::lower_bound(cell.expiries, expiry.dot, {}, &ExpirySibling::dot);
    cell.expiries.insert(at, expiry);
}

void clear_expiries(Cell& cell) {
    erase_from(cell.expiries, [](const ExpirySibling& expiry) { return !EndMark::has(expiry.at_ms); });
}

/// What increments there were, a deletion keeps having seen.
void forget_strings(Cell& cell, const Dot& dot) {
    cell.siblings.clear();
    if (!cell.totals.empty())
        cell.siblings.push_back({dot, true, {}, {cell.totals.begin(), cell.totals.end()}});
}

/// The bytes of the collection that commands see, if it's one of these.
std::string_view shown_of_type(const Cell& cell, ValueType type) {
    Few<CollectionHead, 1> heads;
    for (const std::string_view collection : cell.collections) heads.push_back(*read_collection(collection));
    const CollectionHead* const shown = shown_collection(cell, {heads.data(), heads.size()});
    if (shown == nullptr || shown->type != type) return {};
    return cell.collections[static_cast<size_t>(shown - heads.data())];
}

/// Removes all expiries but those that keep a value or collection behind another, or hide totals, and
/// the mark of the key's last end.
void keep_expiries_that_rank(Cell& cell) {
    const bool has_rivals = cell.siblings.size() + cell.collections.size() + cell.totals.size() > 1;
    decltype(cell.expiries) kept;
    for (const ExpirySibling& expiry : cell.expiries)
        if ((has_rivals && AdditionMark::has(expiry.at_ms) && ranks_last(cell, expiry.dot)) ||
            (OverwriteMark::has(expiry.at_ms) && hides_totals(cell)) || EndMark::has(expiry.at_ms))
            kept.push_back(expiry);
    cell.expiries = std::move(kept);
}

void erase_provisional_expiries(Cell& cell) {
    erase_from(cell.expiries, [](const ExpirySibling& expiry) { return AdditionMark::has(expiry.at_ms); });
}

bool is_union(const Sibling& value) {
    return type_row(value.type).additions != nullptr || hll::is_hyperloglog(value.bytes);
}

/// Removes the siblings that the write's blind value replaces, and returns its log.
std::string make_room_for_blind_value(Cell& cell, const WriteStamp& stamp, ValueType type) {
    const auto is_replaced = [&stamp](const Sibling& value) {
        return value.dot.actor == stamp.actor && value.dot.stamp == stamp.blind->replaced_stamp;
    };
    const auto replaced = std::ranges::find_if(cell.siblings, is_replaced);
    const std::string_view log = replaced == cell.siblings.end() ? "" : replaced->log;
    erase_from(cell.siblings, [&](const Sibling& other) {
        return other.type != type || !is_union(other) || is_replaced(other);
    });
    return log_after_additions(type, log, stamp.blind->elements, stamp.stamp);
}

/// A hash that has ended with its last field gets no mark, since a new field would have kept it.
void mark_end_of_key(Cell& cell, const CellView& expired, const Dot& dot) {
    if (expired.key_expire_at_ms() != expired.expire_at_ms()) return;
    forget_end_of_key(cell);
    insert_expiry(cell, {dot, EndMark::encode(expired.expire_at_ms())});
}

/// True if another node may be adding to the key without knowing its expiry.
bool takes_additions(const Cell& cell) {
    return (!cell.collections.empty() && !read_string_head(cell)) ||
           std::ranges::any_of(cell.siblings, is_union);
}

bool may_continue(const PlainCell& old, WriteStamp stamp) {
    return old.own && stamp.continues({old.dot.actor, old.dot.birth, old.expiry_stamp});
}

bool add(std::string& out, std::string_view old, WriteStamp stamp, const Decimal& amount) {
    stamp.intent.kind = Intent::increment;
    Cell cell = decode_valid_cell(old);
    // A total that a blind SET hides would count whole again if it grew.
    stamp.least_birth = totals_hidden_before(cell);
    if (stamp.stamp <= stamp.least_birth) return false;
    // An expiry that a race left on a deleted key isn't this new key's.
    if (winning_value(cell) == nullptr && !has_unseen(cell, nullptr) && cell.collections.empty())
        clear_expiries(cell);
    const Dot dot = issue_dot(cell, stamp);
    const auto at = std::ranges::lower_bound(cell.totals, dot, entry_before, &Total::dot);
    if (at == cell.totals.end() || !same_entry(at->dot, dot)) {
        cell.totals.insert(at, {dot, amount});
    } else {
        at->dot = dot;
        if (!add_decimal(at->amount, amount)) return false;
    }
    encode_cell(out, cell);
    return true;
}

/// write_record() for what commands mostly do: the next version of a cell that is one collection. False where it's
/// something else.
bool write_next(std::string& out, std::string_view old, WriteStamp stamp, ValueType type,
                std::string_view record, int64_t at_ms, std::string* edit) {
    const auto cell = read_valid_collected(old);
    const auto entry = cell && cell->type == type ? continued_entry(*cell, stamp) : std::nullopt;
    if (!entry) return false;
    const NextWrite write{*entry, stamp.stamp, at_ms};
    const SingleChange change(type, cell->record, record, SingleChange::Source::own);
    const Intent intent = change.come ? stamp.intent.of(change.come->name) : Intent::store;
    if (edit_single(out, *cell, write, change, record, intent)) {
        if (edit != nullptr && change.has_description()) write_edit(*edit, *cell, write, change, intent, out);
        return true;
    }
    static thread_local std::string collection;
    collection.clear();
    if (!edit_collection(collection, cell->head(), record, write.dot(*cell), stamp)) return false;
    write_collected(out, *cell, write, collection);
    release_if_large(collection);
    return true;
}

}  // namespace

void replace_expiries(Cell& cell, const ExpirySibling& expiry) {
    if (AdditionMark::has(expiry.at_ms))
        erase_from(cell.expiries, [&expiry](const ExpirySibling& other) {
            return AdditionMark::has(other.at_ms) && same_entry(other.dot, expiry.dot);
        });
    else
        clear_expiries(cell);
    insert_expiry(cell, expiry);
}

void cover_all_but_collection(Cell& cell, const Dot& dot, int64_t expire_at_ms) {
    forget_strings(cell, dot);
    const bool has_none = std::ranges::all_of(cell.expiries, EndMark::has, &ExpirySibling::at_ms);
    if (AdditionMark::has(expire_at_ms) || has_none || effective_expiry(cell) != expire_at_ms)
        return replace_expiries(cell, {dot, expire_at_ms});
    erase_provisional_expiries(cell);
}

void write_value(std::string& out, std::string_view old, WriteStamp stamp, std::string_view value,
                 int64_t expire_at_ms, ValueType type) {
    int64_t at_ms = stored_expiry(expire_at_ms, stamp);
    if (stamp.blind != nullptr && !stamp.blind->adds) at_ms = expiry_of_overwrite(at_ms);
    const bool is_string = type == ValueType::string;
    PlainCell plain{.own = !stamp.is_foreign,
                    .dot = stamp.first_dot(),
                    .expiry_stamp = stamp.stamp,
                    .expire_at_ms = at_ms,
                    .value = value};
    const bool stays_plain = is_string && !stamp.adds_blindly();
    if (stays_plain && old.empty()) return write_plain(out, plain);
    if (const auto present = read_plain(old); stays_plain && present && may_continue(*present, stamp)) {
        plain.own = true;
        plain.dot.birth = present->dot.birth;
        return write_plain(out, plain);
    }
    Cell cell = decode_valid_cell(old);
    if (winning_value(cell) == nullptr) clear_expiries(cell);  // they were those of a deleted key
    const Dot dot = issue_dot(cell, stamp);
    std::string log;
    if (stamp.adds_blindly() && stamp.blind->keeps_values)
        log = make_room_for_blind_value(cell, stamp, type);
    else
        cell.siblings.clear();
    cell.collections.clear();
    insert_sibling(cell, {dot, false, value, {cell.totals.begin(), cell.totals.end()}, type, log});
    replace_expiries(cell, {dot, at_ms});
    encode_cell(out, cell);
}

void write_record(std::string& out, std::string_view old, WriteStamp stamp, ValueType type,
                  std::string_view record, int64_t expire_at_ms, std::string* edit) {
    const int64_t at_ms = stored_expiry(expire_at_ms, stamp);
    // The cell alone tells the key's expiry.
    std::string without_expiry;
    if (type == ValueType::hash && hash_end(record)) record = without_expiry = with_key_expiry(record, kNoExpiry);
    if (!needs_whole_collection(type, stamp) && write_next(out, old, stamp, type, record, at_ms, edit))
        return;
    Cell cell = decode_valid_cell(old);
    const std::string_view before = shown_of_type(cell, type);
    const Dot dot = issue_dot(cell, stamp);
    std::string collection;
    write_collection(collection, before, type, record, dot, stamp);
    cell.collections = {collection};
    if (before.empty()) clear_expiries(cell);
    cover_all_but_collection(cell, dot, at_ms);
    encode_cell(out, cell);
}

void write_delete(std::string& out, std::string_view old, WriteStamp stamp, bool has_expired) {
    Cell cell = decode_valid_cell(old);
    const Dot dot = issue_dot(cell, stamp);
    if (!has_expired || !takes_additions(cell))
        clear_expiries(cell);
    else if (stamp.split_began != 0 && !mutant("end-of-key-unmarked"))
        mark_end_of_key(cell, CellView::of_valid(old), dot);
    cell.collections.clear();
    forget_strings(cell, dot);
    encode_cell(out, cell);
}

/// The deletion pretends not to have seen the blind writers. The merge then keeps what they added after its
/// mark.
void write_end_of_key(std::string& out, std::string_view old, WriteStamp stamp) {
    const Cell expired = decode_valid_cell(old);
    Cell deletion;
    for (const Dot& entry : expired.context)
        if (!has_added_blindly(expired, entry)) deletion.context.push_back(entry);
    deletion.totals = expired.totals;
    drop_retired_totals(deletion, deletion.context);
    const Dot dot = issue_dot(deletion, stamp);
    forget_strings(deletion, dot);
    insert_expiry(deletion, {dot, EndMark::encode(effective_expiry(expired))});
    std::string bytes;
    encode_cell(bytes, deletion);
    merge_cells(out, old, bytes, SIZE_MAX);
}

void write_expiry(std::string& out, std::string_view old, WriteStamp stamp, int64_t expire_at_ms) {
    const int64_t at_ms = stored_expiry(expire_at_ms, stamp);
    if (auto present = read_plain(old); present && may_continue(*present, stamp)) {
        present->expiry_stamp = stamp.stamp;
        present->expire_at_ms = at_ms;
        return write_plain(out, *present);
    }
    Cell cell = decode_valid_cell(old);
    const Dot dot = issue_dot(cell, stamp);
    keep_expiries_that_rank(cell);
    insert_expiry(cell, {dot, at_ms});
    encode_cell(out, cell);
}

bool write_add(std::string& out, std::string_view old, WriteStamp stamp, int64_t amount) {
    return add(out, old, stamp, {amount, 0});
}

bool write_add_decimal(std::string& out, std::string_view old, WriteStamp stamp, long double amount) {
    const auto decimal = decimal_of(amount);
    return decimal && add(out, old, stamp, *decimal);
}

bool write_sum(std::string& out, std::string_view old, WriteStamp stamp, std::string_view sum) {
    const CellView view = old.empty() ? CellView() : CellView::of_valid(old);
    std::string old_text, new_text;
    const auto before = view.exists() ? parse_rounded(view.value(old_text)) : Decimal{};
    auto amount = parse_decimal(sum);
    return before && amount && subtract_decimal(*amount, *before) && add(out, old, stamp, *amount) &&
           CellView::of_valid(out).value(new_text) == sum;
}

void write_resolved(std::string& out, std::string_view old, WriteStamp stamp, std::string_view value,
                    int64_t expire_at_ms, Context seen, size_t max_siblings, ValueType type) {
    Cell cell = decode_valid_cell(old);
    // Under such a floor this write and all later ones would count as ended.
    if (seen.floor >= stamp.stamp) seen.floor = 0;
    erase_from(cell.siblings, [&](const Sibling& sibling) { return seen.covers(sibling.dot); });
    erase_from(cell.expiries, [&](const ExpirySibling& expiry) { return seen.covers(expiry.dot); });
    erase_from(cell.collections, [&](std::string_view collection) {
        return std::ranges::all_of(read_collection(collection)->writers, [&](const Dot& dot) { return seen.covers(dot); });
    });
    // What was read may be more than this copy has: from here on it counts as seen here too.
    Context known = context_of(cell);
    known.join(seen);
    cell.context.assign(known.entries.begin(), known.entries.end());
    cell.totals.assign(known.totals.begin(), known.totals.end());
    cell.floor = known.floor;
    const Dot dot = issue_dot(cell, stamp);
    insert_sibling(cell, {dot, false, value, std::move(seen.totals), type});
    if (cell.floor != 0) drop_retired_totals(cell, cell.context);
    insert_expiry(cell, {dot, stored_expiry(expire_at_ms, stamp)});
    drop_lowest_values(cell, max_siblings);
    encode_cell(out, cell);
}

}  // namespace torc
