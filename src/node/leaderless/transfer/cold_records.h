// Records that background work wants from the disk: read on a thread that may block, in the log's order, and
// kept until they're used, or until nobody has asked for them for a while. Counted as the store's memory.
//
// Somebody who can't go on without a record gets it. What is only likely to be needed is read while all that
// is kept stays below a bound; who doesn't find it there asks again.
//
// On its worker's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>

#include "bus/worker_host.h"
#include "engine/store.h"

namespace torc {

class ColdRecords {
  public:
    ColdRecords(WorkerHost& host, Store& store) : host_(host), store_(store) {}
    ~ColdRecords();
    ColdRecords(const ColdRecords&) = delete;
    ColdRecords& operator=(const ColdRecords&) = delete;

    void set_bound(size_t bytes) { bound_ = bytes; }
    enum class Need : uint8_t { now, perhaps };
    /// Null: not read yet, and wanted from now on. One that can't be read is `value_damaged`, and has no key
    /// when not even that can be.
    /// This call takes an address of the log.
    const StoredRecord* find(LogAddress address, Need need);
    /// Takes any address that a lookup of the key gave.
    const StoredRecord* find(SpaceId space, const KeyRef& key, LogAddress address, Need need);
    /// It has been used.
    void drop(LogAddress address);
    /// Takes what the disk has given since.
    void take_read();
    /// The same, and has it read all that is wanted by now, if it has nothing to do: to be called when all
    /// who want something have said so, since one after the other would cost each a tick.
    void read_on();
    /// Now and then.
    void age(int64_t now_ms);

  private:
    /// A table is asked for a key, not for an address alone.
    struct Asked {
        SpaceId space = 0;
        SlotId slot = 0;
        std::string name;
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
        std::atomic<bool> busy{false};
        Records records;  // only touched by the worker while not busy
    };
    const StoredRecord* find(LogAddress address, const Asked& asked, Need need);
    void clear(Records& records);

    WorkerHost& host_;
    Store& store_;
    size_t bound_ = 1 << 20;
    size_t bytes_ = 0;
    std::shared_ptr<Reading> reading_ = std::make_shared<Reading>();
    Records recent_, older_;  // asked for lately; not since
    Wanted wanted_, perhaps_;
    int64_t aged_ms_ = 0;
};

}  // namespace torc
