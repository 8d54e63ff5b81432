#include "repl/cell/paged_string.h"

#include "repl/cell/cell_write.h"
#include "repl/collection/cell_value.h"
#include "types/large_string.h"

namespace torc {
namespace {

constexpr size_t kStringRecordAt = 9;

void encode_string_head(std::string& out, Cell& cell, const LargeString& text) {
    const std::string record = text.record();
    cell.collections.clear();
    cell.siblings[0].bytes = {};
    std::string part(1, static_cast<char>(kLargeString));
    append_le(part, digest_with_value(cell, text.size()));
    part += record;
    encode_head(out, cell, part, text.size(), *page_owner(kLargeString, record));
}

}  // namespace

std::optional<StringHead> read_string_head(const Cell& cell) {
    if (cell.paged_tail.empty() || cell.siblings.size() != 1 || cell.collections.size() != 1)
        return std::nullopt;
    const std::string_view part = cell.collections[0];
    if (part.size() <= kStringRecordAt || part[0] != static_cast<char>(kLargeString)) return std::nullopt;
    return StringHead{load_le<uint64_t>(part.data() + 1), part.substr(kStringRecordAt)};
}

bool can_move_string_to_pages(const Cell& cell) {
    const Sibling* const value = winning_value(cell);
    return value != nullptr && cell.siblings.size() == 1 && value->log.empty() && cell.collections.empty() &&
           !has_unseen(cell, value) && !hides_totals(cell);
}

bool move_string_to_pages(std::string& out, Cell& cell, PageSet& pages) {
    if (!can_move_string_to_pages(cell)) return false;
    const Sibling* const value = &cell.siblings[0];
    LargeString text = LargeString::of_type(pages, value->type);
    text.write(0, value->bytes);
    encode_string_head(out, cell, text);
    return true;
}

std::string whole_string_cell(Cell& cell, PageSet& pages) {
    const LargeString text(pages, read_string_head(cell)->record);
    const std::string value = text.copy(0, text.size());
    cell.collections.clear();
    cell.siblings[0].bytes = value;
    std::string whole;
    encode_cell(whole, cell);
    return whole;
}

void advance_string_head(std::string& out, Cell& cell, std::string_view record, PageSet& pages,
                         const CellDelta& delta) {
    if (!delta.changes.empty() || AdditionMark::has(delta.expire_at_ms))
        cell.siblings[0] = {
            delta.dot, false, {}, {cell.totals.begin(), cell.totals.end()}, cell.siblings[0].type};
    replace_expiries(cell, {delta.dot, delta.expire_at_ms});
    encode_string_head(out, cell, LargeString(pages, record));
}

}  // namespace torc
