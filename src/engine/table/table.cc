#include "engine/table/table.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hashing/hash.h"
#include "base/memory/allocation.h"
#include "engine/table/table_frame.h"
#include "engine/table/table_index.h"

namespace torc {
namespace {

Result<void> read_table_bytes(const File& file, uint64_t offset, uint64_t bytes, std::string& into) {
    into.resize_and_overwrite(bytes, [bytes](char*, size_t) { return bytes; });
    const auto read = file.read_at(offset, into);
    into.resize(read.value_or(0));
    if (!read) return fail(read.error());
    return {};
}

/// The footer to which the locator at `at` points.
Result<TableFooter> read_footer_copy(const TableFiles& files, uint64_t id, const File& file,
                                     uint64_t file_bytes, uint64_t at, std::string* annex) {
    const uint64_t seed = files.checksum_seed(id);
    const auto damaged = [&] {
        return fail(ErrorKind::corrupt,
                    fmt::format("{}: the table's footer is damaged, or the file belongs to "
                                "another data directory; see `torc check`",
                                files.path_of(id)));
    };
    TableBuffer buffer;
    if (auto read = read_table_bytes(file, at, kTableLocatorBytes, buffer.stored); !read)
        return fail(read.error());
    const auto locator = decode_table_locator(buffer.stored);
    if (locator && locator->version > kTableVersion)
        return fail(
            ErrorKind::refused,
            fmt::format("{} was written by a newer version of Torc; run that version", files.path_of(id)));
    if (!locator || locator->identity != files.identity(id) || locator->footer_offset > file_bytes ||
        locator->footer_bytes > file_bytes - locator->footer_offset)
        return damaged();
    if (auto read = read_table_bytes(file, locator->footer_offset, locator->footer_bytes, buffer.stored);
        !read)
        return fail(read.error());
    if (!unpack_table_frame(buffer.stored, seed, locator->footer_offset, 0, buffer.raw)) return damaged();
    auto footer = decode_table_footer(buffer.raw, file_bytes, annex);
    if (!footer) return damaged();
    return std::move(*footer);
}

Result<TableFooter> read_either_footer(const TableFiles& files, uint64_t id, const File& file,
                                       uint64_t file_bytes, std::string* annex) {
    const uint64_t last = file_bytes - std::min<uint64_t>(file_bytes, kTableLocatorBytes);
    auto footer = read_footer_copy(files, id, file, file_bytes, last, annex);
    if (footer) return footer;
    auto other = read_footer_copy(files, id, file, file_bytes, 0, annex);
    // An error of the disk may pass, so it must not be reported as damage.
    return other || footer.error().kind == ErrorKind::corrupt ? other : footer;
}

/// Larger blocks take too long for a thread that serves other clients.
constexpr uint64_t kLargestBlockWithoutWaiting = uint64_t{32} * 1024;

}  // namespace

Result<std::shared_ptr<Table>> Table::open(TableFiles& files, uint64_t id) {
    auto file = files.disk().open(files.path_of(id), false);
    if (!file) return fail(file.error());
    const auto size = (*file)->size();
    auto footer = size ? read_either_footer(files, id, **file, *size, nullptr) : fail(size.error());
    if (!footer) return fail(footer.error());
    return std::shared_ptr<Table>(new Table(files, id, std::move(*file), *size, std::move(*footer)));
}

Table::Table(TableFiles& files, uint64_t id, std::unique_ptr<File> file, uint64_t file_bytes,
             TableFooter footer)
    : files_(files),
      id_(id),
      file_(std::move(file)),
      file_bytes_(file_bytes),
      footer_(std::move(footer)),
      indexes_(footer_.parts.size()) {
    files_.count_bytes(footer_memory());
}

Table::~Table() {
    int64_t bytes = footer_memory();
    for (const auto& slot : indexes_) {
        const std::unique_ptr<const TableIndex> index(slot.load(std::memory_order_acquire));
        if (index) bytes += index->memory_bytes();
    }
    files_.count_bytes(-bytes);
    if (is_retired_.load(std::memory_order_relaxed)) files_.retire(id_);
}

int64_t Table::footer_memory() const {
    return static_cast<int64_t>(allocation_size(sizeof(Table)) +
                                allocation_size(footer_.runs.size() * sizeof(TableRun)) +
                                footer_.parts.size() * (sizeof(TablePart) + sizeof(void*)) +
                                footer_.damage.size() * sizeof(TableRange) + footer_.losses.memory_bytes());
}

const TableRun* Table::run(SlotId slot, SpaceId space) const {
    const auto found =
        std::ranges::lower_bound(footer_.runs, std::pair(slot, space), {},
                                 [](const TableRun& run) { return std::pair(run.slot, run.space); });
    return found != footer_.runs.end() && found->slot == slot && found->space == space ? &*found : nullptr;
}

uint64_t Table::entries() const {
    uint64_t sum = 0;
    for (const TableRun& run : footer_.runs) sum += run.entries;
    return sum;
}

uint64_t Table::entries(SpaceId space) const {
    uint64_t sum = 0;
    for (const TableRun& run : footer_.runs) sum += run.space == space ? run.entries : 0;
    return sum;
}

Result<bool> Table::has_sound_footer(uint64_t locator_offset) const {
    const auto footer = read_footer_copy(files_, id_, *file_, file_bytes_, locator_offset, nullptr);
    if (!footer && footer.error().kind != ErrorKind::corrupt) return fail(footer.error());
    return footer.has_value();
}

Result<std::string> Table::read_annex() const {
    std::string annex;
    if (auto footer = read_either_footer(files_, id_, *file_, file_bytes_, &annex); !footer)
        return fail(footer.error());
    return annex;
}

Result<void> Table::read(uint64_t offset, uint64_t bytes, std::string& into) const {
    return read_table_bytes(*file_, offset, bytes, into);
}

bool Table::unpack(std::string_view frame, uint64_t offset, std::string& raw) const {
    return unpack_table_frame(frame, files_.checksum_seed(id_), offset, footer_.largest_raw_block, raw);
}

Result<uint64_t> Table::read_frame(uint64_t offset, uint64_t end, TableBuffer& buffer) const {
    if (auto done = read(offset, std::min<uint64_t>(end - offset, kTableBlockBytes), buffer.stored); !done)
        return fail(done.error());
    const uint64_t size = std::min(announced_table_frame_size(buffer.stored), end - offset);
    if (size > buffer.stored.size()) {
        if (auto done = read(offset, size, buffer.stored); !done) return fail(done.error());
    }
    return unpack(std::string_view(buffer.stored).substr(0, size), offset, buffer.raw) ? size : 0;
}

bool Table::parse(std::string_view raw, const TableRange& range, std::vector<TableEntry>& entries) const {
    entries.clear();
    for (ByteReader from(raw); !from.at_end();) {
        TableEntry entry{.space = range.first.space};
        if (!read_table_entry(from, entry)) return false;
        entry.key.slot = range.first.slot;
        entry.key.hash = hash64(entry.key.bytes, files_.hash_seed());
        if (!range.contains(entry.point()) ||
            (!entries.empty() && !is_before_in_table(entries.back(), entry)))
            return false;
        entries.push_back(entry);
    }
    return !entries.empty();
}

Result<void> Table::load_index() const {
    for (size_t part = 0; part < indexes_.size(); ++part) {
        if (auto index = index_of(part); !index) return fail(index.error());
    }
    return {};
}

bool Table::is_index_loaded() const {
    return std::ranges::all_of(indexes_, [](const auto& index) { return index.load() != nullptr; });
}

Result<const TableIndex*> Table::index_of(size_t part) const {
    const TableIndex* present = indexes_[part].load(std::memory_order_acquire);
    if (present != nullptr) return present;
    auto index = read_index(part);
    if (index && *index == nullptr) index = rebuild_index(part);
    if (!index) return fail(index.error());
    if (!indexes_[part].compare_exchange_strong(present, index->get())) return present;
    files_.count_bytes((*index)->memory_bytes());
    return index->release();
}

Result<std::unique_ptr<TableIndex>> Table::read_index(size_t part) const {
    const TablePart& where = footer_.parts[part];
    TableBuffer buffer;
    if (auto done = read(where.index_offset, where.due_offset - where.index_offset, buffer.stored); !done)
        return fail(done.error());
    if (!unpack(buffer.stored, where.index_offset, buffer.raw)) return nullptr;
    return TableIndex::decode(buffer.raw, where);
}

// The blocks behind a damaged one can't be found. Their fences all point to the damaged block, and the first
// of them in each run begins right behind the last entry that is known.
Result<std::unique_ptr<TableIndex>> Table::rebuild_index(size_t part) const {
    const TablePart& where = footer_.parts[part];
    std::vector<uint64_t> fences, filter_keys;
    std::vector<TableEntry> entries;
    TableBuffer buffer;
    uint64_t offset = where.offset, next_prefix = where.first.position;
    bool is_lost = false;
    for (uint32_t i = 0; i < where.blocks; ++i) {
        const TableRun& run = run_of_block(where.first_block + i);
        if (i > 0 && run.first_block == where.first_block + i) next_prefix = 0;
        const auto size = is_lost ? 0 : read_frame(offset, where.index_offset, buffer);
        if (!size) return fail(size.error());
        is_lost =
            *size == 0 || !parse(buffer.raw, TableRange::of_run(run.slot, run.space, next_prefix), entries);
        fences.push_back(
            TableIndex::fence(is_lost || i == 0 ? next_prefix : entries[0].point().position, offset));
        if (is_lost) continue;
        for (const TableEntry& entry : entries)
            filter_keys.push_back(TableIndex::filter_key(run.space, entry.key.hash));
        const uint64_t last_prefix = table_prefix(entries.back().point().position);
        next_prefix = std::max(last_prefix, last_prefix + kLargestTableBytes);
        offset += *size;
    }
    if (is_lost) filter_keys.clear();
    return TableIndex::decode(TableIndex::encode(fences, filter_keys), where);
}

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
    return search_unpacked(buffer.raw, space, key);
}

