// One numbered database of a cluster node, as commands see it. It turns each key into its cell name
// (cluster/wire/cell_name.h) and passes the call to the worker's CellKeyspace, which holds all databases.
//
// Thread rule: the worker's thread.
#pragma once

#include "cluster/wire/cell_name.h"
#include "commands/keyspace.h"
#include "commands/large_values.h"

namespace torc {

class CellKeyspace;

class ClusterDatabase final : public Keyspace, public LargeValues {
  public:
    /// Given a slot, it stores all keys there, whatever the co-location rules say.
    ClusterDatabase(CellKeyspace& cells, DbId db, std::optional<SlotId> slot = std::nullopt)
        : cells_(cells), db_(db), slot_(slot) {}

    LargeValues* large_values() override { return this; }
    std::optional<Value> look(std::string_view key, unsigned traces) override;
    void take(std::string_view key) override;
    void put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) override;
    void put_incremented(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms,
                         std::string_view element) override;
    void put_field_expiries(std::string_view key, std::string_view bytes, int64_t expire_at_ms) override;
    void put_unannounced(std::string_view key, ValueType type, std::string_view bytes,
                         int64_t expire_at_ms) override;
    std::span<char> edit(std::string_view key) override;
    void add(std::string_view key, int64_t amount, std::string_view result, int64_t expire_at_ms) override;
    void add_decimal(std::string_view key, long double amount, std::string_view result,
                     int64_t expire_at_ms) override;
    bool erase(std::string_view key) override;
    void set_expiry(std::string_view key, int64_t at_ms) override;
    void add_event(std::string_view key, std::string_view event) override;
    void note_dropped_field(std::string_view name) override;
    void note_changed_field(std::string_view name) override;
    bool has_log() const override;
    bool is_followed() const override;
    void note_for_replicas(std::span<const std::string_view> words) override;

    uint64_t idle_seconds(std::string_view key) override;
    unsigned frequency(std::string_view key) override;
    void set_idle_seconds(std::string_view key, uint64_t seconds) override;
    void set_frequency(std::string_view key, unsigned frequency) override;
    uint64_t memory_usage(std::string_view key) override;

    Siblings siblings(std::string_view key) override;
    std::optional<std::string_view> open_blind_additions(std::string_view key, ValueType type) override;
    void note_push_to_front() override;
    bool put_resolved(std::string_view key, std::string_view token, ValueType type, std::string_view bytes,
                      int64_t expire_at_ms) override;

    PageSet* pages(std::string_view key, std::string_view record) override;
    void prepare_put(std::string_view key, std::string_view record, int64_t expire_at_ms) override;
    void rename(std::string_view from, std::string_view to) override;
    void copy(std::string_view from, Keyspace& target, std::string_view to) override;

    unsigned db() const override;
    unsigned databases() const override;
    const Colocation* colocation() const override;
    Keyspace& in_db(unsigned db) override;
    uint64_t size() const override;
    uint64_t expires() const override;
    void flush(bool lazily) override;
    void swap(unsigned a, unsigned b) override;

    uint64_t scan(uint64_t cursor, const Visit& visit) override;
    void scan_slot(SlotId slot, size_t max_keys, const Visit& visit) override;
    std::optional<std::string_view> random_key() override;
    bool unfinished() const override;
    void narrow_walk(std::string_view pattern) override;
    std::optional<Result<void>> move_to_tables() override;

  private:
    CellName name_of(std::string_view key) const;

    CellKeyspace& cells_;
    const DbId db_;  // as in cell names
    const std::optional<SlotId> slot_;
};

}  // namespace torc
