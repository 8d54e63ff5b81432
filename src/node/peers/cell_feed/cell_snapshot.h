// Writes this node's copy to an RDB file while it goes on changing. Each key is as it was when the walk
// reached it. The journal has every change since the walk began, so its next batch makes the file's keys
// those of one moment.
//
// Thread rule: one thread at a time calls step(), which waits for the disk and for shard locks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "base/result.h"
#include "cluster/wire/database_numbers.h"
#include "node/peers/cell_feed/change_journal.h"
#include "rdb/rdb_writer.h"

namespace torc {

class FieldExpiryKeys;

struct CellDumpTerms {
    bool compress = false;
    FieldExpiryKeys* field_expiry = nullptr;  // as in Snapshot::Terms
    DatabaseNumbers databases = {};
};

class CellSnapshot {
  public:
    /// `out` has its head already, and outlives this.
    CellSnapshot(Store& store, PageSnapshots& pages, ChangeJournal& journal, RdbWriter& out,
                 const CellDumpTerms& terms)
        : store_(store), pages_(pages), journal_(journal), out_(out), terms_(terms) {}

    /// Writes the keys of one bucket of the index. Returns false after the last bucket. A key that can't be
    /// read is an error.
    Result<bool> step();
    /// The shard that the next step reads.
    ShardId shard() const { return Store::scan_shard(cursor_); }
    /// The name of a cell that was found damaged; empty if there is none, or its name is lost too.
    const std::string& damaged_key() const { return damaged_key_; }

  private:
    struct Found {
        std::string name, cell;
        std::optional<FrozenValue> pages;
    };

    std::vector<Found> read_bucket();
    void collect(std::string_view name, std::string_view cell, std::vector<Found>& found);
    void write(const Found& key);
    /// `name` is empty if it is lost.
    void note_damage(std::string_view name);

    Store& store_;
    PageSnapshots& pages_;
    ChangeJournal& journal_;
    RdbWriter& out_;
    const CellDumpTerms terms_;
    uint64_t cursor_ = 0;
    std::unordered_set<std::string>
        seen_;  // in this shard: a walk may meet a key twice, and Redis refuses that
    Result<void> status_;
    std::string damaged_key_;
};

}  // namespace torc
