// A large collection's cell, as one node stores it. The elements are in pages, as on a single server, and
// their dots in further pages (element_history.h). The key holds the *head*: a cell of the collected form
// with the same context and digest as the whole cell, so code that needs no elements treats both alike. A
// change costs a few pages and travels as a delta (cell_delta.h).
//
//   head    the cell with the flag kCellPaged; its collection has no elements, the history's state in the
//           place of their dots, and a record that names pages; then [weight 8][collection 8][bound 4]
//   pages   0: the key's name. Odd numbers: the elements. Even ones: the history
//
// A large string is kept alike, once a part of it has been changed (paged_string.h).
//
// Replicas agree on elements, not on pages: paged_join.h merges copies that have gone different ways.
//
// Thread rule: the thread of the pages, whose exceptions pass through. `out` is never a view of an argument.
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

/// This page holds the key's name, so that a damaged page can be traced to its key.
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

/// The approximate bytes of the whole cell, plus a weight for each element. A cell that isn't paged weighs
/// its bytes.
inline uint64_t cell_weight(std::string_view cell) {
    return is_paged_cell(cell) ? load_le<uint64_t>(cell.data() + cell.size() - kPagedTailSize) : cell.size();
}
/// A cell with a blind value (blind_values.h) can't be in pages, so each addition writes it whole. Returns
/// true for the head of a filter above 2 MB, and for a cell whose logs have reached that size.
bool is_too_large_for_blind_value(const CellView& view);
/// True for the head of a collection above this weight.
inline bool is_heavy_collection(std::string_view cell, uint64_t weight) {
    const auto head = is_paged_cell(cell) ? CellView::parse(cell) : std::nullopt;
    return head && !is_sibling_type(head->type()) && cell_weight(cell) > weight;
}
/// True if the cell holds one collection and no string. Only such a cell can have a collection's head.
bool is_one_collection(const Cell& cell);
/// True for a single collection of at least this weight, if pages would keep the order of its elements; at
/// weight 0 the order is ignored. Also true for a large module value without siblings.
bool wants_pages(const CellView& cell, uint64_t min_weight);

/// Fills new pages, and replaces `out` by the head. Returns false unless the cell holds exactly one value;
/// the pages must then be dropped.
bool move_to_pages(std::string& out, std::string_view key, std::string_view whole, PageSet& pages);
/// Returns nothing if the pages don't match the head.
std::optional<std::string> whole_cell(std::string_view head, PageSet& pages);
/// Pages by their numbers. A missing or damaged page has no value.
using PageViews = std::vector<std::optional<std::string_view>>;
std::optional<std::string> whole_cell(std::string_view head, const PageViews& pages);

/// Replaces `out`. `record`: names the pages of the elements.
void encode_collection_head(std::string& out, Cell& cell, ElementHistory& history, std::string_view record);
/// The head of a collection or string for a copy of its pages under another number.
std::string renamed_head(std::string_view head, uint64_t collection);

/// A command has changed the pages of the elements.
struct PagedWrite {
    WriteStamp stamp;
    std::string_view record;  // the record that now names them
    int64_t expire_at_ms = kNoExpiry;
    std::string_view changes;  // of a DeltaRecorder
};
/// Replaces `out` by the next head, and `made`, if given, by a view of it. Nothing when the history doesn't
/// fit the elements.
std::optional<CellDelta> write_paged(std::string& out, const CellView& head, CellPages& pages,
                                     const PagedWrite& write, CellView* made = nullptr);

enum class DeltaFit : uint8_t {
    known,  // the cell has that write
    next,   // the delta was made for this version
    unlike,
};
/// `cell`: a head, a whole one, or none.
DeltaFit fit_of(const CellDelta& delta, const std::optional<CellView>& cell);
/// Applies a run of deltas, the first of which must be DeltaFit::next. The head is decoded and written once.
/// Returns false if the result lacks the last delta's digest; the pages' changes must then be dropped.
bool apply_deltas(std::string& out, const CellView& head, PageSet& pages, std::span<const CellDelta> deltas);

/// True if `cell` has seen all writes of `other`. Each is a head, a whole cell, or empty.
bool has_all_of(std::string_view cell, std::string_view other);
/// Like merge_cells() for a head, if one side covers the other. Returns nothing if the elements must be
/// compared.
std::optional<Merged> merge_by_contexts(std::string& out, std::string_view head, const CellView& incoming);

}  // namespace torc
