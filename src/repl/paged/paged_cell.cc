#include "repl/paged/paged_cell.h"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <vector>

#include "base/scratch.h"
#include "repl/cell/blind_values.h"
#include "repl/cell/cell_write.h"
#include "repl/cell/paged_string.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collected_cell.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/racing_groups.h"
#include "repl/paged/delta_replay.h"
#include "repl/paged/element_history.h"
#include "repl/versions/cell_codec.h"
#include "types/common/read_only_pages.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

class ViewedPages final : public ReadOnlyPages {
  public:
    explicit ViewedPages(const PageViews& pages) : pages_(pages) {}

    std::string_view read(PageNumber page) override {
        if (page >= pages_.size() || !pages_[page]) throw Missing{};
        return *pages_[page];
    }

  private:
    const PageViews& pages_;
};

/// The head after the deltas, whose dots are in the cell's context and whose changes have made `record`.
bool advance_head(std::string& out, Cell& cell, CellPages& pages, std::string_view record,
                  std::span<const CellDelta> deltas) {
    if (!std::ranges::all_of(deltas, &CellDelta::is_in_split)) forget_end_of_key(cell);
    if (read_string_head(cell)) {
        for (const CellDelta& delta : deltas) advance_string_head(out, cell, record, pages.elements, delta);
        return true;
    }
    ElementHistory history(*read_collection(cell.collections[0]), load_le<uint64_t>(cell.paged_tail.data()),
                           pages.history);
    for (const CellDelta& delta : deltas) {
        if (!history.apply(delta)) return false;
        cover_all_but_collection(cell, delta.dot, delta.expire_at_ms);
    }
    encode_collection_head(out, cell, history, record);
    return true;
}

/// The pages of the elements, with a bound that covers those of the history too.
PageOwner pages_of_both(std::string_view record, ElementHistory& history) {
    PageOwner pages = *page_owner(ValueType::list, record);
    pages.bound = std::max(pages.bound, page_owner(ValueType::list, history.record())->bound);
    return pages;
}

/// advance_head() without decoding the head, for deltas that all continue one entry of its context. Only the
/// last one may change the expiry.
bool advance_collected_head(std::string& out, std::string_view head, const CollectedCell& old, size_t entry,
                            CellPages& pages, std::string_view record, std::span<const CellDelta> deltas) {
    ElementHistory history(old.head(), cell_weight(head), pages.history);
    for (const CellDelta& delta : deltas)
        if (!history.apply(delta)) return false;
    static thread_local std::string collection;
    history.write(collection, record);
    std::array<char, kPagedTailSize> tail{};
    write_paged_tail(tail.data(), history.ledger().weight(), pages_of_both(record, history));
    out.clear();
    ByteWriter to(out, max_head_bytes(old) + collection.size() + tail.size());
    write_cell_head(to, old, {entry, deltas.back().dot.stamp, deltas.back().expire_at_ms},
                    old.own ? kCellPaged | kCellOwn : kCellPaged);
    to.text(collection);
    to.bytes({tail.data(), tail.size()});
    release_if_large(collection);
    return true;
}

/// The entry for advance_collected_head(), if the deltas suit it.
std::optional<size_t> entry_continued_by(const CollectedCell& head, std::span<const CellDelta> deltas) {
    size_t entry = 0;
    while (entry < head.context.count && !same_entry(head.context[entry], deltas.front().dot)) ++entry;
    if (entry == head.context.count) return std::nullopt;
    Dot latest = head.context[entry];
    for (const CellDelta& delta : deltas) {
        if (!same_entry(delta.dot, latest) || delta.dot.stamp <= latest.stamp) return std::nullopt;
        if (AdditionMark::has(delta.expire_at_ms)) return std::nullopt;
        if (delta.expire_at_ms != head.expire_at_ms && &delta != &deltas.back()) return std::nullopt;
        latest = delta.dot;
    }
    return entry;
}

/// Loads the pages of each delta's first element and of its dot, so that their cache misses overlap.
void prefetch_changed(const CollectedCell& head, CellPages& pages, std::span<const CellDelta> deltas) {
    if (head.type == ValueType::list || head.type == ValueType::stream) return;
    ElementChange change;
    for (const CellDelta& delta : deltas) {
        if (ByteReader from(delta.changes); !read_change(from, change)) continue;
        prefetch_element(head.type, head.record, pages.elements, change.element.name);
        ElementHistory::prefetch(head, pages.history, change.element.name);
    }
    pages.all.load_prefetched();
}

/// False if the context covers one of the deltas already.
bool add_to_context(Cell& cell, std::span<const CellDelta> deltas) {
    for (const CellDelta& delta : deltas) {
        if (covers(cell, delta.dot)) return false;
        const auto entry = std::ranges::lower_bound(cell.context, delta.dot, entry_before);
        if (entry != cell.context.end() && same_entry(*entry, delta.dot))
            *entry = delta.dot;
        else
            cell.context.insert(entry, delta.dot);
    }
    return true;
}

