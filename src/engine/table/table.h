// An open table: the sorted, compressed and immutable entries of one shard (an SSTable).
//
// Opening reads only the footer. The sparse index and the filter of a part are loaded by the first call that
// needs them, or by load_index(), and then stay in memory. After that a lookup costs one read of one block.
//
// Thread-safe. Calls that return a Result block on the disk; the others never do, and may run under a shard's
// lock, as may the destructor. Errors are those of the disk. Damage is not an error but a state of the
// lookup.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/result.h"
#include "engine/table/table_files.h"
#include "engine/table/table_format.h"

namespace torc {

class TableIndex;

/// Memory for one block, which lookups reuse. It keeps the size of the largest block that it has held.
struct TableBuffer {
    std::string stored, raw;
};

/// Caches the blocks that a batch of lookups has read, so that the keys of one slot share them. The cache is
/// emptied when it reaches kMaxBytes. It must serve only one store, and one thread at a time.
class KeptBlocks {
  public:
    static constexpr size_t kMaxBytes = 1 << 20;

  private:
    friend class Table;
    std::map<std::pair<uint64_t, uint64_t>, std::string> raw_;  // by the table's id and the block's offset
    size_t bytes_ = 0;
};

struct TableLookup {
    /// `damaged`: the key may have been in a block that is lost.
    enum class State : uint8_t { absent, found, damaged };
    State state = State::absent;
    TableEntry entry = {};          // if found; views the TableBuffer or the KeptBlocks
    bool is_block_damaged = false;  // in this file, and not in an earlier table
};

class Table {
  public:
    /// corrupt: both copies of the footer are damaged, or the file is foreign. refused: a newer version.
    static Result<std::shared_ptr<Table>> open(TableFiles& files, uint64_t id);
    ~Table();
    Table(const Table&) = delete;
    Table& operator=(const Table&) = delete;

    uint64_t id() const { return id_; }
    uint64_t file_bytes() const { return file_bytes_; }
    const TableFooter& footer() const { return footer_; }
    /// Null if the table has no entry there.
    const TableRun* run(SlotId slot, SpaceId space) const;
    uint64_t entries() const;  // keys and pages
    uint64_t entries(SpaceId space) const;
    /// The bytes that were given to TableWriter::finish(). They are not kept in memory.
    Result<std::string> read_annex() const;

    /// False only if find() would say `absent`. True for about 1 % of absent keys, and for all of them while
    /// the filter isn't loaded.
    bool may_contain(SpaceId space, SlotId slot, uint64_t hash) const;
    Result<TableLookup> find(SpaceId space, const KeyRef& key, TableBuffer& buffer,
                             KeptBlocks* kept = nullptr) const;
    /// As find(), if the file is open, the index is loaded, and the block is small, sound and in the page
    /// cache. Otherwise nothing: call find() on a thread that may block.
    std::optional<TableLookup> try_find(SpaceId space, const KeyRef& key, TableBuffer& buffer) const;

    /// The last position up to which a cursor that starts at the point reads one block at most. It is never
    /// before the point's, and ends a SCAN position. Nothing while the index isn't loaded.
    std::optional<uint64_t> block_end(const TablePoint& point) const;

    /// Loads all indexes and filters. A damaged one is rebuilt from its blocks.
    Result<void> load_index() const;
    bool is_index_loaded() const;

    /// The manifest no longer lists the table. Readers go on; after the last of them, the file is left to
    /// TableFiles::remove_retired().
    void retire() const { is_retired_.store(true, std::memory_order_relaxed); }

  private:
    friend class TableCursor;
    friend class TableDueCursor;
    friend class TableVerifier;

    /// The bytes of a block's frame in the file, and the points that it stands for.
    struct Block {
        uint64_t offset = 0;
        uint64_t bytes = 0;
        TableRange range;
    };

    Table(TableFiles& files, uint64_t id, std::unique_ptr<File> file, uint64_t file_bytes,
          TableFooter footer);

    /// The last part that begins at or before the point, if there is one.
    std::optional<size_t> part_at(const TablePoint& point) const;
    /// The number of the last block of the part that begins at or before the point.
    uint32_t block_at(size_t part, const TableIndex& index, const TablePoint& point) const;
    Block block(size_t part, const TableIndex& index, uint32_t number) const;
    const TableRun& run_of_block(uint32_t number) const;
    TablePoint first_point(size_t part, const TableIndex& index, uint32_t number) const;
    /// The block that would hold the point, unless the index or the filter rules it out.
    std::optional<Block> candidate(size_t part, const TableIndex& index, const TablePoint& point) const;
    /// For a point of the run: as part_at() and block_at(), but never before the run's first block.
    size_t part_in_run(const TableRun& run, const TablePoint& point) const;
    Block block_in_run(const TableRun& run, size_t part, const TableIndex& index,
                       const TablePoint& point) const;
    bool is_marked_damaged(const TablePoint& point) const;
    TableLookup not_found(const TablePoint& point) const;

    Result<const TableIndex*> index_of(size_t part) const;
    /// Whether the copy of the footer to which the locator at this offset points is sound.
    Result<bool> has_sound_footer(uint64_t locator_offset) const;
    /// Null if it is damaged.
    Result<std::unique_ptr<TableIndex>> read_index(size_t part) const;
    Result<std::unique_ptr<TableIndex>> rebuild_index(size_t part) const;

    /// Leaves `into` shorter than `bytes` if the file ends before.
    Result<void> read(uint64_t offset, uint64_t bytes, std::string& into) const;
    /// Reads and unpacks a frame of unknown size that ends by `end`. Returns its size, or 0 if it is damaged.
    Result<uint64_t> read_frame(uint64_t offset, uint64_t end, TableBuffer& buffer) const;
    /// False if the frame is damaged.
    bool unpack(std::string_view frame, uint64_t offset, std::string& raw) const;
    /// Looks for the key in the frame that `buffer` holds. Nothing if the frame is damaged.
    std::optional<TableLookup> search(const Block& block, SpaceId space, const KeyRef& key,
                                      TableBuffer& buffer) const;
    std::optional<TableLookup> search_unpacked(std::string_view raw, SpaceId space, const KeyRef& key) const;
    /// The entries of a block in `raw`; false if they are malformed, out of order or outside `range`.
    bool parse(std::string_view raw, const TableRange& range, std::vector<TableEntry>& entries) const;
    int64_t footer_memory() const;

    TableFiles& files_;
    const uint64_t id_;
    const std::unique_ptr<File> file_;
    const uint64_t file_bytes_;
    const TableFooter footer_;
    mutable std::vector<std::atomic<const TableIndex*>> indexes_;  // for each part; owned, and set once
    mutable std::atomic<bool> is_retired_{false};
};

}  // namespace torc
