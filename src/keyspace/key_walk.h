// Counts and walks the keys of one database for the running command: DBSIZE, KEYS, SCAN and RANDOMKEY. The
// public functions have the contracts of those in commands/keyspace.h.
//
// A walk that lacks a lock, or names from disk, notes that in the RunningCommand and is unfinished. The
// dispatcher then runs the command again. A failed read throws KeyRefused.
//
// Thread rule: the worker's thread.
#pragma once

#include "commands/keyspace.h"
#include "keyspace/key_refused.h"
#include "keyspace/walks/steps_ahead.h"

namespace torc {

struct RunningCommand;

class KeyWalk {
  public:
    using Visit = Keyspace::Visit;

    explicit KeyWalk(RunningCommand& run) : run_(run) {}
    virtual ~KeyWalk() = default;

    /// Chooses the database, by the numbers that the client and the store give it.
    void select(DbId db, DbId physical) {
        db_ = db;
        physical_ = physical;
    }
    virtual uint64_t size() const;
    virtual uint64_t expires() const;
    uint64_t scan(uint64_t cursor, const Visit& visit);
    void scan_slot(SlotId slot, size_t limit, const Visit& visit);
    virtual std::optional<std::string_view> random_key();

    /// Returns false, and leaves the walk unfinished, if another thread has the shard's lock.
    bool lock(ShardId shard);
    void check_read(const Result<void>& read) const;
    /// Visits the key if clients see it in the selected database.
    void visit_listed(const NamedKey& key, const Visit& visit) const;
    /// These are called for corrupt keys, blocks and records. They throw KeyRefused if the walk must not go
    /// on.
    virtual void check_damage(const NamedKey& /*key*/) const {}
    virtual void check_lost(std::span<const LogAddress> /*records*/) const {}

  protected:
    /// False for a shard that KEYS skips.
    virtual bool lists(ShardId /*shard*/) const { return true; }
    virtual uint64_t keys_in(ShardId shard) const;
    virtual uint64_t scan_step(uint64_t cursor, const Visit& visit);
    /// Makes some random draws in a locked shard. Returns nothing if they meet no live key.
    virtual std::optional<std::string_view> draw_key(ShardId shard);
    std::optional<std::string_view> draw_among(uint64_t total);
    void visit_slot(SlotId slot, const Visit& visit, size_t limit = SIZE_MAX);
    [[noreturn]] void refuse(KeyRefused refused) const;

    RunningCommand& run_;
    DbId db_ = 0, physical_ = 0;
    std::string random_name_;

  private:
    KeyCursor key_cursor() const;
    void check_earlier_reads() const;
    bool walks_ahead(ShardId shard) const;
    const StepsAhead::Step* step_ahead(StepsAhead::Unit unit, uint64_t cursor);
    void list(const Visit& visit);
    void visit_key(const WalkedKey& key, const Visit& visit);
    void visit_names(const NameList& names, const Visit& visit) const;
};

}  // namespace torc
