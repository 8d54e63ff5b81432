#include "engine/table/table_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr std::string_view kTableMagic = "TORCTBL1";
/// Far above the largest entry, since entries with equal prefixes share a block.
constexpr uint64_t kLargestRawTableBlock = uint64_t{16} << 30;

void append_table_point(std::string& to, const TablePoint& point) {
    append_le(to, point.slot);
    append_le(to, point.space);
    append_le(to, point.position);
}

TablePoint read_table_point(ByteReader& from) {
    TablePoint point;
    point.slot = from.fixed<SlotId>();
    point.space = from.fixed<SpaceId>();
    point.position = from.fixed<uint64_t>();
    return point;
}

void append_table_run(std::string& to, const TableRun& run) {
    append_le(to, run.slot);
    append_le(to, run.space);
    append_le(to, run.first_block);
    append_varint(to, run.entries);
    append_varint(to, run.entries_with_ttl);
    append_varint(to, run.entries_expiring_by_fields);
}

TableRun read_table_run(ByteReader& from) {
    TableRun run;
    run.slot = from.fixed<SlotId>();
    run.space = from.fixed<SpaceId>();
    run.first_block = from.fixed<uint32_t>();
    run.entries = from.varint();
    run.entries_with_ttl = from.varint();
    run.entries_expiring_by_fields = from.varint();
    return run;
}

void append_table_part(std::string& to, const TablePart& part) {
    append_table_point(to, part.first);
    append_le(to, part.first_block);
    append_le(to, part.blocks);
    for (const uint64_t offset : {part.offset, part.index_offset, part.due_offset, part.end_offset})
        append_varint(to, offset);
    append_le(to, part.first_due_ms);
}

TablePart read_table_part(ByteReader& from) {
    TablePart part;
    part.first = read_table_point(from);
    part.first_block = from.fixed<uint32_t>();
    part.blocks = from.fixed<uint32_t>();
    for (uint64_t* offset : {&part.offset, &part.index_offset, &part.due_offset, &part.end_offset})
        *offset = from.varint();
    part.first_due_ms = from.fixed<int64_t>();
    return part;
}

void append_table_range(std::string& to, const TableRange& range) {
    append_table_point(to, range.first);
    append_table_point(to, range.last);
}

TableRange read_table_range(ByteReader& from) {
    const TablePoint first = read_table_point(from);
    return {first, read_table_point(from)};
}

void append_lost_filter(std::string& to, const TableLosses::Filter& filter) {
    append_table_range(to, filter.span);
    append_text(to, filter.bits);
}

TableLosses::Filter read_lost_filter(ByteReader& from) {
    const TableRange span = read_table_range(from);
    return {span, std::string(from.text())};
}

template <class Item>
void append_footer_list(std::string& to, const std::vector<Item>& items,
                        void (*append)(std::string&, const Item&)) {
    append_varint(to, items.size());
    for (const Item& item : items) append(to, item);
}

template <class Item>
std::vector<Item> read_footer_list(ByteReader& from, Item (*read)(ByteReader&)) {
    const uint64_t count = from.varint();
    if (count > from.left()) from.fail();
    std::vector<Item> items(from.ok() ? count : 0);
    for (Item& item : items) item = read(from);
    return items;
}

/// The number of blocks, if the parts follow each other within the file.
std::optional<uint64_t> blocks_of_sound_parts(const TableFooter& footer, uint64_t file_bytes) {
    uint64_t blocks = 0, offset = kTableLocatorBytes;
    const TablePart* last = nullptr;
    for (const TablePart& part : footer.parts) {
        if (part.first_block != blocks || part.blocks == 0 || part.offset != offset ||
            part.index_offset < part.offset || part.blocks > part.index_offset - part.offset ||
            part.due_offset < part.index_offset || part.end_offset < part.due_offset ||
            part.first_due_ms < kNoExpiry || part.first.position != table_prefix(part.first.position) ||
            (last != nullptr && part.first <= last->first))
            return std::nullopt;
        blocks += part.blocks;
        offset = part.end_offset;
        last = &part;
    }
    if (offset > std::min(file_bytes, kLargestTableBytes) || blocks > UINT32_MAX) return std::nullopt;
    return blocks;
}

bool has_sound_runs(const TableFooter& footer, uint64_t blocks) {
    const TableRun* last = nullptr;
    for (const TableRun& run : footer.runs) {
        const bool follows = last == nullptr
                                 ? run.first_block == 0
                                 : run.first_block > last->first_block &&
                                       std::tie(run.slot, run.space) > std::tie(last->slot, last->space);
        if (!follows || run.first_block >= blocks || shard_of(run.slot) != footer.shard ||
            run.space >= 2 * kPagesOf || run.entries == 0 || run.entries > kLargestTableBytes ||
            run.entries_with_ttl > run.entries ||
            run.entries_expiring_by_fields > run.entries - run.entries_with_ttl)
            return false;
        last = &run;
    }
    return footer.runs.empty() == (blocks == 0);
}

