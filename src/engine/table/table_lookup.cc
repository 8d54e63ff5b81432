// Finding the block of a point, and an entry in it.
#include <algorithm>

#include "base/random/rng.h"
#include "engine/table/table.h"
#include "engine/table/table_frame.h"
#include "engine/table/table_index.h"

namespace torc {
namespace {

/// Larger blocks take too long for a thread that serves other clients.
constexpr uint64_t kLargestBlockWithoutWaiting = uint64_t{32} * 1024;

}  // namespace

std::optional<size_t> Table::part_at(const TablePoint& point) const {
    const auto behind = std::ranges::upper_bound(footer_.parts, point, {}, &TablePart::first);
    if (behind == footer_.parts.begin()) return std::nullopt;
    return static_cast<size_t>(behind - footer_.parts.begin()) - 1;
}

const TableRun& Table::run_of_block(uint32_t number) const {
    return *(std::ranges::upper_bound(footer_.runs, number, {}, &TableRun::first_block) - 1);
}

TablePoint Table::first_point(size_t part, const TableIndex& index, uint32_t number) const {
    const TableRun& run = run_of_block(number);
    return {run.slot, run.space, index.prefix(number - footer_.parts[part].first_block)};
}

uint32_t Table::block_at(size_t part, const TableIndex& index, const TablePoint& point) const {
    uint32_t low = footer_.parts[part].first_block;
    for (uint32_t high = low + footer_.parts[part].blocks; high - low > 1;) {
        const uint32_t middle = low + (high - low) / 2;
        (first_point(part, index, middle) <= point ? low : high) = middle;
    }
    return low;
}

Table::Block Table::block(size_t part, const TableIndex& index, uint32_t number) const {
    const TablePart& where = footer_.parts[part];
    const uint32_t i = number - where.first_block;
    const bool is_last = i + 1 == where.blocks;
    const TablePoint first = first_point(part, index, number);
    Block block{.offset = index.offset(i),
                .bytes = (is_last ? where.index_offset : index.offset(i + 1)) - index.offset(i),
                .range = TableRange::of_run(first.slot, first.space, first.position)};
    if (is_last && part + 1 == footer_.parts.size()) return block;
    const TablePoint next = is_last ? footer_.parts[part + 1].first : first_point(part, index, number + 1);
    if (block.range.contains(next)) block.range.last.position = std::max<uint64_t>(next.position, 1) - 1;
    return block;
}

std::optional<Table::Block> Table::candidate(size_t part, const TableIndex& index,
                                             const TablePoint& point) const {
    if (!index.may_contain(TableIndex::filter_key(point.space, table_position(point.position))))
        return std::nullopt;
    const Block found = block(part, index, block_at(part, index, point));
    if (!found.range.contains(point)) return std::nullopt;
    return found;
}

size_t Table::part_in_run(const TableRun& run, const TablePoint& point) const {
    const size_t part = part_at(point).value_or(0);
    const TablePart& where = footer_.parts[part];
    return where.first_block + where.blocks <= run.first_block ? part + 1 : part;
}

Table::Block Table::block_in_run(const TableRun& run, size_t part, const TableIndex& index,
                                 const TablePoint& point) const {
    const uint32_t last = footer_.parts[part].first_block + footer_.parts[part].blocks - 1;
    return block(part, index, std::min(last, std::max(block_at(part, index, point), run.first_block)));
}

bool Table::is_marked_damaged(const TablePoint& point) const {
    return is_in_ranges(footer_.damage, point) && footer_.losses.may_include(point);
}

TableLookup Table::not_found(const TablePoint& point) const {
    return {.state = is_marked_damaged(point) ? TableLookup::State::damaged : TableLookup::State::absent};
}

bool Table::may_contain(SpaceId space, SlotId slot, uint64_t hash) const {
    const TablePoint point{slot, space, table_position(hash)};
    if (is_marked_damaged(point)) return true;
    const auto part = part_at(point);
    if (!part) return false;
    const TableIndex* const index = indexes_[*part].load(std::memory_order_acquire);
    return (index == nullptr || index->may_contain(TableIndex::filter_key(space, hash))) &&
           run(slot, space) != nullptr;
}

std::optional<uint64_t> Table::block_end(const TablePoint& point) const {
    const TableRun* const its_run = run(point.slot, point.space);
    if (its_run == nullptr) return UINT64_MAX;
    const size_t part = part_in_run(*its_run, point);
    const TableIndex* const index = indexes_[part].load(std::memory_order_acquire);
    if (index == nullptr) return std::nullopt;
    return std::max(point.position, block_in_run(*its_run, part, *index, point).range.last.position);
}

std::optional<TableLookup> Table::search(const Block& block, SpaceId space, const KeyRef& key,
                                         TableBuffer& buffer) const {
    files_.block_reads_.fetch_add(1, std::memory_order_relaxed);
    if (!unpack(buffer.stored, block.offset, buffer.raw)) return std::nullopt;
    TableEntry entry{.space = space, .key = key};
    for (ByteReader from(buffer.raw); !from.at_end();) {
        if (!read_table_entry(from, entry)) return std::nullopt;
        if (entry.key.bytes == key.bytes) return TableLookup{TableLookup::State::found, entry};
    }
    files_.useless_reads_.fetch_add(1, std::memory_order_relaxed);
    return not_found(entry.point());
}

Result<TableLookup> Table::find(SpaceId space, const KeyRef& key, TableBuffer& buffer) const {
    const TablePoint point{key.slot, space, table_position(key.hash)};
    const auto part = part_at(point);
    if (!part || run(key.slot, space) == nullptr) return not_found(point);
    const auto index = index_of(*part);
    if (!index) return fail(index.error());
    const auto block = candidate(*part, **index, point);
    if (!block) return not_found(point);
    if (auto done = read(block->offset, block->bytes, buffer.stored); !done) return fail(done.error());
    return search(*block, space, key, buffer)
        .value_or(TableLookup{.state = TableLookup::State::damaged, .is_block_damaged = true});
}

std::optional<TableLookup> Table::try_find(SpaceId space, const KeyRef& key, TableBuffer& buffer) const {
    const TablePoint point{key.slot, space, table_position(key.hash)};
    const auto part = part_at(point);
    if (!part || run(key.slot, space) == nullptr) return not_found(point);
    const TableIndex* const index = indexes_[*part].load(std::memory_order_acquire);
    if (index == nullptr) return std::nullopt;
    const auto block = candidate(*part, *index, point);
    if (!block) return not_found(point);
    const auto file = block->bytes <= kLargestBlockWithoutWaiting ? files_.cached(id_) : nullptr;
    if (file == nullptr) return std::nullopt;
    buffer.stored.resize(block->bytes);
    if (!file->try_read_at(block->offset, buffer.stored)) return std::nullopt;
    return search(*block, space, key, buffer);
}

// Positions are uniform, so a block's share of its run's positions is about its share of the entries.
Result<TableLookup> Table::random_entry(SpaceId space, uint64_t random, TableBuffer& buffer) const {
    const uint64_t total = entries(space);
    if (total == 0) return TableLookup{};
    Rng rng(random);
    const TableRun* run = footer_.runs.data();
    for (uint64_t rank = rng.below(total); run->space != space || rank >= run->entries; ++run) {
        if (run->space == space) rank -= run->entries;
    }
    const TablePoint point{run->slot, space, rng.next()};
    const size_t part = part_in_run(*run, point);
    const auto index = index_of(part);
    if (!index) return fail(index.error());
    const Block chosen = block_in_run(*run, part, **index, point);
    if (auto done = read(chosen.offset, chosen.bytes, buffer.stored); !done) return fail(done.error());
    std::vector<TableEntry> found;
    if (!unpack(buffer.stored, chosen.offset, buffer.raw) || !parse(buffer.raw, chosen.range, found))
        return TableLookup{.state = TableLookup::State::damaged};
    return TableLookup{TableLookup::State::found, found[rng.below(found.size())]};
}

}  // namespace torc
