#include "repl/collected_cell.h"

#include "repl/varint.h"

namespace torc {
namespace {

bool read_dots(ByteReader& from, PackedDots& dots) {
    dots.count = from.varint();
    if (dots.count == 0 || dots.count > from.left() / kDotSize) return false;
    dots.at = from.bytes(dots.count * kDotSize).data();
    Dot last;
    for (size_t i = 0; i < dots.count; ++i) {
        const Dot dot = dots[i];
        if (dot.stamp < dot.birth || (i != 0 && !entry_before(last, dot))) return false;
        last = dot;
    }
    return true;
}

bool read_head(ByteReader& from, CollectedCell& cell) {
    if (!read_dots(from, cell.context)) return false;
    const bool is_one_collection = from.varint() == 0 && from.varint() == 0;  // no totals, no strings
    if (!is_one_collection || from.varint() != 1) return false;
    cell.expiry_entry = from.varint();
    cell.expiry_back = from.varint();
    const uint64_t at = from.varint();  // plus one; 0 is never
    if (!from.ok() || cell.expiry_entry >= cell.context.count || at > static_cast<uint64_t>(INT64_MAX))
        return false;
    cell.expire_at_ms = static_cast<int64_t>(at) - 1;
    const Dot entry = cell.context[cell.expiry_entry];
    return cell.expiry_back <= entry.stamp - entry.birth;
}

bool read_body(CollectedCell& cell) {
    ByteReader from(cell.collection);
    cell.type = static_cast<ValueType>(from.fixed<uint8_t>());
    cell.sum = from.fixed<uint64_t>();
    if (cell.type == ValueType::string || cell.type > ValueType::stream || !read_dots(from, cell.writers))
        return false;
    cell.elements = from.varint();
    cell.dots = from.bytes(from.varint());
    cell.beside = from.varint();
    cell.beside_bytes = from.bytes(from.varint());
    cell.record = from.bytes(from.left());
    return from.ok() && !cell.record.empty() && cell.elements <= cell.dots.size() &&
           cell.context.covers(cell.writers);
}

}  // namespace

CollectionHead CollectedCell::head() const {
    CollectionHead head;
    head.type = type;
    head.sum = sum;
    for (size_t i = 0; i < writers.count; ++i) head.writers.push_back(writers[i]);
    head.elements = elements;
    head.beside = beside;
    head.dots = dots;
    head.beside_bytes = beside_bytes;
    head.record = record;
    return head;
}

std::optional<CollectedCell> read_collected(std::string_view bytes) {
    const int flags = take_paged_tail(bytes).empty() ? kCellOwn : kCellOwn | kCellPaged;
    if (bytes.empty() || (static_cast<uint8_t>(bytes[0]) & ~flags) != kCollectedForm) return std::nullopt;
    std::optional<CollectedCell> cell(std::in_place);
    cell->own = has_own_flag(bytes);
    ByteReader from(bytes.substr(1));
    if (!read_head(from, *cell)) return std::nullopt;
    cell->head_size = bytes.size() - from.left();
    cell->collection = from.bytes(from.varint());
    if (!from.ok() || from.left() != 0 || !read_body(*cell)) return std::nullopt;
    return cell;
}

}  // namespace torc
