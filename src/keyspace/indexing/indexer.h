// Derives this node's search indexes from its copy of the keys, and keeps them up to date
// (docs/internals/search.md). Search threads do the work, and a query does what is left when it arrives.
//
// Thread rule: any thread. catch_up(), step() and build() block, and need a thread that holds no shard, or
// all. An error's message is a whole error reply.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "cluster/wire/shard_set.h"
#include "engine/store/change_watcher.h"
#include "keyspace/indexing/index_room.h"
#include "keyspace/indexing/shard_indexer.h"
#include "search/index/part_scope.h"

namespace torc {

inline constexpr std::string_view kIndexIsBehind =
    "LOADING the index is still being built, or is behind the writes; FT.INFO shows its progress";

class Indexer final : public ChangeWatcher {
  public:
    using Definitions = std::vector<std::shared_ptr<const IndexDefinition>>;

    /// What it asks of its node, on any thread.
    struct Node {
        /// Tells where the keys of database 0 are stored now.
        std::function<IndexSet::Place()> find_place;
        std::function<bool(const WalkedKey&)> repair;  // as in IndexingContext
        std::function<MemoryLimit()> memory_limit;
        /// Has an I/O thread evict soon, and call note_failed_eviction() if nothing can go.
        std::function<void()> make_room;
        /// Counts the keys in a Place's database. Unlike the store, it leaves a cluster's tombstones out.
        std::function<uint64_t(DbId)> count_keys;
    };

    /// The store and the clock must outlive this.
    Indexer(Store& store, const Clock& clock, Node node);
    ~Indexer() override;

    /// An index stays as it is if its definition is the same object as before.
    void set_definitions(const Definitions& definitions);
    /// Builds all indexes again if SWAPDB has given database 0 other keys. Call it before each query.
    void follow_database();
    std::shared_ptr<const IndexSet> current() const;

    /// Returns once the index, which must not be stopped, is built, and shows all changes and expiries of
    /// these shards up to now. If the index is retired afterwards, the caller must take the one in its place.
    Result<void> catch_up(KeptIndex& index, const ShardSet& shards, HeldShards held, const QueryWatch& watch);
    /// Finishes the rounds of a few shards, and links some vectors. Returns false if none is left for this
    /// thread.
    Result<bool> step();
    /// Builds all indexes, but for the shards whose keys can't be listed. If that needs eviction, it leaves
    /// the rest to step().
    void build();
    /// Stops the indexes that exceed their room, and sets the bounds for writers. Returns false if builds
    /// must wait for eviction. The methods above call it.
    bool keep_in_room();

    /// Notes that a key of a physical database was evicted, under its shard's lock.
    void note_eviction(DbId db, std::string_view key);

    // ---- These take no lock.
    void note_failed_eviction() { has_eviction_failed_.store(true); }
    /// True if clients must not add to the covered keys.
    bool is_full() const { return is_full_.load(std::memory_order_relaxed); }
    /// The counted memory for which no key must be evicted: that of evicted keys which are still indexed, and
    /// the room that erased vectors have left.
    uint64_t released_bytes() const {
        const int64_t keys = std::min(context_.evicted_keys.load(), context_.backlog_keys.load());
        return spare_bytes_.load() +
               static_cast<uint64_t>(std::max<int64_t>(keys, 0)) * bytes_per_evicted_key_;
    }
    bool has_indexes() const { return has_indexes_.load(std::memory_order_relaxed); }
    uint64_t backlog_keys() const {
        return static_cast<uint64_t>(std::max<int64_t>(context_.backlog_keys, 0));
    }
    uint64_t unreadable_keys() const { return static_cast<uint64_t>(context_.unreadable_keys.load()); }
    /// True if writers of covered keys should wait, because the backlog would take more than a second, or
    /// more memory than the indexes have left.
    bool lags() const {
        return context_.backlog_keys.load(std::memory_order_relaxed) >
               max_backlog_keys_.load(std::memory_order_relaxed);
    }
    /// False only if step() has nothing to do.
    bool may_have_work() const { return has_indexes() || finished_generation_ < generation_; }

  private:
    void on_change(DbId db, const KeyRef& key) override { shards_[key.shard()].on_change(db, key.bytes); }
    void on_flush(DbId db) override;

    // The caller of these four holds set_mutex_.
    void start_over();
    void replace_set(const Definitions& definitions, bool keeps_indexes);
    void publish(IndexSet::Place place, IndexSet::Indexes indexes);
    void publish_in_place_of(const KeptIndex& old, std::shared_ptr<KeptIndex> next);

    IndexRoom room_of(const IndexSet& set) const { return {node_.memory_limit(), context_.store, set}; }
    void stop(const KeptIndex& index, uint64_t wanted_bytes);
    void free_retired();
    void renew_indexes();

    void mark_stale(KeptIndex& index);
    Result<void> finish_rounds(const KeptIndex& index, const ShardSet& shards, HeldShards held,
                               const QueryWatch& watch);
    Result<bool> step_shards(const std::shared_ptr<const IndexSet>& set);

    const Node node_;
    IndexingContext context_;
    std::deque<ShardIndexer> shards_;
    mutable std::mutex set_mutex_;
    std::shared_ptr<const IndexSet> set_;
    IndexSet::Indexes retired_;  // under set_mutex_; a search thread frees their contents
    std::atomic<bool> has_indexes_{false}, is_full_{false}, has_eviction_failed_{false};
    std::atomic<int64_t> max_backlog_keys_{INT64_MAX};
    std::atomic<uint64_t> spare_bytes_{0};
    std::atomic<uint64_t> bytes_per_evicted_key_{0};
    std::atomic<uint64_t> generation_{0};           // of set_
    std::atomic<uint64_t> finished_generation_{0};  // all shards have had that set
    std::atomic<unsigned> next_shard_{0};           // for step()
};

}  // namespace torc