void add_all(ElementHistory& history, const CollectionHead& whole) {
    const Elements elements(whole.type, whole.record);
    std::vector<Atom> beside;
    read_beside(whole, beside);
    std::unordered_map<std::string_view, std::vector<Atom>> by_name;
    for (const Atom& atom : beside) by_name[owning_name(whole.type, atom)].push_back(atom);
    const std::vector<Atom> shown = read_shown(whole, elements.all());
    history.fill(shown.size(), [&](size_t index) {
        const Atom& atom = shown[index];
        HistoryEntry entry{atom, atom.element.name.size() + atom.element.value.size()};
        if (!by_name.empty() && whole.type != ValueType::list)
            if (auto others = by_name.extract(atom.element.name)) entry.beside = std::move(others.mapped());
        return entry;
    });
}

bool module_value_wants_pages(const CellView& view, uint64_t min_weight) {
    const uint64_t min_bytes = min_weight * type_row(view.type()).paging_percent / 100;
    if (view.siblings() != 1 || view.bytes().size() < min_bytes || is_paged_cell(view.bytes())) return false;
    return can_move_string_to_pages(decode_valid_cell(view.bytes()));
}

bool lacks_some(const Cell& cell, const Cell& other) {
    return cell.floor < other.floor ||
           std::ranges::any_of(
               other.context, [&](const Dot& entry) { return !covers(cell, entry); }) ||
           std::ranges::any_of(cell.context, [&](const Dot& entry) { return has_retired(other, entry); });
}

}  // namespace

bool is_one_collection(const Cell& cell) {
    return cell.collections.size() == 1 && winning_value(cell) == nullptr && !has_unseen(cell, nullptr);
}

void encode_collection_head(std::string& out, Cell& cell, ElementHistory& history, std::string_view record) {
    static thread_local std::string collection;
    history.write(collection, record);
    encode_head(out, cell, collection, history.ledger().weight(), pages_of_both(record, history));
    release_if_large(collection);
}

std::string renamed_head(std::string_view head, uint64_t collection) {
    std::string renamed(head);
    // Each record that names the pages holds the collection's number after its first byte.
    const auto rename = [&](const char* record) {
        store_le(renamed.data() + (record - head.data()) + 1, collection);
    };
    rename(head.end() - PageOwner::kBytes);
    const Cell cell = decode_valid_cell(head);
    if (const auto string = read_string_head(cell)) {
        rename(string->record.data());
        return renamed;
    }
    const CollectionHead paged = *read_collection(cell.collections[0]);
    const PageViews none;
    ViewedPages pages(none);
    rename(paged.record.data());
    rename(paged.dots.end() - ElementHistory(paged, cell_weight(head), pages).record().size());
    return renamed;
}

bool wants_pages(const CellView& view, uint64_t min_weight) {
    if (view.has_late_additions()) return false;  // write_end_of_key() needs the whole cell
    if (is_module_type(view.type())) return module_value_wants_pages(view, min_weight);
    constexpr size_t kMinElementBytes = 4;  // with its dot
    const uint64_t max_weight = view.bytes().size() * (1 + kElementWeight / kMinElementBytes);
    if (view.type() == ValueType::string || max_weight < min_weight || is_paged_cell(view.bytes()))
        return false;
    const bool keeps_order = view.type() == ValueType::list || view.type() == ValueType::stream;
    if (min_weight != 0 && !keeps_order && !has_outgrown(view.type(), *view.plain_value())) return false;
    const auto is_heavy = [&](size_t elements, std::string_view record) {
        if (min_weight == 0) return true;
        if (record.size() + elements * kElementWeight < min_weight) return false;
        // A single element changes only as a whole, unless it is a field with an expiry.
        return elements > 1 || (view.type() == ValueType::hash && has_expiring_fields(record));
    };
    if (view.elements() != 0) return is_heavy(view.elements(), *view.plain_value());
    const Cell cell = decode_valid_cell(view.bytes());
    if (!is_one_collection(cell)) return false;
    const CollectionHead head = *read_collection(cell.collections[0]);
    return is_heavy(head.elements, head.record);
}

bool is_too_large_for_blind_value(const CellView& view) {
    constexpr uint64_t kMaxBytes = uint64_t{2} << 20;
    if (cell_weight(view.bytes()) <= kMaxBytes) return false;
    return is_paged_cell(view.bytes()) ? type_row(view.type()).additions != nullptr
                                       : logged_bytes(decode_valid_cell(view.bytes())) > kMaxBytes;
}

bool move_to_pages(std::string& out, std::string_view key, std::string_view whole, PageSet& pages) {
    Cell cell = decode_valid_cell(whole);
    pages.write(kPageOfKey, key);
    CellPages shares(pages);
    if (cell.collections.empty()) return move_string_to_pages(out, cell, shares.elements);
    if (!is_one_collection(cell)) return false;
    const CollectionHead head = *read_collection(cell.collections[0]);
    ElementHistory history(head.type, shares.history);
    add_all(history, head);
    if (history.ledger().sum() != head.sum) return false;
    encode_collection_head(out, cell, history, record_in_pages(head.type, head.record, shares.elements));
    return true;
}