bool has_sound_damage(const TableFooter& footer) {
    const TableRange* last = nullptr;
    for (const TableRange& range : footer.damage) {
        if (range.last < range.first || range.first.slot != range.last.slot ||
            shard_of(range.first.slot) != footer.shard || (last != nullptr && range.first <= last->last))
            return false;
        last = &range;
    }
    return std::ranges::is_sorted(footer.losses.replaced);
}

}  // namespace

std::string table_file_name(uint64_t id) {
    return fmt::format("{:016x}.table", id);
}

std::optional<uint64_t> table_id_of(std::string_view name) {
    uint64_t id = 0;
    std::from_chars(name.data(), name.data() + name.size(), id, 16);
    if (name != table_file_name(id)) return std::nullopt;
    return id;
}

std::string encode_table_footer(const TableFooter& footer, std::string_view annex) {
    std::string bytes;
    append_le(bytes, footer.shard);
    append_le(bytes, footer.watermark);
    append_varint(bytes, footer.raw_bytes);
    append_varint(bytes, footer.largest_raw_block);
    append_footer_list(bytes, footer.runs, append_table_run);
    append_footer_list(bytes, footer.parts, append_table_part);
    append_footer_list(bytes, footer.damage, append_table_range);
    append_text(bytes, annex);
    if (footer.losses.filters.empty() && footer.losses.replaced.empty()) return bytes;
    append_footer_list(bytes, footer.losses.filters, append_lost_filter);
    append_footer_list(bytes, footer.losses.replaced, append_table_point);
    return bytes;
}

std::optional<TableFooter> decode_table_footer(std::string_view bytes, uint64_t file_bytes,
                                               std::string* annex) {
    ByteReader from(bytes);
    TableFooter footer;
    footer.shard = from.fixed<ShardId>();
    footer.watermark = from.fixed<Lsn>();
    footer.raw_bytes = from.varint();
    footer.largest_raw_block = from.varint();
    footer.runs = read_footer_list(from, read_table_run);
    footer.parts = read_footer_list(from, read_table_part);
    footer.damage = read_footer_list(from, read_table_range);
    const std::string_view kept = from.text();
    if (from.ok() && !from.at_end()) {
        footer.losses.filters = read_footer_list(from, read_lost_filter);
        footer.losses.replaced = read_footer_list(from, read_table_point);
    }
    if (!from.ok() || !from.at_end() || footer.shard >= kShards ||
        footer.largest_raw_block > kLargestRawTableBlock)
        return std::nullopt;
    const auto blocks = blocks_of_sound_parts(footer, file_bytes);
    if (!blocks || !has_sound_runs(footer, *blocks) || !has_sound_damage(footer)) return std::nullopt;
    if (annex != nullptr) *annex = kept;
    return footer;
}

std::string encode_table_locator(const TableLocator& locator) {
    std::string bytes(kTableMagic);
    append_le(bytes, locator.version);
    append_le(bytes, locator.identity.id);
    append_le(bytes, locator.identity.directory_id);
    append_le(bytes, locator.identity.hash_seed);
    append_le(bytes, locator.footer_offset);
    append_le(bytes, locator.footer_bytes);
    append_le(bytes, checksum32(bytes));
    return bytes;
}

std::optional<TableLocator> decode_table_locator(std::string_view bytes) {
    ByteReader from(bytes);
    const bool has_magic = from.bytes(kTableMagic.size()) == kTableMagic;
    TableLocator locator;
    locator.version = from.fixed<uint32_t>();
    locator.identity.id = from.fixed<uint64_t>();
    locator.identity.directory_id = from.fixed<uint64_t>();
    locator.identity.hash_seed = from.fixed<uint64_t>();
    locator.footer_offset = from.fixed<uint64_t>();
    locator.footer_bytes = from.fixed<uint64_t>();
    const auto checksum = from.fixed<uint32_t>();
    if (!has_magic || !from.ok() || checksum != checksum32(bytes.substr(0, kTableLocatorBytes - 4)))
        return std::nullopt;
    return locator;
}

std::string describe_table_range(const TableRange& range) {
    if (range.first.space != range.last.space) return fmt::format("slot {}", range.first.slot);
    const double percent = static_cast<double>(range.last.position - range.first.position) * 100 / 0x1p64;
    return fmt::format("slot {}, database {} (about {:.3g} % of its {})", range.first.slot,
                       range.first.space % kPagesOf, percent,
                       holds_pages(range.first.space) ? "pages" : "keys");
}

void normalize_ranges(std::vector<TableRange>& ranges) {
    std::ranges::sort(ranges);
    size_t kept = 0;
    for (const TableRange& range : ranges) {
        if (kept > 0 && range.first <= ranges[kept - 1].last)
            ranges[kept - 1].last = std::max(ranges[kept - 1].last, range.last);
        else
            ranges[kept++] = range;
    }
    ranges.resize(kept);
}

}  // namespace torc
