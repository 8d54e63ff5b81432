// The writing side of a SegmentSet, for the log, for compaction and for backups. It is the one
// implementation of SegmentSet; of() gives it.
//
// Life of a log segment:         reserve -> adopt (when the file exists) -> seal.
// Life of a compaction output:   reserve -> create its file, adopt -> write -> finish -> relocate the index
//                                -> replace(sources, outputs). Or discard.
// Thread-safe. Only reserve() and the lookups of a segment may be called under a spin lock; the others do
// I/O.
#pragma once

#include <cstdint>
#include <memory>
#include <shared_mutex>
#include <span>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"
#include "engine/format/hint_file.h"
#include "engine/format/manifest.h"
#include "engine/log/reserved_disk.h"
#include "engine/log/segment_set.h"
#include "engine/log/segment_table.h"

namespace torc {

struct SegmentScan;

class SegmentSetWriter final : public SegmentSet {
  public:
    static SegmentSetWriter& of(SegmentSet& set) { return static_cast<SegmentSetWriter&>(set); }

    SegmentSetWriter(Disk& disk, std::string directory, std::unique_ptr<DirectoryLock> lock, Manifest manifest);

    /// Fills the table from the manifest and the directory's file names, and removes leftovers.
    Result<void> load(const std::vector<std::string>& names);

    uint64_t hash_seed() const override { return hash_seed_; }
    const std::string& directory() const override { return directory_; }
    Result<RecoveryReport> recover(const std::function<void(SlotId, SpaceId, uint64_t)>& expected,
                                   const std::function<void(const RecoveredKey&)>& on_key,
                                   const std::function<void(double)>& progress) override;
    Result<StoredRecord> read(LogAddress address, uint32_t size_hint) const override;
    Result<StoredRecord> read_cached(LogAddress address, uint32_t size_hint) const override;
    void will_read(LogAddress address) const override;
    void add_live(LogAddress address, uint32_t size) override { table_.add_live(address.place(), size); }
    void remove_live(LogAddress address, uint32_t size) override {
        table_.add_live(address.place(), -static_cast<int64_t>(size));
    }
    std::vector<SegmentInfo> list() const override;
    uint64_t total_bytes() const override;
    uint64_t live_bytes() const override;

    ReservedDisk& disk() { return disk_; }
    uint64_t directory_id() const { return directory_id_; }
    std::string segment_path(uint64_t id) const;
    std::string hint_path(uint64_t id) const;

    /// No I/O.
    SegmentTicket reserve(uint64_t max_bytes, format::SegmentOrigin origin) {
        return table_.reserve(max_bytes, origin);
    }
    /// Gives back a ticket that was never adopted.
    void release(const SegmentTicket& ticket) { table_.release(ticket); }

    /// The file stands at segment_path(ticket.id): reads at its place work from now on.
    void adopt(const SegmentTicket& ticket, std::shared_ptr<File> file);
    /// Another file took this one's name (after a failed sync). Readers of the old one finish on it.
    void exchange_file(uint64_t id, std::shared_ptr<File> file);
    /// Appending to an adopted segment: its size and LSNs, for list(). Cheap.
    void note_written(uint64_t id, uint64_t bytes, Lsn lowest_lsn, Lsn highest_lsn);

    /// Closes a log segment, which the log has synced: scans it, writes its hint file, lists it in the
    /// manifest. Segments of the log are sealed in the order of their LSNs. A segment without a record is
    /// removed instead.
    Result<void> seal(uint64_t id);
    /// Syncs a compaction's output and does the same, but doesn't list it yet: replace() does that.
    Result<SegmentInfo> finish(uint64_t id);
    /// Lists the outputs and drops the sources in one replacement of the manifest, then removes the sources'
    /// files. Before the call no index entry may refer to a source any more. Without outputs this works on a
    /// full disk, too: the sources go first, and the manifest when there's room.
    Result<void> replace(std::span<const uint64_t> sources, std::span<const uint64_t> outputs);
    /// Removes an adopted segment that isn't listed (a compaction that gave up, an empty log segment).
    Result<void> discard(uint64_t id);
    /// Log segments that aren't sealed, by id, which is the order of their LSNs.
    std::vector<uint64_t> unsealed_log_segments() const;

