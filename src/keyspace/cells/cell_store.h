// Changing cells: the one way in which a cell enters, changes or leaves a clustered node's store, so that
// Merkle trees and counts always agree with it. All under the lock of the key's shard.
//
// Expiry of cells is the cluster's business: the engine is told of none, since it would forget an expired
// cell whole, and with it what keeps an older value from coming back (invariants 9, 10).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "bus/size_limits.h"
#include "engine/store.h"
#include "keyspace/cells/cell_observer.h"
#include "keyspace/cells/cell_undo.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class StepHost;

/// What is counted of a cell.
struct CellFacts {
    bool exists = false;
    bool has_expiry = false;  // of the key, or of a field
    bool has_ttl = false;  // the key's own: a hash also expires with its last field
    bool has_siblings = false;
    int64_t due_ms = 0;  // when it was deleted, or when it or its first field expires
    uint64_t entry = 0;  // entry_hash() for the Merkle tree
    size_t bytes = 0;
};
CellFacts cell_facts(std::string_view key, const CellView& cell);

/// Of a record with a cell: differs once the key was written or, as exactly as the access clock is, used.
std::string eviction_mark(const Record& record);

/// Of a page that is damaged in the log: writes it anew from RAM. If it isn't there, returns the key whose cell
/// it belongs to, unless that can't be read either. Waits for the shard's lock, and for the disk.
std::optional<std::string> restore_page(Store& store, SlotId slot, std::string_view page, int64_t now_ms);

class CellStore {
  public:
    CellStore(Store& store, ClusterCore& cluster) : store_(store), cluster_(cluster) {}

    /// Inserts or replaces the key's cell. `old`: its resident record, or null. `view`: of `cell`, or of one
    /// that differs from it in the local flag only. A large collection goes into pages. `of_old`: a view of
    /// the old cell, if the caller has one.
    Record* replace(WriteBatch& batch, const KeyRef& key, Record* old, std::string_view cell,
                    const CellView& view, const CellView* of_old = nullptr) {
        note_merge(key, old, &view);
        return write(batch, key, old, cell, view, of_old);
    }
    /// Stores a command's own write, which the dispatcher reports to caching clients.
    Record* write(WriteBatch& batch, const KeyRef& key, Record* old, std::string_view cell,
                  const CellView& view, const CellView* of_old = nullptr);
    /// Counts another node's write that is about to replace `old`, and tells ChangedKeys. `next` is null for a deletion.
    void note_merge(const KeyRef& key, const Record* old, const CellView* next);
    /// Call it after replace() with each delta that has led to the new cell.
    void note_delta(const KeyRef& key, std::string_view delta) {
        if (CellObserver* const told = observer()) told->on_delta(key, delta);
    }
    /// Whatever its size. It stays as it is unless it's one collection or one string.
    Record* force_into_pages(WriteBatch& batch, const KeyRef& key, Record* whole);
    /// This node's copy goes, and nothing is said to anybody: it has been handed to those it belongs to, or
    /// was a tombstone that nobody needs any more.
    void forget(WriteBatch& batch, const KeyRef& key, Record* record);
    /// True if no other node keeps the key, so that this copy must stay even if it is damaged.
    bool is_only_copy(const RingTable& ring, const KeyRef& key) const;
    /// Deletes a follower's copy of a linearizable key, which leaves no tombstone.
    void erase(WriteBatch& batch, const KeyRef& key, Record* record);
    /// The key's cell can't be read any more (`damaged`, its record at `address`): its entry leaves the
    /// index. The next exchange brings the key back, though the tree had counted it. False when the entry is
    /// gone.
    bool lose(WriteBatch& batch, const KeyRef& key, LogAddress address, const StoredRecord& damaged);
    /// A plain value, from when the node was alone, becomes the cell of a write of this node's. `old` is
    /// `plain` if the cell takes its place, and null if the cell has another name.
    Record* adopt(WriteBatch& batch, const KeyRef& key, Record* old, const Record* plain, int64_t now_ms);
    /// Counts a cell that was found at the start.
    void count_loaded(const KeyRef& key, std::string_view cell);
    /// The same of one that can't be read, with `bytes`: the tree doesn't have it, and lose() will be told.
    void count_damaged(const KeyRef& key, size_t bytes);

    /// Notes the due time of a cell that is counted already, if it has one.
    void note_due_again(const KeyRef& key, std::string_view cell);
    /// Drops the due times of the keys whose present cells are in the shard's table, which lists them itself.
    void drop_dues_of_table(ShardId shard);

    /// If set, a new collection above ClusterCore::most_written_bytes() is stored whole, and its key told.
    std::function<void(std::string_view key)> page_later;
    /// If set, it is told each key whose use a command has noted for LRU or LFU. The key's shard is locked.
    std::function<void(const KeyRef& key)> on_use;
    /// Are all members known to take deltas? The first release has large strings, too.
    bool may_page_strings = false;
    /// Are all members known to take repl/cell/group_edits.h?
    bool may_send_group_edits = false;
    /// Are all members known to take patches in linearizable entries?
    bool may_patch_entries = false;
    /// The sizes that all members take. Never null.
    const SizeLimits* size_limits = &kSizeLimits;
    /// The record by which the running script can be taken back (node/local/dispatch/script_retry.h).
    CellUndo undo{*this};

    /// Set for the store of each worker.
    StepHost* step_host = nullptr;

    /// A number for new pages.
    uint64_t new_collection() { return cluster_.actor + cluster_.paged_cells.fetch_add(1); }

    Store& store() { return store_; }
    ClusterCore& cluster() { return cluster_; }

    /// Moves the cells of tombstones to the log: all of the shard, which is locked, that are written there by
    /// now. What they take from then on is their place in the indexes.
    void unload_tombstones(ShardId shard);

  private:
    CellObserver* observer() const { return cluster_.observer.load(std::memory_order_relaxed); }
    /// Returns the head; empty when the cell can't have pages.
    std::string store_pages(WriteBatch& batch, const KeyRef& key, std::string_view whole);
    void account(const KeyRef& key, const CellFacts* before, const CellFacts* after);
    bool find_small_change(const Record& old, const CellView& cell);
    void count_due_bytes(ShardDues& dues);
    void note_due(const KeyRef& key, const CellFacts* before, const CellFacts* after);

    Store& store_;
    ClusterCore& cluster_;
    std::vector<PageSplice> splices_;  // scratch
};

}  // namespace torc
