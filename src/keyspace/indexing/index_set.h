// The indexes that a node keeps up to date at one time, and the stored names that they cover.
//
// Thread rule: any thread. A set never changes; a new one takes its place.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/wire/colocation.h"
#include "engine/store.h"
#include "search/index/search_index.h"

namespace torc {

/// An index, and how far it has been built. Its memory counts as the store's.
class KeptIndex {
  public:
    KeptIndex(std::shared_ptr<const IndexDefinition> definition, uint64_t first_generation, Store& store)
        : index(std::move(definition)), first_generation(first_generation), store_(store) {}
    ~KeptIndex() { store_.count_bytes(-counted_bytes_.load()); }
    KeptIndex(const KeptIndex&) = delete;
    KeptIndex& operator=(const KeptIndex&) = delete;

    const IndexDefinition& definition() const { return *index.definition(); }
    void count_bytes() {
        const auto bytes = static_cast<int64_t>(index.figures().bytes);
        store_.count_bytes(bytes - counted_bytes_.exchange(bytes));
    }
    void note_built_shard() {
        if (built_shards_.fetch_add(1) + 1 != kShards) return;
        index.end_loading();
        count_bytes();
        is_built_.store(true);
    }
    /// True if a co-location rule with this pattern may apply to one of its documents.
    bool may_hold(const RulePattern& keys) const;
    bool is_built() const { return is_built_.load(); }
    /// It is 1 only if is_built().
    double indexed_share() const { return is_built() ? 1 : built_shards_.load() / (kShards + 1.0); }

    SearchIndex index;
    const uint64_t first_generation;           // of the first set that has it
    std::atomic<bool> is_retired{false};       // it may miss changes, because the current set lacks it
    std::atomic<bool> has_tagged_keys{false};  // it has met a key that may have a hash tag
    std::mutex stale_mutex;                    // held from taking its expired documents until they are marked

  private:
    Store& store_;
    std::atomic<int64_t> counted_bytes_{0};
    std::atomic<unsigned> built_shards_{0};
    std::atomic<bool> is_built_{false};
};

class IndexSet {
  public:
    using Indexes = std::vector<std::shared_ptr<KeptIndex>>;
    /// Where the keys of database 0 are stored.
    struct Place {
        DbId db = 0;  // a physical database, or the number in cell names
        bool has_cells = false;

        DbId physical_db() const { return has_cells ? DbId{0} : db; }
        friend bool operator==(const Place&, const Place&) = default;
    };

    IndexSet(uint64_t generation, Place place, Indexes indexes);

    uint64_t generation() const { return generation_; }
    const Place& place() const { return place_; }
    /// They are sorted by name.
    const Indexes& indexes() const { return indexes_; }
    /// Returns null if no index has that name.
    std::shared_ptr<KeptIndex> find(std::string_view name) const;

    /// Returns nothing unless an index covers the key that is stored under this name in physical_db().
    std::optional<DocumentName> covered(std::string_view stored_name, ShardId shard) const;
    /// True if an index covers this key of database 0.
    bool covers(std::string_view key) const;
    /// True if a stored name that begins with this byte may be covered.
    bool may_begin_with(char first) const;

  private:
    uint64_t generation_;
    Place place_;
    Indexes indexes_;
    std::vector<std::string_view> prefixes_;  // sorted, and none begins with another
};

}  // namespace torc
