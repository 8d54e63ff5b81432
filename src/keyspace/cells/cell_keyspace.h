// Keyspace over cells: what one worker's running command sees and changes of a clustered node's data. Every
// change gets a dot of this node's actor, and is noted in RunningCommand::changes for the other replicas.
//
// It holds all databases, and its keys are cell names (cluster/wire/cell_name.h). Clients' commands reach it
// through in_db().
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/scratch.h"
#include "cluster/wire/node_id.h"
#include "keyspace/cells/cell_walk.h"
#include "keyspace/cells/cluster_database.h"
#include "keyspace/cells/opened_cell.h"
#include "keyspace/cluster_state/actor_history.h"
#include "keyspace/keyspace.h"
#include "repl/cell/cell.h"
#include "repl/paged/paged_cell.h"

namespace torc {

class MergeGuard;

/// Is this node the first usable owner of the shard?
bool answers_for(const Topology& topology, NodeId self, ShardId shard);

class CellKeyspace final : public StoreKeyspace {
  public:
    using StoreKeyspace::StoreKeyspace;

    void begin() override;
    void finish() override;
    /// Between commands.
    void release_scratch() {
        release_if_large(out_, patch_, edit_);
        if (!shown_.empty()) shown_.clear();
    }

    /// Throws KeyRefused for a key of another level or group, for an undeclared one of which this node has no
    /// current copy, and for a linearizable one that is damaged.
    void take(std::string_view key) override;
    std::optional<Value> look(std::string_view key, unsigned traces) override;
    void put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) override;
    void put_incremented(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms,
                         std::string_view element) override;
    void put_field_expiries(std::string_view key, std::string_view bytes, int64_t expire_at_ms) override;
    std::span<char> edit(std::string_view key) override;
    bool erase(std::string_view key) override;
    void set_expiry(std::string_view key, int64_t at_ms) override;
    uint64_t memory_usage(std::string_view key) override;
    PageSet* pages(std::string_view key, std::string_view record) override;
    void prepare_put(std::string_view key, std::string_view record, int64_t expire_at_ms) override;
    void rename(std::string_view from, std::string_view to) override;
    void copy(std::string_view from, Keyspace& target, std::string_view to) override;

    void add(std::string_view key, int64_t amount, std::string_view result, int64_t expire_at_ms) override;
    void add_decimal(std::string_view key, long double amount, std::string_view result,
                     int64_t expire_at_ms) override;
    Siblings siblings(std::string_view key) override;
    std::optional<std::string_view> open_blind_additions(std::string_view key, ValueType type) override;
    void note_push_to_front() override { run_.pushes_to_front = true; }
    bool put_resolved(std::string_view key, std::string_view token, ValueType type, std::string_view bytes,
                      int64_t expire_at_ms) override;

    /// 1 until all members can serve numbered databases.
    unsigned databases() const override;
    const Colocation* colocation() const override { return &run_.colocation; }
    /// Any DbId is served, since another node may be configured with more databases.
    Keyspace& in_db(unsigned db) override { return database(stored_db(db)); }
    DbId stored_db(unsigned db) const { return run_.databases.stored(static_cast<DbId>(db)); }
    DbId shown_db(DbId stored) const { return run_.databases.shown(stored); }
    /// From here on, a database's number is the one in cell names.
    ClusterDatabase& database(DbId db) { return db == 0 ? first_ : other_database(db); }

    /// Walks show keys, not cell names.
    CellWalk& walk_of(DbId db) const {
        cell_walk_.select(db, physical_);
        return cell_walk_;
    }
    /// Throws KeyRefused unless all keys have the running command's level.
    void flush_database(DbId db);
    void flush(bool /*lazily*/) override { flush_database(0); }
    void swap(unsigned a, unsigned b) override;

    // ---- what only a cluster's node does
    CellStore& cell_store() const { return *run_.cells; }
    /// The key's cell, or its head; empty when there's none.
    std::string_view cell(std::string_view key);
    /// Why the running command can't use a key that it hasn't declared, as an error; empty if it can.
    std::string_view refusal_of_undeclared(std::string_view key, bool writes) const;
    /// The callers of merge() and merge_all() ask it first.
    MergeGuard merge_guard() const;
    /// Joins another replica's cell. True when it brought something new.
    bool merge(std::string_view key, std::string_view incoming) {
        return merge(ref(key), CellView::of_valid(incoming)) != Merged::unchanged;
    }
    Merged merge(const KeyRef& key, const CellView& incoming);
    /// Stores a peer's cell that has seen all of `old`, the key's record, of which `before` is a view. `cell`
    /// has the local flag as it must be. This needs no begin() and finish().
    void take_successor(const KeyRef& key, Record* old, const CellView* before, const CellView& cell);
    /// `pairs`: keys, each with a sound cell, a well-formed delta, or nothing. False when a delta is of another
    /// cell than the one here; as a rule none of them is joined then.
    bool merge_all(std::span<const std::string_view> pairs);
    /// The whole cell, or a heavy collection's head, until the next command. Empty when one of its pages is
    /// damaged: this copy goes then, unless it's the only one, and the shard is unsettled.
    std::string_view sound_or_lost(std::string_view key);
    /// Removes the key, as a delete that replicas are told, if its time has passed. False: not so.
    bool expire(std::string_view key);
    /// Removes the key for want of memory, as a delete that replicas are told, if it's still as it was when
    /// eviction_mark() was taken, and this node's to decide. False: not so.
    bool evict(std::string_view key, std::string_view mark);
    /// Notes for LRU and LFU that another replica has served a read of the key.
    void note_remote_use(std::string_view key);
    /// What another member has of a key; empty: nothing.
    struct OthersCell {
        std::string_view cell;
        bool owner = false;
    };
    /// Retires entries of the key's context (repl/cell/cell_trim.h) that have ended and that all owners cover,
    /// given the cells of all other members; or makes a value of a counter, so that the next time more can
    /// go. Not if one of them knows something that isn't here, or the key isn't this node's to decide. True
    /// when something was changed, as a write that replicas are told.
    bool trim(std::string_view key, std::span<const OthersCell> others, const EndedBefore& ended);
    /// This node's copy goes without a word (CellStore::forget).
    void forget(std::string_view key);
    /// Sends the key's cell, which must exist, along with the command's changes. One in pages is left to repair.
    void replicate_again(std::string_view key);
    /// Writes the key's cell to the log once more: the copy there has rotted.
    void log_again(std::string_view key);
    /// Deletes a shard's keys of the running command's level, in one database or in all. The shard is locked
    /// for it like a walker's (unfinished() when it can't be). Throws KeyRefused if the disk fails, or a key
    /// is being switched.
    void flush_shard(ShardId shard, std::optional<DbId> db);

