// A cell whose collection is large, as one node keeps it: the elements in pages, as on a node without a
// cluster, their dots in others (element_history.h), and under the key the *head*. That is a cell of the
// collected form with the same context and digest as the whole one, so whoever doesn't need the elements
// can't tell them apart. A change costs a few pages and travels as a delta (cell_delta.h).
//
//   head    the cell with the flag kCellPaged; its collection has no elements, the history's state in the
//           place of their dots, and a record that names pages; then [weight 8][collection 8][bound 4]
//   pages   0: the key's name. Odd numbers: the elements. Even ones: the history
//
// A large string is kept alike, once a part of it has been changed (paged_string.h).
//
// Replicas agree on elements, not on pages: paged_join.h joins copies that have gone different ways.
//
// On the thread of the pages, whose exceptions pass through. `out` is never a view of an argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/format/pages.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_delta.h"
#include "repl/versions/cell_codec.h"
#include "types/common/page_share.h"

namespace torc {

class ElementHistory;

/// For who finds a page damaged.
inline constexpr PageNumber kPageOfKey = 0;

/// The pages of one cell.
struct CellPages {
    explicit CellPages(PageSet& pages) : all(pages), elements(pages, 1), history(pages, 2) {}

    PageSet& all;
    PageShare elements, history;
};

/// True for the types whose values race as wholes, and are stored in pages as flat bytes.
constexpr bool is_sibling_type(ValueType type) {
    return type == ValueType::string || is_module_type(type);
}

/// About the bytes of the whole cell, and more for each element; of one that isn't in pages, its bytes.
inline uint64_t cell_weight(std::string_view cell) {
    return is_paged_cell(cell) ? load_le<uint64_t>(cell.data() + cell.size() - kPagedTailSize) : cell.size();
}
/// Is it the head of a collection above this weight?
inline bool is_heavy_collection(std::string_view cell, uint64_t weight) {
    const auto head = is_paged_cell(cell) ? CellView::parse(cell) : std::nullopt;
    return head && !is_sibling_type(head->type()) && cell_weight(cell) > weight;
}
/// With no string beside it: only such a cell can have a collection's head.
bool is_one_collection(const Cell& cell);
/// Is it one collection of at least this weight, whose order of elements pages wouldn't spoil? At 0 the order
/// doesn't matter. A module value of some size that has no siblings wants pages, too.
bool wants_pages(const CellView& cell, uint64_t least_weight);

/// Fills new pages, and replaces `out` by the head. False when the cell is more or less than one value:
/// the pages have to be dropped.
bool move_to_pages(std::string& out, std::string_view key, std::string_view whole, PageSet& pages);
/// Nothing when the pages aren't what the head says.
std::optional<std::string> whole_cell(std::string_view head, PageSet& pages);
/// The same of pages by their numbers; of one that isn't there, or is damaged, nothing.
using PageViews = std::vector<std::optional<std::string_view>>;
std::optional<std::string> whole_cell(std::string_view head, const PageViews& pages);

/// Replaces `out`. `record`: names the pages of the elements.
void encode_collection_head(std::string& out, Cell& cell, ElementHistory& history, std::string_view record);
/// A collection's head for a copy of its pages under another number.
std::string renamed_head(std::string_view head, uint64_t collection);

/// A command has changed the pages of the elements.
struct PagedWrite {
    WriteStamp stamp;
    std::string_view record;  // that names them now
    int64_t expire_at_ms = kNoExpiry;
    std::string_view changes;  // of a DeltaRecorder
};
/// Replaces `out` by the next head, and `made`, if given, by a view of it. Nothing when the history doesn't
/// fit the elements.
std::optional<CellDelta> write_paged(std::string& out, const CellView& head, CellPages& pages,
                                     const PagedWrite& write, CellView* made = nullptr);

enum class DeltaFit : uint8_t {
    known,  // the cell has that write
    next,   // it was made of this cell
    unlike,
};
/// `cell`: a head, a whole one, or none.
DeltaFit fit_of(const CellDelta& delta, const std::optional<CellView>& cell);
/// Of the delta that is next, and those that follow it: the head is decoded and written once. False when they
/// don't come to what the last one says: the pages' changes have to be dropped.
bool apply_deltas(std::string& out, const CellView& head, PageSet& pages, std::span<const CellDelta> deltas);

/// Has `cell` seen all writes that `other` has? Each a head, a whole cell, or empty.
bool has_all_of(std::string_view cell, std::string_view other);
/// merge_cells() for a head, where no element need be looked at: one side has all that the other has.
std::optional<Merged> merge_by_contexts(std::string& out, std::string_view head, const CellView& incoming);

}  // namespace torc
