// Anti-entropy between two replicas of a shard: finds the keys in which they differ at a cost in proportion
// to the difference, and moves their cells both ways. The initiator drives; the responder answers each
// request from its own copy and keeps no state between requests.
//
//   initiator                                   responder
//   roots {root}                          ->    equal, or its 16 slot hashes
//   leaves {slots that differ}            ->    its 16 leaf hashes of each
//   ranges {leaves that differ}           ->    (key, digest) of every key there; of a leaf with many keys
//                                               64 hashes, and what differs among them is asked again
//   pull {keys}                           ->    its cells
//   push {cells}                          ->    merges them
//
// What differs on both sides is pulled and joined first, and pushed only when the join isn't what the peer
// sent. The bytes: exchange_message.h.
//
// Listing a leaf reads its slot's part of the table. So two cheaper steps may come first. Both only guess at
// the difference, and the trees are compared again after them:
//
//   - A copy that is less than half as large as the peer's gets all the peer's cells as a stream.
//   - If both copies have a table, the keys outside the tables are compared, which are the recent writes.
//
// A core: requests out, replies in; the caller carries them (any order between shards, one request at a time
// within one exchange) and may abandon an exchange at any moment. Bounded: a page has at most kPageKeys keys
// and kPageBytes bytes, or one item that is larger. One exchange is one pass: what changes meanwhile may be
// left for the next. A cell that no bus frame has room for stays where it is and is counted.
//
// Thread rule: an Exchange belongs to one thread; ExchangeCopy is called on that thread and takes shard locks
// itself.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "repl/merkle/merkle.h"

namespace torc {

struct KeyRange;

struct KeyDigest {
    std::string key;
    uint64_t digest = 0;
    friend bool operator==(const KeyDigest&, const KeyDigest&) = default;
};

struct ShardSize {
    uint64_t bytes = 0;  // of keys and cells
    bool has_table = false;
};

/// This node's copy, as an exchange needs it. Implemented by node/; tests use a map.
class ExchangeCopy {
  public:
    virtual ~ExchangeCopy() = default;
    virtual const MerkleForest& forest() const = 0;
    /// The tree that is compared: of all keys, unless the copy is of fewer (keyspace/cluster_state/shared_copy.h).
    virtual uint64_t root(ShardId shard) const { return forest().root(shard); }
    virtual uint64_t slot_hash(SlotId slot) const { return forest().slot_hash(slot); }
    virtual std::array<uint64_t, kLeavesPerSlot> leaves(SlotId slot) const { return forest().leaves(slot); }
    virtual ShardSize size(ShardId /*shard*/) const { return {}; }
    /// Called after each key or range. False makes the caller stop with "later", so that clients get a turn.
    virtual bool has_time() { return true; }
    /// The keys of a range with their digests, as of any moment since the slot's last begin_comparison().
    /// False: can't be had now (locked, or on its way from the disk); ask again.
    virtual bool list(const KeyRange& range, std::vector<KeyDigest>& out) = 0;
    /// The range will be listed soon. The next fetch() may read its slot together with others.
    virtual void prepare_listing(const KeyRange& /*range*/) {}
    /// Both ends of an exchange call this before they list any of the slot's keys.
    virtual void begin_comparison(SlotId /*slot*/) {}
    enum class Read : uint8_t { found, absent, later };
    /// The key's cell as it is sent to others.
    virtual Read read(std::string_view key, std::string& cell) = 0;
    /// Joins a received cell, or drops it when it's malformed. False: can't be done now; try again.
    virtual bool merge(std::string_view key, std::string_view cell) = 0;
    /// These will be read or merged next: those that aren't at hand had better be fetched together.
    virtual void fetch(std::span<const std::string_view> /*keys*/) {}
    /// A key that is larger with its cell isn't sent to the peer.
    virtual size_t max_item_bytes() const;
};

struct ExchangeStats {
    uint64_t requests = 0, bytes_out = 0, bytes_in = 0;
    uint64_t keys_compared = 0, keys_differing = 0, pushed = 0, pulled = 0;
    uint64_t too_large = 0;  // of the differing: left as they are
};

/// One shard, one peer.
class Exchange {
  public:
    static constexpr size_t kPageKeys = 4096;
    static constexpr size_t kPageBytes = 256 * 1024;

    /// So many keys are given to ExchangeCopy::fetch() at once.
    static constexpr size_t kFetchedKeys = 512;

    struct Terms {
        /// The peer has bus_since::kBulkRepair. The next two need that.
        bool has_bulk_repair = false;
        bool may_stream = false;
        /// If set, no cell moves. It is told each key of this copy that the peer may not have with that
        /// digest. The exchange fails if the peer's copy is so much larger that listing it doesn't pay.
        std::function<void(const KeyDigest&)> on_unconfirmed = nullptr;
    };
    Exchange(ExchangeCopy& copy, ShardId shard);
    Exchange(ExchangeCopy& copy, ShardId shard, Terms terms);
    ~Exchange();

    enum class State : uint8_t { request, waiting, later, done, failed };
    /// `request`: next_request() has the bytes to send. `waiting`: a reply is due. `later`: call step() again
    /// in a moment. `failed`: the peer's reply made no sense.
    State step();
    std::string next_request();
    void on_reply(std::string_view reply);
    /// The rest of the exchange only pulls. Call it if the peer can't store cells.
    void stop_pushing();
    const ExchangeStats& stats() const;
    /// True when both were equal at the first look.
    bool was_equal() const;
    /// A bit for each slot of the shard whose trees differed although none of its keys did.
    uint16_t unexplained_slots() const;

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace torc
