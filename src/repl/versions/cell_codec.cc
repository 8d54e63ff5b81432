#include "repl/versions/cell_codec.h"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_writer.h"
#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/hashing/hash.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

void store_dot(char* to, const Dot& dot) {
    store_le(to, dot.actor);
    store_le(to + 8, dot.birth);
    store_le(to + 16, dot.stamp);
}

/// In the byte of a sibling's type.
constexpr uint8_t kSiblingHasLog = 0x80, kSiblingIsFold = 0x40;
static_assert(kMaxTypeNumber < kSiblingIsFold);

bool has_typed_sibling(const Cell& cell) {
    return std::ranges::any_of(cell.siblings, [](const Sibling& sibling) {
        return sibling.type != ValueType::string || !sibling.log.empty() || sibling.is_fold;
    });
}

void append_type_and_log(std::string& to, const Sibling& sibling) {
    to += static_cast<char>(static_cast<uint8_t>(sibling.type) | (sibling.log.empty() ? 0 : kSiblingHasLog) |
                            (sibling.is_fold ? kSiblingIsFold : 0));
    if (!sibling.log.empty()) append_text(to, sibling.log);
}

void read_type_and_log(ByteReader& from, Sibling& sibling) {
    const auto type = from.fixed<uint8_t>();
    sibling.type = static_cast<ValueType>(type & ~(kSiblingHasLog | kSiblingIsFold));
    sibling.is_fold = (type & kSiblingIsFold) != 0;
    if (sibling.is_fold && (sibling.nil || sibling.type != ValueType::string)) from.fail();
    if ((type & kSiblingHasLog) == 0) return;
    sibling.log = from.text();
    const bool takes_log = sibling.type == ValueType::string || type_row(sibling.type).additions != nullptr;
    if (sibling.log.empty() || sibling.nil || !takes_log) from.fail();
}

/// A module value begins with its prefix. In a head it is empty.
bool fits_its_type(const Sibling& sibling, bool is_head) {
    if (sibling.type == ValueType::string) return true;
    if (sibling.nil || !is_module_type(sibling.type) || !has_type_row(sibling.type)) return false;
    return is_head ? sibling.bytes.empty() : sibling.bytes.starts_with(ModulePrefix(sibling.type).bytes());
}

/// One (actor, birth), one string, one expiry that is the newest of all, no totals.
bool is_plain(const Cell& cell) {
    return cell.floor == 0 && cell.collections.empty() && cell.context.size() == 1 && cell.totals.empty() &&
           cell.siblings.size() == 1 && !cell.siblings[0].nil && !has_typed_sibling(cell) &&
           cell.expiries.size() == 1 && cell.expiries[0].dot.stamp == cell.context[0].stamp;
}

void append_amount(std::string& to, const Decimal& amount) {
    append_wide_varint(to, zigzag(amount.whole));
    append_varint(to, amount.fraction);
}

Decimal read_amount(ByteReader& from) {
    Decimal amount{unzigzag(from.wide_varint()), from.varint()};
    if (amount.fraction >= Decimal::kOne) from.fail();
    return amount;
}

/// A dot by its entry in `context`.
void append_dot(std::string& to, std::span<const Dot> context, const Dot& dot) {
    const Dot* entry = find_entry(context, dot);
    TORC_CHECK(entry != nullptr && entry->stamp >= dot.stamp);
    ByteWriter writer(to, 2 * kLongestVarint);
    writer.varint(static_cast<uint64_t>(entry - context.data()));
    writer.varint(entry->stamp - dot.stamp);
}

Dot read_dot(ByteReader& from, std::span<const Dot> context) {
    const uint64_t index = from.varint(), back = from.varint();
    if (index >= context.size() || back > context[index].stamp - context[index].birth) {
        from.fail();
        return {};
    }
    Dot dot = context[index];
    dot.stamp -= back;
    return dot;
}

/// A count of things that take at least `size` bytes each.
size_t read_count(ByteReader& from, size_t size) {
    const uint64_t count = from.varint();
    if (count <= from.left() / size) return count;
    from.fail();
    return 0;
}

// What a writer saw of the totals: entries of `totals`; the amount only where the total has gone on since.

