// A cache of records for background work. They are read on a thread that may block, in the order of the
// files, and kept until they are used or have been idle for a while. They count as the store's memory.
//
// A record that is needed now is always read. One that is only likely to be needed is read while the cache is
// below its bound.
//
// Thread rule: its worker's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

#include "bus/worker_host.h"
#include "engine/store.h"
#include "engine/table/table_entry.h"

namespace torc {

class ColdRecords {
  public:
    ColdRecords(WorkerHost& host, Store& store) : host_(host), store_(store) {}
    ~ColdRecords();
    ColdRecords(const ColdRecords&) = delete;
    ColdRecords& operator=(const ColdRecords&) = delete;

    void set_bound(size_t bytes) { bound_ = bytes; }
    enum class Need : uint8_t { now, perhaps };
    /// Takes an address in the log. Returns null, and schedules the read, if the record isn't cached. A
    /// damaged record has `value_damaged` set, and an empty key if its header is damaged too.
    const StoredRecord* find(LogAddress address, Need need);
    /// Takes any address that a lookup of the key gave.
    const StoredRecord* find(SpaceId space, const KeyRef& key, LogAddress address, Need need);
    /// Drops a record that has been used.
    void drop(LogAddress address);
    /// Adds the records of a finished read to the cache.
    void take_read();
    /// Calls take_read(), and starts reading all wanted records unless a read is running. Call it after a
    /// batch of find() calls, so that they share one task.
    void read_on();
    /// Drops idle records. Call it at each tick.
    void age(int64_t now_ms);

  private:
    /// A table is asked for a key, not for an address alone.
    struct Asked {
        SpaceId space = 0;
        SlotId slot = 0;
        uint64_t hash = 0;
        std::string name;
        TablePoint point() const { return {slot, space, table_position(hash)}; }
        friend bool operator==(const Asked&, const Asked&) = default;
    };
    using Wanted = std::map<uint64_t, Asked>;  // by address
    struct Kept {
        Asked asked;
        StoredRecord stored;
        size_t bytes = 0;
    };
    using Records = std::unordered_map<uint64_t, Kept>;  // by log address
    struct Reading {
        /// Reads the first `needed` records, and others up to `room` bytes in all. Blocks on the disk.
        void read(const Store& store, std::span<std::pair<uint64_t, Asked>> addresses, size_t needed,
                  size_t room);

        std::atomic<bool> busy{false};
        Records records;                      // only touched by the worker while not busy
        std::atomic<bool> has_failed{false};  // the next read then waits for the tick
    };
    const StoredRecord* find(LogAddress address, const Asked& asked, Need need);
    void clear(Records& records);

    WorkerHost& host_;
    Store& store_;
    size_t bound_ = 1 << 20;
    size_t bytes_ = 0;
    std::shared_ptr<Reading> reading_ = std::make_shared<Reading>();
    Records recent_, older_;  // used in this period; in the one before
    Wanted wanted_, perhaps_;
    int64_t aged_ms_ = 0;
};

}  // namespace torc
