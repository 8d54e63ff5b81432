#include "tools/restore/past_value.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "keyspace/cells/sorted_set_repair.h"
#include "keyspace/cells/torn_values.h"
#include "keyspace/stored_pages.h"
#include "repl/paged/paged_cell.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"

namespace torc {
namespace {

using PastState = PastValue::State;

std::optional<StoredPages> pages_of_copy(const KeyCopy& copy) {
    const auto owner = page_owner(copy.type, copy.value);
    if (!owner) return std::nullopt;
    Store& store = copy.node->store();
    const PagePlace home = store.home_of_pages({copy.db, copy.slot}, owner->collection);
    return std::optional<StoredPages>(std::in_place, store, home.slot, owner->collection,
                                      &copy.repaired_pages, home.db);
}

bool is_unreadable(const KeyCopy& copy) {
    return copy.is_damaged || (copy.type == ValueType::cell && !CellView::parse(copy.value));
}

void repair_if_sorted_set(KeyCopy& copy) {
    if (!copy.node->possible_faults().broken_sorted_sets) return;
    std::optional<StoredPages> stored = pages_of_copy(copy);
    if (!stored) return;
    ChangedPages pages(*stored, page_owner(copy.type, copy.value)->collection);
    if (auto root = repair_sorted_set(copy.type, copy.value, pages)) {
        copy.value = *std::move(root);
        copy.repaired_pages = pages.changes();
    }
}

bool may_be_torn(const KeyCopy& copy) {
    return copy.node->possible_faults().torn_values;
}

bool is_torn(const KeyCopy& copy) {
    if (!may_be_torn(copy)) return false;
    std::optional<StoredPages> pages = pages_of_copy(copy);
    return pages && is_torn_value(copy.type, copy.value, *pages);
}

bool has_passed(int64_t expire_at_ms, int64_t ms) {
    return expire_at_ms != kNoExpiry && expire_at_ms <= ms;
}

/// Throws ReadOnlyPages::Missing.
PastValue value_of_record(const StoredKey& key, PageSet* pages, const ValueTerms& terms) {
    if (has_passed(key.expire_at_ms, terms.moment_ms)) return {PastState::absent};
    if (has_passed(key.expire_at_ms, terms.now_ms)) return {PastState::expired};
    if (key.type == ValueType::string)
        return {PastState::present, true, std::string(key.value), key.expire_at_ms};
    // Sent in pieces, it would end up in many pages, which GET can't read if they exceed maxmemory.
    if (key.type == kLargeString && pages != nullptr && LargeString::is_in_one_page(key.value))
        return {PastState::present, true, std::string(pages->read(0)), key.expire_at_ms};
    uint64_t expired_fields = 0;
    if (key.type == ValueType::hash && has_expiring_fields(key.value)) {
        uint64_t fields = 0;
        HashValue(key.value, terms.moment_ms, pages).walk([&](const HashField& field) {
            ++fields;
            expired_fields += has_passed(field.expire_at_ms, terms.now_ms) ? 1 : 0;
        });
        if (fields == expired_fields) return {fields == 0 ? PastState::absent : PastState::expired};
    }
    auto dumped = dump_stored(key, pages, terms.now_ms, terms.compress);
    if (!dumped) return {PastState::damaged};
    return {PastState::present, false, std::move(dumped->payload), dumped->expire_at_ms, expired_fields};
}

PastValue value_of_cell(std::string_view cell, PageSet* pages, const ValueTerms& terms) {
    const CellView view = CellView::of_valid(cell);
    if (!view.exists()) return {PastState::absent};
    ShownValue shown(view, pages);
    PastValue value = value_of_record(shown.key(), shown.pages(), terms);
    value.expire_at_ms = view.key_expire_at_ms();
    value.digest = view.digest();
    return value;
}

PastValue value_of_copy(const KeyCopy& copy, const ValueTerms& terms) {
    std::optional<StoredPages> stored = pages_of_copy(copy);
    StoredPages* const pages = stored ? &*stored : nullptr;
    try {
        if (copy.type == ValueType::cell) return value_of_cell(copy.value, pages, terms);
        return value_of_record({copy.db, copy.slot, copy.type, copy.value, copy.expire_at_ms}, pages, terms);
    } catch (const ReadOnlyPages::Missing&) {
        return {PastState::damaged};
    }
}

std::optional<std::string> whole_cell_of(const KeyCopy& copy) {
    std::optional<StoredPages> pages = pages_of_copy(copy);
    try {
        return pages ? whole_cell(copy.value, *pages) : copy.value;
    } catch (const ReadOnlyPages::Missing&) {
        return std::nullopt;
    }
}

/// True if merging `other` into `copy` would change nothing. A node that has only just become a cluster's may
/// still have plain values, and then any copy will do.
bool includes_copy(const KeyCopy& copy, const KeyCopy& other) {
    if (&copy == &other || copy.type != ValueType::cell || other.type != ValueType::cell) return true;
    if (CellView::of_valid(copy.value).digest() == CellView::of_valid(other.value).digest()) return true;
    return is_paged_cell(copy.value) && has_all_of(copy.value, other.value) &&
           !has_all_of(other.value, copy.value);
}

PastValue value_of_merged(const std::vector<KeyCopy>& copies, const ValueTerms& terms) {
    std::string merged, next;
    for (const KeyCopy& copy : copies) {
        const auto whole = copy.type == ValueType::cell ? whole_cell_of(copy) : std::nullopt;
        if (whole && merge_cells(next, merged, *whole, SIZE_MAX) != Merged::unchanged) merged.swap(next);
    }
    return merged.empty() ? PastValue{PastState::damaged} : value_of_cell(merged, nullptr, terms);
}

}  // namespace

bool take_plain_string(const RecordView& record, const ValueTerms& terms, PastValue& into) {
    if (record.type != ValueType::string || record.value_damaged ||
        has_passed(record.expire_at_ms, terms.now_ms))
        return false;
    into.state = PastState::present;
    into.is_string = true;
    into.bytes.assign(record.value);
    into.expire_at_ms = record.expire_at_ms;
    into.expired_fields = 0;
    return true;
}

PastValue past_value_of(const StoredKey& key, PageSet* pages, const ValueTerms& terms) {
    return value_of_record(key, pages, terms);
}

PastValue past_value_of(std::vector<KeyCopy> copies, const ValueTerms& terms) {
    std::erase_if(copies, is_unreadable);
    std::ranges::for_each(copies, repair_if_sorted_set);
    std::erase_if(copies, is_torn);
    // Such a node's copy may have an older page that no check notices.
    std::ranges::stable_partition(copies, std::not_fn(may_be_torn));
    // As a rule one copy has all that the others have, and only its pages need be read.
    for (const KeyCopy& copy : copies) {
        if (!std::ranges::all_of(copies, [&](const KeyCopy& other) { return includes_copy(copy, other); }))
            continue;
        if (PastValue value = value_of_copy(copy, terms); value.state != PastState::damaged) return value;
    }
    return value_of_merged(copies, terms);
}

}  // namespace torc