void append_saw(std::string& to, std::span<const Total> totals, std::span<const Total> saw) {
    append_varint(to, saw.size());
    for (const Total& seen : saw) {
        const Total* total = find_total(totals, seen.dot);
        TORC_CHECK(total != nullptr && total->dot.stamp >= seen.dot.stamp);
        append_varint(to, static_cast<uint64_t>(total - totals.data()));
        append_varint(to, total->dot.stamp - seen.dot.stamp);
        if (total->dot.stamp != seen.dot.stamp) append_amount(to, seen.amount);
    }
}

void read_saw(ByteReader& from, std::span<const Total> totals, std::vector<Total>& saw) {
    const size_t count = read_count(from, 2);
    saw.reserve(count);
    for (size_t i = 0; i < count && from.ok(); ++i) {
        const uint64_t index = from.varint(), back = from.varint();
        if (index >= totals.size() || back > totals[index].dot.stamp - totals[index].dot.birth)
            return from.fail();
        Total seen = totals[index];
        seen.dot.stamp -= back;
        if (back != 0) seen.amount = read_amount(from);
        if (!saw.empty() && !entry_before(saw.back().dot, seen.dot)) return from.fail();
        saw.push_back(seen);
    }
}

bool read_siblings(ByteReader& from, Cell& cell, Few<size_t, 4>& sizes, bool are_typed) {
    const size_t count = read_count(from, 4);
    cell.siblings.reserve(count);
    sizes.reserve(count);
    for (size_t i = 0; i < count && from.ok(); ++i) {
        Sibling sibling;
        sibling.dot = read_dot(from, cell.context);
        const uint64_t size = from.varint();  // plus one; 0 is nil
        sibling.nil = size == 0;
        if (are_typed) read_type_and_log(from, sibling);
        read_saw(from, cell.totals, sibling.saw);
        if (!cell.siblings.empty() && !(cell.siblings.back().dot < sibling.dot)) return false;
        // A delete that saw no totals leaves nothing but the context.
        if (sibling.nil && sibling.saw.empty()) return false;
        sizes.push_back(sibling.nil ? 0 : size - 1);
        cell.siblings.push_back(std::move(sibling));
    }
    return from.ok();
}

bool read_typed_values(ByteReader& from, Cell& cell, std::span<const size_t> sizes) {
    for (const TypeRow& row : type_rows())
        for (size_t i = 0; i < sizes.size(); ++i)
            if (cell.siblings[i].type == row.type) cell.siblings[i].bytes = from.bytes(sizes[i]);
    const bool is_head = !cell.paged_tail.empty();
    return has_typed_sibling(cell) && std::ranges::all_of(cell.siblings, [is_head](const Sibling& sibling) {
               return fits_its_type(sibling, is_head);
           });
}

bool read_expiries(ByteReader& from, Cell& cell) {
    const size_t count = read_count(from, 3);
    cell.expiries.reserve(count);
    for (size_t i = 0; i < count && from.ok(); ++i) {
        ExpirySibling expiry;
        expiry.dot = read_dot(from, cell.context);
        const uint64_t at = from.varint();  // plus one; 0 is never
        if (at > static_cast<uint64_t>(INT64_MAX)) return false;
        expiry.at_ms = static_cast<int64_t>(at) - 1;
        if (!cell.expiries.empty() && !(cell.expiries.back().dot < expiry.dot)) return false;
        cell.expiries.push_back(expiry);
    }
    return from.ok();
}

/// Ascending by their types, which are their first bytes.
bool read_collections(ByteReader& from, Cell& cell) {
    do {
        const std::string_view collection = from.bytes(from.varint());
        if (collection.empty() || (!cell.collections.empty() && collection[0] <= cell.collections.back()[0])) return false;
        cell.collections.push_back(collection);
    } while (from.left() != 0);
    return from.ok();
}

