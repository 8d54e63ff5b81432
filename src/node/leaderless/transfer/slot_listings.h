// Lists a slot's cold keys with the digests of their cells, for anti-entropy. The values are read on a thread
// that may block, and dropped there. A table's part is read as one range.
//
// A slot is listed whole or not at all. At the memory bound, new listings wait until an old one is idle, but
// one listing always fits. They count as the store's memory.
//
// Thread rule: its worker's thread. Calls that take a slot need its shard's lock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/worker_host.h"
#include "engine/key_cursor.h"
#include "repl/merkle/merkle.h"

namespace torc {

class SlotListings {
  public:
    struct ColdKey {
        std::string key;  // empty if the record's header is damaged
        uint64_t digest = 0;
        bool damaged = false;
        uint32_t value_length = 0, padded_size = 0;
    };
    using Keys = std::unordered_map<uint64_t, ColdKey>;  // by log address

    SlotListings(WorkerHost& host, Store& store) : host_(host), store_(store) {}
    ~SlotListings();
    SlotListings(const SlotListings&) = delete;
    SlotListings& operator=(const SlotListings&) = delete;

    /// Bounds the memory of all listings.
    void set_bound(size_t bytes) { bound_ = bytes; }
    using Visit = std::function<void(const ColdKey& key, LogAddress address)>;
    /// Visits the slot's keys that are on disk only, or those of one Merkle leaf. `visit` may erase its key.
    /// Returns false, without a visit, if they haven't all been read yet.
    bool visit_cold(SlotId slot, std::optional<unsigned> leaf, const Visit& visit);
    /// True if several reads in a row haven't completed the slot's listing.
    bool lags(SlotId slot) const;
    /// These two work like those of ColdRecords.
    void take_read();
    void read_on();
    /// Drops idle listings. Call it at each tick.
    void age(int64_t now_ms);

  private:
    /// The slot's keys in one table. Some may have been replaced or deleted since.
    struct TableKeys {
        uint64_t generation = 0;
        std::array<std::vector<ColdKey>, kLeavesPerSlot> by_leaf;
    };
    struct TableRead {
        SlotId slot = 0;
        KeyCursor cursor;
        TableKeys keys;  // generation 0 after a failure
    };
    struct Listing {
        TableKeys in_table;
        std::optional<TableRead> wanted_table;
        Keys keys;
        std::vector<uint64_t> wanted;  // to be read
        unsigned reads = 0;            // since it was last complete
        size_t bytes = 0;
        int64_t used_ms = 0;
        std::list<SlotId>::iterator in_use_order;
    };
    struct Reading {
        std::atomic<bool> busy{false};
        std::map<uint64_t, SlotId> addresses;  // in the order of the log, so that the disk reads forward
        Keys keys;                             // only touched by the worker while not busy
        std::vector<TableRead> tables;         // likewise
    };
    /// Returns null until all of the slot has been read.
    const Listing* find(SlotId slot, std::span<const LogAddress> cold);
    void visit_if_current(SlotId slot, const ColdKey& key, const Keys& logged, const Visit& visit);
    static void read_table(TableRead& read);
    bool make_room(size_t bytes);
    /// Drops the least recently used listing, if it has been idle for that long. Returns whether it did.
    bool drop_oldest(int64_t idle_ms);
    void resize(Listing& listing, size_t bytes);

    WorkerHost& host_;
    Store& store_;
    size_t bound_ = 1 << 20;
    size_t bytes_ = 0;
    int64_t now_ms_ = 0;
    std::shared_ptr<Reading> reading_ = std::make_shared<Reading>();
    std::unordered_map<SlotId, Listing> listings_;
    // These two keep the cost of a call independent of the number of listings, which may reach kSlots.
    std::list<SlotId> use_order_;  // least recently used first
    std::set<SlotId> incomplete_;  // the listings that want something read
};

}  // namespace torc
