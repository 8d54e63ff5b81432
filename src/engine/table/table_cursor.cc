#include "engine/table/table_cursor.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/table/table_frame.h"
#include "engine/table/table_index.h"

namespace torc {

TableCursor::TableCursor(std::shared_ptr<const Table> table, const TableRange& range, size_t read_ahead_bytes)
    : table_(std::move(table)), read_ahead_bytes_(read_ahead_bytes) {
    seek(range);
}

void TableCursor::seek(const TableRange& range) {
    range_ = range;
    part_ = table_->part_at(range.first).value_or(0);
    next_block_.reset();
    entries_.clear();
    next_entry_ = 0;
    damage_.clear();
    for (const TableRange& lost : table_->footer().damage) note_damage(lost);
    marked_ = damage_.size();
}

Result<TableLosses> TableCursor::losses() const {
    TableLosses losses = table_->footer().losses;
    // Ranges without a filter must not come under that of a block nearby.
    if (losses.filters.empty())
        for (const TableRange& lost : table_->footer().damage) losses.filters.push_back({lost, {}});
    for (const TableRange& block : damaged_blocks()) {
        const auto index = table_->index_of(table_->part_at(block.first).value_or(0));
        if (!index) return fail(index.error());
        losses.add_block(block, (*index)->filter_bits());
    }
    return losses;
}

Result<const TableEntry*> TableCursor::next() {
    for (;;) {
        while (next_entry_ < entries_.size()) {
            const TableEntry& entry = entries_[next_entry_++];
            if (range_.contains(entry.point())) return &entry;
        }
        const auto loaded = load_next_block();
        if (!loaded) return fail(loaded.error());
        if (!*loaded) return nullptr;
    }
}

Result<bool> TableCursor::load_next_block() {
    const std::vector<TablePart>& parts = table_->footer().parts;
    for (; part_ < parts.size() && parts[part_].first <= range_.last; ++part_) {
        const auto index = table_->index_of(part_);
        if (!index) return fail(index.error());
        if (!next_block_) next_block_ = table_->block_at(part_, **index, range_.first);
        for (uint32_t& number = *next_block_; number < parts[part_].first_block + parts[part_].blocks;
             ++number) {
            const Table::Block block = table_->block(part_, **index, number);
            if (block.range.first > range_.last) return false;
            if (block.range.last < range_.first) continue;
            if (auto loaded = load_block(**index, block); !loaded) return fail(loaded.error());
            ++number;
            return true;
        }
    }
    return false;
}

Result<void> TableCursor::load_block(const TableIndex& index, const Table::Block& block) {
    entries_.clear();
    next_entry_ = 0;
    if (block.offset < window_offset_ || block.offset + block.bytes > window_offset_ + window_.size()) {
        if (auto read = read_ahead(index, block); !read) return read;
    }
    block_offset_ = block.offset;
    frame_ = std::string_view(window_).substr(block.offset - window_offset_, block.bytes);
    if (!table_->unpack(frame_, block.offset, raw_) || !table_->parse(raw_, block.range, entries_)) {
        entries_.clear();
        note_damage(block.range);
    }
    return {};
}

Result<void> TableCursor::read_ahead(const TableIndex& index, const Table::Block& block) {
    const Table::Block last = table_->block(part_, index, table_->block_at(part_, index, range_.last));
    const uint64_t end = std::max(block.offset + block.bytes,
                                  std::min(block.offset + read_ahead_bytes_, last.offset + last.bytes));
    window_.clear();
    window_offset_ = block.offset;
    return table_->read(block.offset, end - block.offset, window_);
}

void TableCursor::note_damage(const TableRange& lost) {
    const TableRange within{std::max(lost.first, range_.first), std::min(lost.last, range_.last)};
    if (within.first <= within.last) damage_.push_back(within);
}

TableDueCursor::TableDueCursor(std::shared_ptr<const Table> table) : table_(std::move(table)) {
    for (const TablePart& part : table_->footer().parts)
        places_.push_back({.offset = part.due_offset, .next_ms = part.first_due_ms});
}

int64_t TableDueCursor::next_due_ms() const {
    int64_t first_ms = kNoExpiry;
    for (const Place& place : places_) {
        if (place.next_ms != kNoExpiry && (first_ms == kNoExpiry || place.next_ms < first_ms))
            first_ms = place.next_ms;
    }
    return first_ms;
}

Result<void> TableDueCursor::take(int64_t until_ms, size_t limit, std::vector<TableDue>& into) {
    const size_t full = into.size() + std::min(limit, SIZE_MAX - into.size());
    for (size_t part = 0; part < places_.size(); ++part) {
        while (places_[part].next_ms != kNoExpiry && places_[part].next_ms <= until_ms &&
               into.size() < full) {
            if (auto taken = take_from(part, until_ms, full, into); !taken) return taken;
        }
    }
    return {};
}

Result<void> TableDueCursor::take_from(size_t part, int64_t until_ms, size_t full,
                                       std::vector<TableDue>& into) {
    Place& place = places_[part];
    const uint64_t end = table_->footer().parts[part].end_offset;
    TableBuffer buffer;
    std::vector<TableDue> lines;
    const auto size = table_->read_frame(place.offset, end, buffer);
    if (!size) return fail(size.error());
    if (*size == 0 || !decode_table_dues(buffer.raw, table_->footer().shard, lines)) {
        place.next_ms = kNoExpiry;
        return fail(ErrorKind::corrupt, fmt::format("{}: the list of expiry times is damaged at offset {}",
                                                    table_->files_.path_of(table_->id()), place.offset));
    }
    for (; place.taken < lines.size(); ++place.taken) {
        place.next_ms = lines[place.taken].at_ms;
        if (place.next_ms > until_ms || into.size() == full) return {};
        into.push_back(lines[place.taken]);
    }
    place.offset += *size;
    place.taken = 0;
    if (place.offset == end) place.next_ms = kNoExpiry;
    return {};
}

}  // namespace torc