bool decode_general(std::string_view bytes, Cell& cell) {
    const std::string_view paged_tail = take_paged_tail(bytes);
    ByteReader from(bytes);
    const auto first = from.fixed<uint8_t>();
    const unsigned form = first & ~(kCellOwn | kCellHasFloor | kCellTyped | (paged_tail.empty() ? 0 : kCellPaged));
    if (form != kGeneralForm && form != kCollectedForm) return false;
    cell.own = (first & kCellOwn) != 0;
    cell.paged_tail = paged_tail;
    if ((first & kCellHasFloor) != 0) {
        cell.floor = from.fixed<uint64_t>();
        if (cell.floor == 0) return false;
    }
    const bool is_typed = (first & kCellTyped) != 0;
    Few<size_t, 4> sizes;
    if (!read_context(from, cell.context, cell.totals) || !read_siblings(from, cell, sizes, is_typed) ||
        !read_expiries(from, cell))
        return false;
    cell.head_size = bytes.size() - from.left();
    if (!is_typed) {
        for (size_t i = 0; i < sizes.size(); ++i) cell.siblings[i].bytes = from.bytes(sizes[i]);
    } else if (!read_typed_values(from, cell, {sizes.data(), sizes.size()})) {
        return false;
    }
    if (form == kCollectedForm && !read_collections(from, cell)) return false;
    return from.ok() && from.left() == 0 && !cell.context.empty() && !is_plain(cell);
}

void widen(const PlainCell& plain, Cell& cell) {
    cell.own = plain.own;
    Dot newest = plain.dot;
    newest.stamp = plain.expiry_stamp;
    cell.context.push_back(newest);
    cell.siblings.push_back({plain.dot, false, plain.value, {}});
    cell.expiries.push_back({newest, plain.expire_at_ms});
    cell.head_size = plain.head_size();
}

/// Into an empty one: moving a Cell costs half as much as decoding it.
bool decode_into(Cell& cell, std::string_view bytes) {
    const auto plain = read_plain(bytes);
    if (plain) widen(*plain, cell);
    return plain || decode_general(bytes, cell);
}

}  // namespace

void drop_retired_totals(Cell& cell, std::span<const Dot> listed) {
    const auto retired = [&](const Total& total) { return find_entry(listed, total.dot) == nullptr; };
    erase_from(cell.totals, retired);
    for (Sibling& sibling : cell.siblings) std::erase_if(sibling.saw, retired);
    erase_from(cell.siblings, [](const Sibling& sibling) { return sibling.nil && sibling.saw.empty(); });
}

const Total* find_total(std::span<const Total> totals, const Dot& dot) {
    const auto at = std::ranges::lower_bound(totals, dot, entry_before, &Total::dot);
    return at != totals.end() && same_entry(at->dot, dot) ? &*at : nullptr;
}

Context context_of(const Cell& cell) {
    return {{cell.context.begin(), cell.context.end()}, {cell.totals.begin(), cell.totals.end()}, cell.floor};
}

void set_own_flag(std::string& cell, bool own) {
    const auto flags = static_cast<uint8_t>(cell[0]);
    cell[0] = static_cast<char>(own ? flags | kCellOwn : flags & ~kCellOwn);
}

void write_plain(std::string& out, const PlainCell& cell) {
    const bool expires = cell.expire_at_ms != kNoExpiry,
               has_later_expiry = cell.expiry_stamp != cell.dot.stamp;
    out.clear();
    ByteWriter to(out, cell.head_size() + cell.value.size());
    to.fixed(static_cast<uint8_t>(kPlainForm | (cell.own ? kCellOwn : 0) | (expires ? kCellExpires : 0) |
                                  (has_later_expiry ? kCellExpiryChanged : 0)));
    to.fixed(cell.dot.actor);
    to.fixed(cell.dot.birth);
    to.fixed(cell.dot.stamp);
    if (expires) to.fixed(cell.expire_at_ms);
    if (has_later_expiry) to.fixed(cell.expiry_stamp);
    to.bytes(cell.value);
}

void append_context(std::string& to, std::span<const Dot> context, std::span<const Total> totals) {
    append_varint(to, context.size());
    for (const Dot& entry : context) {
        char bytes[kDotSize];
        store_dot(bytes, entry);
        to.append(bytes, sizeof bytes);
    }
    append_varint(to, totals.size());
    for (const Total& total : totals) {
        append_dot(to, context, total.dot);
        append_amount(to, total.amount);
    }
}

