// The cells that a script or transaction has replaced, so that it can be taken back and run again. It is used
// while the ring may still switch to one coordinator, this node is catching up, or another script runs: a
// script reveals only halfway that it needs a key which it can't use yet, and must then run from its start.
// It also takes back a follower's entries, or a transaction's step, if a page can't be read halfway.
//
// For a cell in pages it keeps the head and a snapshot (keyspace/page_snapshots.h), so the cost is that of
// the pages that change. Their deltas stay out of the backlog, from which other threads could send them.
// The pages of a deleted value aren't freed until the recording ends.
//
// Thread rule: the thread of its CellStore, under the locks of the noted cells.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/store.h"
#include "keyspace/cluster_state/delta_backlog.h"

namespace torc {

class CellStore;
struct PageSnapshot;

class CellUndo {
  public:
    explicit CellUndo(CellStore& cells) : cells_(cells) {}

    /// A recording must be ended by end() or roll_back() before the command's locks are released.
    /// Beyond `max_bytes` of earlier cells, the command can't be taken back.
    void begin(size_t max_bytes) {
        is_recording_ = true;
        max_bytes_ = max_bytes;
    }
    /// Begins a recording of these keys (a range of KeyRef), unless their cells exceed `max_bytes`.
    void begin_for(auto&& keys, size_t max_bytes, int64_t now_ms) {
        begin(max_bytes);
        for (const KeyRef& key : keys)
            if (!note(key.bytes, now_ms)) return end();
    }
    size_t max_bytes() const { return max_bytes_; }
    bool is_recording() const { return is_recording_; }
    /// Keeps the command's changes for good, and ends the recording.
    void end();

    /// Must be called before the cell, which is in memory or absent, is changed. Returns false beyond
    /// max_bytes().
    bool note(std::string_view name, int64_t now_ms);
    bool holds_deltas_of(std::string_view name) const;
    /// Takes a delta of a noted cell, which end() adds to the backlog. Returns false for any other cell.
    bool hold_delta(std::string_view name, std::string_view delta, const DeltaBacklog::Origin& origin);

    /// Restores the noted cells, and ends the recording.
    void roll_back(WriteBatch& batch, int64_t now_ms);

  private:
    struct Earlier {
        ShardId shard = 0;
        std::string cell;                  // empty: the key had none
        PageSnapshot* snapshot = nullptr;  // of a cell in pages
        std::vector<std::string> deltas = {};
    };

    Record* record_of(const KeyRef& key) const;
    void restore_pages(WriteBatch& batch, SlotId slot, const PageSnapshot& snapshot, const Record* present,
                       int64_t now_ms);
    void clear();

    CellStore& cells_;
    bool is_recording_ = false;
    size_t bytes_ = 0, max_bytes_ = 0;
    DeltaBacklog::Origin origin_;  // of the held deltas
    std::map<std::string, Earlier, std::less<>> earlier_;
};

}  // namespace torc