std::optional<TableLookup> Table::search_unpacked(std::string_view raw, SpaceId space,
                                                  const KeyRef& key) const {
    TableEntry entry{.space = space, .key = key};
    for (ByteReader from(raw); !from.at_end();) {
        if (!read_table_entry(from, entry)) return std::nullopt;
        if (entry.key.bytes == key.bytes) return TableLookup{TableLookup::State::found, entry};
    }
    files_.useless_reads_.fetch_add(1, std::memory_order_relaxed);
    return not_found(entry.point());
}

Result<TableLookup> Table::find(SpaceId space, const KeyRef& key, TableBuffer& buffer,
                                KeptBlocks* kept) const {
    const TablePoint point{key.slot, space, table_position(key.hash)};
    const auto part = part_at(point);
    if (!part || run(key.slot, space) == nullptr) return not_found(point);
    const auto index = index_of(*part);
    if (!index) return fail(index.error());
    const auto block = candidate(*part, **index, point);
    if (!block) return not_found(point);
    const TableLookup damaged{.state = TableLookup::State::damaged, .is_block_damaged = true};
    if (kept != nullptr)
        if (const auto at = kept->raw_.find({id_, block->offset}); at != kept->raw_.end())
            return search_unpacked(at->second, space, key).value_or(damaged);
    if (auto done = read(block->offset, block->bytes, buffer.stored); !done) return fail(done.error());
    const auto found = search(*block, space, key, buffer);
    if (found && kept != nullptr && buffer.raw.size() <= 2 * kTableBlockBytes) {  // a larger one has few keys
        if (kept->bytes_ >= KeptBlocks::kMaxBytes) *kept = {};
        kept->raw_.try_emplace({id_, block->offset}, buffer.raw);
        kept->bytes_ += buffer.raw.size();
    }
    return found.value_or(damaged);
}

std::optional<TableLookup> Table::try_find(SpaceId space, const KeyRef& key, TableBuffer& buffer) const {
    const TablePoint point{key.slot, space, table_position(key.hash)};
    const auto part = part_at(point);
    if (!part || run(key.slot, space) == nullptr) return not_found(point);
    const TableIndex* const index = indexes_[*part].load(std::memory_order_acquire);
    if (index == nullptr) return std::nullopt;
    const auto block = candidate(*part, *index, point);
    if (!block) return not_found(point);
    if (block->bytes > kLargestBlockWithoutWaiting) return std::nullopt;
    buffer.stored.resize(block->bytes);
    if (!file_->try_read_at(block->offset, buffer.stored)) return std::nullopt;
    return search(*block, space, key, buffer);
}

}  // namespace torc