bool read_context(ByteReader& from, DotList& context, TotalList& totals) {
    size_t count = read_count(from, kDotSize);
    context.reserve(count);
    for (size_t i = 0; i < count && from.ok(); ++i) {
        const Dot entry = load_dot(from.bytes(kDotSize).data());
        if (entry.stamp < entry.birth) return false;
        if (!context.empty() && !entry_before(context.back(), entry)) return false;
        context.push_back(entry);
    }
    count = read_count(from, 4);
    totals.reserve(count);
    for (size_t i = 0; i < count && from.ok(); ++i) {
        Total total;
        total.dot = read_dot(from, context);
        total.amount = read_amount(from);
        if (!totals.empty() && !entry_before(totals.back().dot, total.dot)) return false;
        totals.push_back(total);
    }
    return from.ok();
}

std::optional<Cell> decode_cell(std::string_view bytes) {
    std::optional<Cell> cell(std::in_place);
    if (!decode_into(*cell, bytes)) cell.reset();
    return cell;
}

Cell decode_valid_cell(std::string_view bytes) {
    Cell cell;
    TORC_CHECK(bytes.empty() || decode_into(cell, bytes));
    return cell;
}

/// `left_out`: bytes of each value that its length counts, and that aren't written.
static void encode_cell(std::string& out, const Cell& cell, size_t left_out) {
    if (is_plain(cell)) {
        return write_plain(out, {.own = cell.own,
                                 .dot = cell.siblings[0].dot,
                                 .expiry_stamp = cell.expiries[0].dot.stamp,
                                 .expire_at_ms = cell.expiries[0].at_ms,
                                 .value = cell.siblings[0].bytes});
    }
    out.clear();
    out +=
        static_cast<char>((cell.collections.empty() ? kGeneralForm : kCollectedForm) | (cell.own ? kCellOwn : 0) | (cell.floor != 0 ? kCellHasFloor : 0));
    const bool is_typed = has_typed_sibling(cell);
    if (is_typed) out[0] = static_cast<char>(out[0] | kCellTyped);
    if (cell.floor != 0) append_le(out, cell.floor);
    append_context(out, cell.context, cell.totals);
    append_varint(out, cell.siblings.size());
    size_t bytes = 0;
    for (const Sibling& sibling : cell.siblings) {
        append_dot(out, cell.context, sibling.dot);
        append_varint(out, sibling.nil ? 0 : sibling.bytes.size() + left_out + 1);
        if (is_typed) append_type_and_log(out, sibling);
        append_saw(out, cell.totals, sibling.saw);
        bytes += sibling.bytes.size();
    }
    for (const std::string_view collection : cell.collections) bytes += collection.size() + 5;
    append_varint(out, cell.expiries.size());
    for (const ExpirySibling& expiry : cell.expiries) {
        append_dot(out, cell.context, expiry.dot);
        append_varint(out, static_cast<uint64_t>(expiry.at_ms + 1));
    }
    out.reserve(out.size() + bytes);
    const auto append_values = [&](ValueType type) {
        for (const Sibling& sibling : cell.siblings)
            if (sibling.type == type) out.append(sibling.bytes);
    };
    append_values(ValueType::string);
    if (is_typed)
        for (const TypeRow& row : module_type_rows()) append_values(row.type);
    for (const std::string_view collection : cell.collections) {
        append_varint(out, collection.size());
        out += collection;
    }
    if (cell.collections.empty() || cell.paged_tail.empty()) return;
    out[0] = static_cast<char>(out[0] | kCellPaged);
    out += cell.paged_tail;
}

void encode_cell(std::string& out, const Cell& cell) {
    encode_cell(out, cell, 0);
}

void write_paged_tail(char* to, uint64_t weight, const PageOwner& pages) {
    store_le(to, weight);
    store_le(to + 8, pages.collection);
    store_le<PageNumber>(to + 16, 2 * pages.bound + 1);
}

void encode_head(std::string& out, Cell& cell, std::string_view collection, uint64_t weight, const PageOwner& pages) {
    char tail[kPagedTailSize];
    write_paged_tail(tail, weight, pages);
    cell.collections.assign(1, collection);
    cell.paged_tail = {tail, sizeof tail};
    encode_cell(out, cell);
    cell.paged_tail = {};
}

uint64_t digest_with_value(const Cell& cell, size_t bytes) {
    std::string rest;
    encode_cell(rest, cell, bytes);
    return hash64(std::string_view(rest).substr(1), static_cast<uint8_t>(rest[0]) & ~kCellOwn);
}

}  // namespace torc