    /// Invariant 9: whether a segment other than `except` may hold a record of this key older than `lsn`.
    /// True when it can't be excluded.
    bool may_hold_older(SlotId slot, uint64_t hash, uint64_t hash2, Lsn lsn,
                        std::span<const uint64_t> except) const;
    /// The same for any key at all: what flush and swap records ask.
    bool may_hold_older(Lsn lsn, std::span<const uint64_t> except) const;

    /// The segment's file, for a SegmentScanner or to read entries one by one.
    Result<std::shared_ptr<File>> segment(uint64_t id) const;
    bool find_segment(LogAddress address, TableSegment& into) const {
        return table_.find_place(address.place(), into);
    }
    /// A sealed segment's hints; corrupt or not_found when they can't be used.
    Result<std::shared_ptr<HintFile>> hints(uint64_t id) const;
    LogAddress address_of(uint64_t id, uint64_t offset) const;

    /// Marks the directory as one with records that older formats don't know, before the first is written
    /// (manifest.h). Returns the version that is stored. It stays as it was if the disk is too full and the directory
    /// admits pages already.
    Result<uint32_t> admit_all_types();

    /// The tables that the manifest lists, by shard.
    std::vector<ManifestTable> tables();
    /// Higher than that of any table in the directory. No I/O.
    uint64_t new_table_id() { return next_table_id_.fetch_add(1); }
    /// Lists the tables in place of their shards' older ones, in one replacement of the manifest. After an error the
    /// disk may have either manifest.
    Result<void> list_tables(std::span<const ManifestTable> tables);

    /// Until commit_manifest() succeeds, a start finds only the segments and tables that are listed now. Meanwhile
    /// seal() and list_tables() take effect in memory only, and replace() is refused. The log must be off and sealed.
    /// A repeated call keeps the first state, and must follow an error of either call before anything is logged.
    Result<void> freeze_manifest();
    /// Stores all changes since the freeze at once. After an error the disk may have either manifest.
    Result<void> commit_manifest();
    bool is_manifest_frozen() const { return is_frozen_.load(); }

    /// While any holder lives, no file of the directory is removed and the manifest isn't replaced:
    /// what it says stays as it is. Keep it short (hard links); to be dropped by the thread that took it.
    std::shared_ptr<void> hold();

  private:
    Result<StoredRecord> read(LogAddress address, uint32_t size_hint, bool may_wait) const;
    Result<void> load_listed(const ManifestSegment& listed);
    /// True when the unlisted file belongs to the log's tail and was taken in.
    Result<bool> load_unlisted(uint64_t id);
    /// Scans a synced segment and writes its hint file. The scan's entries are sorted on return.
    Result<SegmentScan> close_segment(const TableSegment& segment);
    Result<void> discard_locked(uint64_t id);
    Manifest with_counters(Manifest manifest) const;
    Result<void> store_locked(Manifest next);
    Result<void> write_locked(const Manifest& manifest);
    void remove_files(uint64_t id);
    /// Removes segments that the manifest on disk still lists.
    Result<void> remove_unlisted(std::span<const uint64_t> ids);

    mutable ReservedDisk disk_;  // a way to the disk, no state of the set
    const std::string directory_;
    const std::unique_ptr<DirectoryLock> lock_;
    const uint64_t directory_id_;
    const uint64_t hash_seed_;
    mutable SegmentTable table_;
    std::atomic<uint64_t> next_table_id_{1};
    std::shared_mutex change_mutex_;
    Manifest manifest_;                // behind change_mutex_
    bool manifest_uncertain_ = false;  // likewise: replacing it failed, and the disk may hold either
    std::vector<uint64_t> gone_;       // likewise: have a file that says so until the manifest does
    Manifest frozen_;                  // likewise: stays on the disk while is_frozen_
    std::atomic<bool> is_frozen_{false};
};

}  // namespace torc
