// This node's cells as anti-entropy, hand-off and what has become due see them: lists, reads and joins that
// never wait. What stands in the way (a lock, a key that is only on disk) is said as "later", and by the next
// call the disk has been read. How much is kept of what was read is bounded, whatever lies on the disk.
//
// On its worker's thread, with no shard lock held.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "keyspace/cells/cell_store.h"
#include "node/leaderless/transfer/cold_records.h"
#include "node/leaderless/transfer/slot_listings.h"
#include "repl/merkle/exchange.h"

namespace torc {

class Reconciler;
struct PeerLayer;
struct WorkerCore;

/// Keys of one shard that a DueIndex has called due, and that are still to be visited.
struct DueBatch {
    ShardId shard = 0;
    int64_t begun_ms = 0;
    std::vector<DueIndex::Ref> refs = {};
    bool awaits_tick = false;  // its last visit got no key, so another one would only take time from others
};

class CellCopy final : public ExchangeCopy {
  public:
    CellCopy(WorkerCore& worker, PeerLayer& peers, Reconciler& reconciler);

    const MerkleForest& forest() const override;
    bool list(const KeyRange& range, std::vector<KeyDigest>& out) override;
    ShardSize size(ShardId shard) const override;
    bool has_time() override;
    void prepare_listing(const KeyRange& range) override { listings_of(range).prepare(range.slot); }
    void begin_comparison(SlotId slot) override;
    /// True while the disk is read for a listing of one of the shard's slots.
    bool is_listing(ShardId shard) const;
    SlotListings& listings() { return listings_; }
    /// Of a cell in pages beyond ClusterCore::most_light_weight(), the head.
    Read read(std::string_view key, std::string& cell) override;
    /// Whose cells merge() is given from here on: what stands behind a head is fetched from there.
    /// If `commands_wait` for the comparison, merge() may borrow space on a full disk.
    void compare_with(NodeId peer, bool commands_wait = false) {
        peer_ = peer;
        commands_wait_ = commands_wait;
    }
    bool merge(std::string_view key, std::string_view cell) override;
    void fetch(std::span<const std::string_view> keys) override;
    size_t max_item_bytes() const override;

    /// Makes the slot's leaves what its keys say: a record that turned unreadable on disk left its trace in
    /// them. False: later.
    bool correct_leaves(SlotId slot);
    /// Drops the key's cell if its value can't be read any more: for a node that isn't to keep it. Returns
    /// whether it did. The first call only has the record read.
    bool forget_damaged(std::string_view name);

    /// Visits those of a shard's cells that `index` has called due and that can be had, and takes them off
    /// the batch: they are in memory then, for the command that follows. The rest is on its way: call again.
    /// It looks at `limit` references at most, and returns their number.
    size_t visit_due(DueBatch& batch, DueIndex& index, size_t limit,
                     const std::function<void(std::string_view key, std::string_view cell)>& visit);
    /// Moves the cells of a shard's tombstones to the log, if it isn't locked. With `keeps_them`, those
    /// that are in memory now stay there.
    void unload_tombstones(ShardId shard, bool keeps_them);

    /// Has the disk read what is wanted by now, as fetch() does, and forgets what was read and not asked for
    /// again for a while. At the end of each tick.
    void age_cold(int64_t now_ms);

  private:
    static Store* worker_store(WorkerCore& worker);
    SlotListings& listings_of(const KeyRange& range) {
        return range.is_outside_tables ? recent_listings_ : listings_;
    }
    /// A record's value, in memory or as it was read, and then where it lies. The shard is locked.
    struct Found {
        Read read = Read::absent;  // also if it is `damaged`
        std::string_view value = {};
        LogAddress address = {};
        const StoredRecord* damaged = nullptr;
    };
    Found find(SpaceId space, const KeyRef& key, ColdRecords::Need need);
    /// The same of each page of a head, by number; nothing while some are on their way.
    std::optional<std::vector<Found>> find_pages(const KeyRef& key, std::string_view head, ColdRecords::Need need);
    Read make_whole(const KeyRef& key, std::string_view head, std::string& whole);
    /// Into `out_`; nothing: later.
    std::optional<Merged> join(const KeyRef& key, std::string_view local, const CellView& incoming,
                               size_t& dropped);
    /// The cell that the reference stands for, in memory; null: there's none, or it's `later`.
    Record* due_record(const DueIndex::Ref& ref, bool& later);

    WorkerCore& worker_;
    PeerLayer& peers_;
    Reconciler& reconciler_;
    CellStore cells_;
    ColdRecords records_;
    SlotListings listings_;
    SlotListings recent_listings_;  // of the keys outside tables
    NodeId peer_ = 0;
    bool commands_wait_ = false;
    std::string out_;
};

}  // namespace torc
