// One database of a Workspace, as commands see it. A walk wants the listings of the shards that it covers,
// and SCAN goes through whole shards.
//
// Thread rule: the executor's thread.
#pragma once

#include "commands/large_values.h"
#include "keyspace/workspace/workspace.h"

namespace torc {

class WorkspaceDatabase final : public Keyspace, public LargeValues {
  public:
    WorkspaceDatabase(Workspace& workspace, DbId shown_db);

    LargeValues* large_values() override { return this; }
    std::optional<Value> look(std::string_view key, unsigned traces) override;
    void put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) override;
    std::span<char> edit(std::string_view key) override;
    bool erase(std::string_view key) override;
    void set_expiry(std::string_view key, int64_t at_ms) override;

    void add_event(std::string_view key, std::string_view event) override;
    void note_dropped_field(std::string_view name) override { workspace_.news().note_dropped_field(name); }
    void note_changed_field(std::string_view name) override { workspace_.news().note_changed_field(name); }
    bool is_followed() const override { return true; }  // restating a command needs its notes
    void note_for_replicas(std::span<const std::string_view> words) override;

    /// Fetching a key counts as a use of it.
    uint64_t idle_seconds(std::string_view /*key*/) override { return 0; }
    unsigned frequency(std::string_view /*key*/) override { return 0; }
    void set_idle_seconds(std::string_view /*key*/, uint64_t /*seconds*/) override {}
    void set_frequency(std::string_view /*key*/, unsigned /*frequency*/) override {}
    uint64_t memory_usage(std::string_view key) override;

    Siblings siblings(std::string_view key) override;
    bool put_resolved(std::string_view key, std::string_view token, ValueType type, std::string_view bytes,
                      int64_t expire_at_ms) override;

    PageSet* pages(std::string_view key, std::string_view record) override;
    void rename(std::string_view from, std::string_view to) override;
    void copy(std::string_view from, Keyspace& target, std::string_view to) override;

    unsigned db() const override { return shown_db_; }
    unsigned databases() const override { return workspace_.terms().databases; }
    const Colocation* colocation() const override { return &workspace_.terms().ring.state().colocation; }
    Keyspace& in_db(unsigned db) override { return workspace_.database(db); }
    uint64_t size() const override;
    uint64_t expires() const override { return 0; }
    void flush(bool lazily) override;
    void swap(unsigned a, unsigned b) override;
    uint64_t scan(uint64_t cursor, const Visit& visit) override;
    void scan_slot(SlotId slot, size_t max_keys, const Visit& visit) override;
    std::optional<std::string_view> random_key() override;
    bool unfinished() const override { return false; }
    void narrow_walk(std::string_view pattern) override { pattern_ = pattern; }

  private:
    Workspace::Key& entry_of(std::string_view key);
    Value& existing(std::string_view key);
    void note(KeyChange::What what, std::string_view key, bool changes_type = false);
    bool visit_shard(ShardId shard, const Visit& visit);

    Workspace& workspace_;
    const DbId shown_db_, stored_db_;
    std::string_view pattern_;  // while KEYS runs
};

}  // namespace torc
