// Writes a point-in-time snapshot of all keys to an RDB file while commands go on. It needs no fork, no copy
// of the data and no log.
//
//   begin()   with all shards locked: this is the moment
//   step()    walks the index shard by shard and writes what it finds
//   keep()    a key that the walk hasn't reached is about to change: it's written first, as it was
//
// A value in pages is never dumped under its shard's lock. The walk or keep() freezes it (frozen_value.h),
// and step() dumps it afterwards.
//
// The names of written keys are remembered until the walk has passed their shard, so that no key is written
// twice. Keys that expire or are evicted before the walk reaches them are left out. So are corrupt keys,
// which are counted. A failed read fails the snapshot. Each value is dumped whole, so the largest one bounds
// the memory.
#pragma once

#include <array>
#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "engine/key_cursor.h"
#include "export/frozen_value.h"
#include "export/stored_value.h"
#include "keyspace/key_news.h"
#include "rdb/rdb_writer.h"

namespace torc {

class FieldExpiryKeys;

class Snapshot final : public PastValues {
  public:
    /// Commands must report their changes of pages to `pages`.
    Snapshot(Store& store, PageSnapshots& pages) : store_(store), pages_(pages) {}

    struct Terms {
        RdbWriter* out = nullptr;  // has its header already, and outlives the snapshot
        unsigned databases = 16;
        int64_t now_ms = 0;
        bool compress = true;
        /// If null, hashes whose fields expire are written as such, which only Redis 7.4 and later load.
        FieldExpiryKeys* field_expiry = nullptr;
    };
    /// All shards are locked, and this object has no snapshot running. Until the end, keep() must be called
    /// before each change.
    void begin(const Terms& terms);

    enum class State : uint8_t { goes_on, done, spoiled, failed };
    /// Writes the keys of `budget` buckets of the index. Any result but goes_on ends the snapshot. Blocks on
    /// the disk and on shard locks; one thread at a time.
    State step(unsigned budget);
    /// Ends an unfinished snapshot.
    void give_up() {
        spoil();
        end();
    }
    /// The share of the walk that is done, from 0 to 1. Any thread.
    double progress() const;
    /// The failed read, after step() has returned `failed`.
    const Error& error() const { return status_.error(); }
    /// The corrupt keys that were left out. A lost part of a table counts as one, whatever it held.
    uint64_t unreadable() const { return unreadable_.load(std::memory_order_relaxed); }

    void keep(DbId physical, const KeyRef& key) override;
    void spoil() override { spoiled_ = true; }

  private:
    using Names = std::unordered_set<std::string>;
    struct Kept {
        unsigned db;
        std::string key;
        DumpedKey value;
    };
    struct Frozen {
        std::string key;
        FrozenValue value;
    };

    /// Numbers the shards of all databases in the order of the walk.
    static uint32_t place_of(unsigned db, ShardId shard) { return db * kShards + shard; }
    Names& names_of(unsigned db, ShardId shard);
    bool walk_bucket();
    void end();
    /// Returns nothing if the key has expired or can't be read.
    std::optional<DumpedKey> dump(const StoredKey& key, std::string_view name,
                                  const FrozenValue* frozen = nullptr);
    /// Returns false, and does nothing, if the value has no pages.
    bool freeze(const StoredKey& key, std::string_view name, PagePlace home);
    void add_key(unsigned db, std::string_view name, const DumpedKey& value);
    /// For the walk. `key.slot` is the key's own.
    void write(const StoredKey& key, std::string_view name, Names& seen);
    void write_walked(const WalkedKey& key, Names& seen);
    void write_kept();
    void write_frozen();

    Store& store_;
    PageSnapshots& pages_;
    Terms terms_;
    std::array<unsigned, 256> logical_{};
    std::array<std::vector<Names>, kShards> seen_;  // by logical database; under the shard's lock
    std::atomic<uint32_t> place_{0};                // place_of() the shard that is being walked
    std::atomic<bool> running_{false}, spoiled_{false};
    unsigned db_ = 0;  // logical; only the walk uses this and the next two
    uint64_t cursor_ = 0;
    std::optional<ShardId> missed_lock_;  // of the pages of a key in the bucket that is being walked
    Result<void> status_;                 // only step() changes it
    std::atomic<uint64_t> unreadable_{0};

    std::mutex out_mutex_;  // guards terms_.out
    std::mutex mutex_;      // guards what follows; never held while the file is written
    std::vector<Frozen> frozen_;
    std::vector<Kept> kept_;
    size_t kept_bytes_ = 0;
};

}  // namespace torc
