#include "repl/collection/collected_cell.h"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_writer.h"
#include "base/bytes/varint.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

/// The counts of totals, strings and expiries.
constexpr std::string_view kOnlyOneExpiry("\0\0\1", 3);

/// A ByteReader for bytes that were validated before.
class TrustingReader {
  public:
    explicit TrustingReader(std::string_view bytes) : at_(bytes.data()), end_(at_ + bytes.size()) {}

    static bool ok() { return true; }
    size_t left() const { return static_cast<size_t>(end_ - at_); }
    std::string_view bytes(size_t size) { return {std::exchange(at_, at_ + size), size}; }
    template <class T>
    T fixed() {
        return load_le<T>(std::exchange(at_, at_ + sizeof(T)));
    }
    uint64_t varint() { return read_varint(at_); }
    std::string_view text() { return bytes(varint()); }

  private:
    const char *at_, *end_;
};

template <class Reader>
void read_dots(Reader& from, PackedDots& dots) {
    dots.count = from.varint();
    const std::string_view bytes = from.bytes(std::min(dots.count, from.left()) * kDotSize);
    dots.at = bytes.data();
}

/// Returns false if the cell has another form, or its lengths are inconsistent.
template <class Reader>
bool read_parts(std::string_view bytes, CollectedCell& cell) {
    const int flags = take_paged_tail(bytes).empty() ? kCellOwn : kCellOwn | kCellPaged;
    if (bytes.empty() || (static_cast<uint8_t>(bytes[0]) & ~flags) != kCollectedForm) return false;
    cell.own = has_own_flag(bytes);
    Reader from(bytes.substr(1));
    read_dots(from, cell.context);
    if (from.bytes(kOnlyOneExpiry.size()) != kOnlyOneExpiry) return false;
    cell.expiry_entry = from.varint();
    cell.expiry_back = from.varint();
    cell.expire_at_ms = static_cast<int64_t>(from.varint() - 1);  // 0 is never
    cell.head_size = bytes.size() - from.left();
    cell.collection = from.text();
    if (from.left() != 0) return false;
    from = Reader(cell.collection);
    cell.type = static_cast<ValueType>(from.template fixed<uint8_t>());
    cell.sum = from.template fixed<uint64_t>();
    read_dots(from, cell.writers);
    cell.elements = from.varint();
    cell.dots = from.text();
    cell.beside = from.varint();
    cell.beside_bytes = from.text();
    cell.record = from.bytes(from.left());
    return from.ok();
}

bool are_valid(const PackedDots& dots) {
    for (size_t i = 0; i < dots.count; ++i)
        if (dots[i].stamp < dots[i].birth || (i != 0 && !entry_before(dots[i - 1], dots[i]))) return false;
    return dots.count != 0;
}

bool is_valid(const CollectedCell& cell) {
    if (!are_valid(cell.context) || !are_valid(cell.writers) || !cell.context.covers(cell.writers))
        return false;
    if (cell.expiry_entry >= cell.context.count || cell.expire_at_ms < kNoExpiry ||
        cell.expire_at_ms == INT64_MAX)
        return false;
    const Dot entry = cell.context[cell.expiry_entry];
    return cell.expiry_back <= entry.stamp - entry.birth && cell.type != ValueType::string &&
           cell.type <= ValueType::stream && !cell.record.empty() && cell.elements <= cell.dots.size();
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

[[gnu::flatten]] std::optional<CollectedCell> read_collected(std::string_view bytes) {
    std::optional<CollectedCell> cell(std::in_place);
    if (!read_parts<ByteReader>(bytes, *cell) || !is_valid(*cell)) cell.reset();
    return cell;
}

[[gnu::flatten]] std::optional<CollectedCell> read_valid_collected(std::string_view bytes) {
    std::optional<CollectedCell> cell(std::in_place);
    if (!read_parts<TrustingReader>(bytes, *cell)) cell.reset();
    return cell;
}

std::optional<size_t> continued_entry(const CollectedCell& cell, const WriteStamp& stamp) {
    if (!cell.own) return std::nullopt;
    for (size_t i = cell.context.count; i-- > 0;)
        if (stamp.continues(cell.context[i])) return i;
    return std::nullopt;
}

void write_cell_head(ByteWriter& to, const CollectedCell& old, const NextWrite& write, uint8_t flags) {
    to.fixed<uint8_t>(kCollectedForm | flags);
    old.context.write_with_stamp(to, write.entry, write.stamp);
    to.bytes(kOnlyOneExpiry);
    const bool stays = old.expire_at_ms == write.expire_at_ms;
    const Stamp later = old.expiry_entry == write.entry ? write.stamp - old.context[write.entry].stamp : 0;
    to.varint(stays ? old.expiry_entry : write.entry);
    to.varint(stays ? old.expiry_back + later : 0);
    to.varint(static_cast<uint64_t>(write.expire_at_ms + 1));
}

void write_collected(std::string& out, const CollectedCell& old, const NextWrite& write,
                     std::string_view collection) {
    out.clear();
    ByteWriter to(out, max_head_bytes(old) + collection.size());
    write_cell_head(to, old, write, kCellOwn);
    to.text(collection);
}

}  // namespace torc
