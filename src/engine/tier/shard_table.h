// One shard's table as the store uses it: the file, and what was learned about it since it was opened.
//
// Thread-safe. Calls that return a Result block on the disk; the others may run under a shard's lock.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/format/manifest.h"
#include "engine/format/record_codec.h"
#include "engine/log/segment_set.h"
#include "engine/table/table_cursor.h"

namespace torc {

class ShardTable {
  public:
    /// Counts the calls of want_recount() of all tables of a store.
    using RecountRequests = std::shared_ptr<std::atomic<uint64_t>>;

    /// A null `file` stands for one that is missing or unreadable: any key of the shard may have been in it.
    ShardTable(std::shared_ptr<TableFiles> files, std::shared_ptr<const Table> file,
               const ManifestTable& listing, uint64_t generation, RecountRequests recount_requests);

    const std::shared_ptr<const Table>& file() const { return file_; }
    const ManifestTable& listing() const { return listing_; }
    uint64_t generation() const { return generation_; }
    uint64_t hash_seed() const { return files_->hash_seed(); }
    /// Whether it has entries of the database, or has lost some.
    bool has_database(DbId db) const { return databases_[db]; }
    uint64_t entries(SlotId slot, SpaceId space) const;

    /// False if find() would say that the key is absent.
    bool may_contain(SpaceId space, const KeyRef& key) const;
    /// Results as Store::read() describes them. The LSN is the watermark.
    Result<StoredRecord> find(SpaceId space, const KeyRef& key, bool may_wait,
                              KeptBlocks* kept = nullptr) const;

    /// Visits the entries in a range of one run, with their addresses for walks. Returns false if some are
    /// lost.
    using Visit = std::function<void(const TableEntry&, LogAddress)>;
    Result<bool> read(const TableRange& range, const Visit& visit) const;
    StoredRecord stored(const TableEntry& entry) const;

    /// True if the start could not open the file, or a read has found it deleted. All entries then count as
    /// lost until the next start.
    bool is_missing() const { return is_missing_.load(); }
    bool is_damaged() const { return is_damaged_.load(std::memory_order_relaxed) && !forgets_damage(); }
    /// Makes a recount and a rewrite due, unless the last recount has already left the block out.
    void note_damaged_block(const TablePoint& within) const;
    /// True once a block of this very file was found damaged, so that its footer counts lost entries.
    bool has_damaged_block() const { return has_damaged_block_.load(); }
    bool wants_recount() const { return wants_recount_.load(); }
    void want_recount() const;
    void begin_recount() const { wants_recount_.store(false); }
    /// `ranges` in order and disjoint.
    void set_counted_damage(std::vector<TableRange> ranges) const;
    bool forgets_damage() const { return forgets_damage_.load(std::memory_order_relaxed); }
    void forget_damage() const { forgets_damage_.store(true, std::memory_order_relaxed); }
    bool wants_rewrite() const { return wants_rewrite_.load(std::memory_order_relaxed) || forgets_damage(); }
    void want_rewrite() const { wants_rewrite_.store(true, std::memory_order_relaxed); }

    /// INT64_MAX: nothing is left.
    int64_t next_due_ms() const { return next_due_ms_.load(std::memory_order_relaxed); }
    /// As TableDueCursor::take().
    Result<void> take_due(int64_t until_ms, size_t limit, std::vector<TableDue>& into) const;
    /// Has take_due() return the line once more, at its time.
    void repeat_due(const TableDue& due) const;

  private:
    static constexpr size_t kMisses = 16;

    static uint64_t miss_of(SpaceId space, const KeyRef& key);
    StoredRecord absent(SpaceId space, const KeyRef& key) const;
    void note_damage() const;
    /// Returns true if the error says that the file is gone, and notes that.
    bool note_if_missing(const Error& error) const;
    void update_next_due() const;

    const std::shared_ptr<TableFiles> files_;  // outlives file_
    const std::shared_ptr<const Table> file_;
    const ManifestTable listing_;
    const uint64_t generation_;
    const RecountRequests recount_requests_;
    std::bitset<kPagesOf> databases_;

    mutable std::array<std::atomic<uint64_t>, kMisses> misses_{};  // recent false positives of the filter
    mutable std::atomic<bool> is_damaged_{false}, forgets_damage_{false}, wants_rewrite_{false};
    mutable std::atomic<bool> has_damaged_block_{false}, wants_recount_{false}, is_missing_{false};
    mutable std::mutex damage_mutex_;  // of the next one
    mutable std::vector<TableRange> counted_damage_;

    mutable std::mutex due_mutex_;  // of the next two
    mutable std::optional<TableDueCursor> due_;
    mutable std::vector<TableDue> repeated_;
    mutable std::atomic<int64_t> next_due_ms_{INT64_MAX};
};

RecordView view_of(const TableEntry& entry, Lsn watermark);

/// The database of a space of keys or of pages.
inline DbId database_of(SpaceId space) {
    return static_cast<DbId>(space % kPagesOf);
}

}  // namespace torc