std::optional<std::string> whole_cell(std::string_view head, PageSet& pages) {
    Cell cell = decode_valid_cell(head);
    CellPages shares(pages);
    if (read_string_head(cell)) return whole_string_cell(cell, shares.elements);
    const CollectionHead paged = *read_collection(cell.collections[0]);
    const ValueType type = paged.type;
    const std::string record = record_out_of_pages(type, paged.record, shares.elements);
    const Elements elements(type, record);  // in the record's order
    ElementHistory history(paged, cell_weight(head), shares.history);
    const auto atoms = history.atoms_of(elements.all());
    if (!atoms) return std::nullopt;
    std::string collection, whole;
    append_collection(collection, type, atoms->shown, atoms->beside, record);
    if (const auto made = read_collection(collection); !made || made->sum != paged.sum) return std::nullopt;
    cell.collections[0] = collection;
    cell.paged_tail = {};
    encode_cell(whole, cell);
    return whole;
}

std::optional<std::string> whole_cell(std::string_view head, const PageViews& pages) {
    ViewedPages viewed(pages);
    try {
        return whole_cell(head, viewed);
    } catch (const ViewedPages::Missing&) {
        return std::nullopt;
    }
}

std::optional<CellDelta> write_paged(std::string& out, const CellView& head, CellPages& pages,
                                     const PagedWrite& write, CellView* made) {
    const Intent intent = write.stamp.intent.kind;
    CellDelta delta{{},
                    head.digest(),
                    0,
                    stored_expiry(write.expire_at_ms, write.stamp),
                    write.changes,
                    write.stamp.split_began != 0,
                    intent == Intent::increment || intent == Intent::set_expiry ||
                        (head.type() == ValueType::list && write.stamp.may_name_places)};
    const auto old = write.stamp.adds_blindly() ? std::nullopt : read_valid_collected(head.bytes());
    if (const auto entry = old ? continued_entry(*old, write.stamp) : std::nullopt) {
        delta.dot = NextWrite{*entry, write.stamp.stamp}.dot(*old);
        if (!advance_collected_head(out, head.bytes(), *old, *entry, pages, write.record, {&delta, 1}))
            return std::nullopt;
    } else {
        Cell cell = decode_valid_cell(head.bytes());
        delta.dot = issue_dot(cell, write.stamp);
        if (!advance_head(out, cell, pages, write.record, {&delta, 1})) return std::nullopt;
    }
    CellView next = CellView::of_valid(out);
    next.keep_digest();
    delta.digest_after = next.digest();
    if (made != nullptr) *made = next;
    return delta;
}

DeltaFit fit_of(const CellDelta& delta, const std::optional<CellView>& cell) {
    if (!cell) return DeltaFit::unlike;
    if (cell->digest() == delta.digest_before) return DeltaFit::next;
    return covers(decode_valid_cell(cell->bytes()), delta.dot) ? DeltaFit::known : DeltaFit::unlike;
}

bool apply_deltas(std::string& out, const CellView& head, PageSet& pages, std::span<const CellDelta> deltas) {
    static thread_local std::string record;
    release_if_large(record);
    const ValueType type = head.type() == ValueType::string ? kLargeString : head.type();
    CellPages shares(pages);
    const auto replay = [&] {
        return replay_changes(record, type, *head.plain_value(), shares.elements, deltas);
    };
    const auto old = read_valid_collected(head.bytes());
    if (const auto entry = old ? entry_continued_by(*old, deltas) : std::nullopt) {
        prefetch_changed(*old, shares, deltas);
        if (!replay() || !advance_collected_head(out, head.bytes(), *old, *entry, shares, record, deltas))
            return false;
    } else {
        Cell cell = decode_valid_cell(head.bytes());
        if (!add_to_context(cell, deltas) || !replay() || !advance_head(out, cell, shares, record, deltas))
            return false;
    }
    const auto made = CellView::parse(out);
    return made && made->digest() == deltas.back().digest_after;
}

bool has_all_of(std::string_view cell, std::string_view other) {
    return !lacks_some(decode_valid_cell(cell), decode_valid_cell(other));
}

std::optional<Merged> merge_by_contexts(std::string& out, std::string_view head, const CellView& incoming) {
    if (CellView::of_valid(head).digest() == incoming.digest()) return Merged::unchanged;
    const bool is_known = has_all_of(head, incoming.bytes());
    if (is_known == has_all_of(incoming.bytes(), head)) return std::nullopt;
    if (is_known) return Merged::unchanged;
    out = incoming.bytes();
    set_own_flag(out, has_own_flag(head));
    return Merged::taken;
}

}  // namespace torc