    /// If set, writes get their dots from the entry that it names, after its stamp (repl/cell/reserved_dot.h).
    std::optional<WriteStamp> given_stamp;

  private:
    KeyWalk& walk() const override { return walk_of(0); }
    ClusterDatabase& other_database(DbId db);
    /// The cell that an increment goes on from: an expired one is deleted first.
    std::string_view countable(const KeyRef& key);
    void delete_if_expired(const KeyRef& key);
    void delete_expired(const KeyRef& key);
    void put_beside_late_additions(const KeyRef& key, const Value& value, const WriteIntent& intent);
    /// What the command sees of the key: nothing when it's absent, deleted or expired.
    std::optional<Value> visible(const KeyRef& key);
    std::string_view bytes_of(const KeyRef& key);  // of its cell; empty: none
    void put_value(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms,
                   const WriteIntent& intent = {});
    /// Like put_value(), for a write that can't be joined with the key's draft.
    void put_after_draft(std::string_view key, const Value& value, const WriteIntent& intent);
    /// `before`: a view of the present cell, if one is at hand. `edit`: that makes `cell` of it, or empty.
    void replace(const KeyRef& key, std::string_view cell, const CellView* before = nullptr,
                 std::string_view edit = {});
    void overwrite(const KeyRef& key, std::string_view cell, std::string_view edit);
    void tell_followers(const KeyRef& key, std::string_view cell, const CellView& view, std::string_view edit);
    std::string_view patch_for(const KeyRef& key, std::string_view cell, std::string_view edit);
    void note_expiry(const KeyRef& key, const CellView& view);
    /// Of the cell that is about to take the place of the present one.
    void tell_replicas(const KeyRef& key, std::string_view cell, std::string_view edit);
    /// Calls replace(), and says that the key has changed.
    void store(const KeyRef& key, std::string_view cell, const CellView* before = nullptr,
               std::string_view edit = {});
    /// These two note a change for keyspace events, before the cell is replaced.
    void note_expired_cell(std::string_view key, const CellView& view);
    void note_write(const KeyRef& key, const CellView& after);
    bool hidden(const CellView& view) const;
    /// For a write that follows `old`, above all that was ever stamped there.
    WriteStamp stamp(const KeyRef& key, std::string_view old);
    bool decides_alone(ShardId shard) const;

    void note_long_context(const KeyRef& key, std::string_view cell);
    std::vector<std::string> load_flushed(ShardId shard, std::optional<DbId> db);

    // ---- levels
    bool trim_linearizable(const KeyRef& key);
    static bool is_due_for_trim(std::string_view heavy_cell);

    // ---- cells in pages
    OpenedCell& open(const KeyRef& key, uint64_t collection);
    PageSet& pages_of_head(const KeyRef& key, std::string_view head);
    /// As bytes_of(), and never a head.
    std::string_view whole_of(const KeyRef& key);
    std::string_view without_collections(std::string_view cell);
    std::optional<std::string> whole_if_shrunk(PageSet& pages) const;
    void put_paged(const KeyRef& key, std::string_view record, int64_t expire_at_ms,
                   const WriteIntent& intent = {});
    void page_string(const KeyRef& key);
    void store_head(const KeyRef& key, PageSet& pages, const CellView& before, const CellView& after);
    size_t take_deltas(std::span<const std::string_view> pairs);
    bool is_heavy(std::string_view cell) const;
    Merged join_heavy(const KeyRef& key, std::string_view whole, size_t& dropped);
    bool deltas_fit(std::span<const std::string_view> pairs);

    struct Edit {
        std::string name;
        std::string bytes;
        int64_t expire_at_ms;
    };
    /// What EXEC or a script has made so far of a large collection that isn't in pages. Writing a cell costs time in proportion to its
    /// size: it's done once, at the end, not with each of their commands.
    struct Draft {
        std::string name;
        ValueType type = ValueType::list;
        std::string record;
        int64_t expire_at_ms = kNoExpiry;
    };
    Draft* draft_of(std::string_view key);
    bool put_draft(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms);
    void finish_edits();
    void drop_draft(std::string_view key);
    /// The key's draft, if there's one, becomes its cell.
    void settle(std::string_view key);

    ClusterDatabase first_{*this, 0};
    std::map<DbId, ClusterDatabase> others_;
    mutable CellWalk cell_walk_{run_};
    std::vector<Draft> drafts_;  // the oldest one first
    std::vector<std::unique_ptr<OpenedCell>> opened_;  // used again and again
    size_t opened_in_use_ = 0;
    bool wants_pages_ = false;  // the running command has asked for new ones
    std::string out_;
    std::string patch_;
    std::string edit_;
    std::deque<std::string> shown_;  // counters' sums and whole cells, as views of them were given out
    std::deque<Edit> edits_;
};

}  // namespace torc
