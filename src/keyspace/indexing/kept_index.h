// An index of this node, and how far it has been built. One that memory can't hold is *stopped*: it has no
// contents, and its queries fail.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "cluster/wire/colocation.h"
#include "engine/store.h"
#include "search/index/search_index.h"

namespace torc {

/// Its memory counts as the store's.
class CountedIndex : public SearchIndex {
  public:
    CountedIndex(std::shared_ptr<const IndexDefinition> definition, Store& store)
        : SearchIndex(std::move(definition)), store_(store) {}
    ~CountedIndex() { store_.count_bytes(-counted_bytes_.load()); }
    CountedIndex(const CountedIndex&) = delete;
    CountedIndex& operator=(const CountedIndex&) = delete;

    /// Call it after each change.
    void count_bytes();
    /// About how much memory a new build would give back. It is 0 until half of the documents or bytes have
    /// gone since the peak. Arrays end at the highest number in use, and the gaps in the heap stay too.
    uint64_t wasted_bytes() const;
    void forget_peak();

  private:
    Store& store_;
    std::atomic<int64_t> counted_bytes_{0};
    std::atomic<uint64_t> peak_bytes_{0}, peak_documents_{0};
};

class KeptIndex {
  public:
    using Definition = std::shared_ptr<const IndexDefinition>;
    struct Stop {
        std::string error;  // a whole error reply
        double indexed_share = 0;
        int64_t room_bytes = 0;  // that were too few
        uint64_t keys = 0;       // of the database at that time
    };

    KeptIndex(const Definition& definition, uint64_t first_generation, Store& store)
        : shared_definition(definition),
          first_generation(first_generation),
          contents_(std::make_shared<CountedIndex>(definition, store)) {}
    /// No set counts a stopped index as new, so no shard lists keys for it.
    KeptIndex(Definition definition, Stop why)
        : shared_definition(std::move(definition)), first_generation(0), stop(std::move(why)) {}

    const IndexDefinition& definition() const { return *shared_definition; }
    /// Null if it is stopped, and soon after it was retired.
    std::shared_ptr<CountedIndex> contents() const;
    /// The memory is freed once the queries that use the contents have ended.
    void release_contents();
    /// All 0 without contents.
    SearchIndex::Figures figures() const;

    void note_built_shard();
    bool is_built() const { return is_built_.load(); }
    bool is_being_built() const { return !stop && !is_built(); }
    /// It is 1 only if is_built().
    double indexed_share() const;
    /// True if a co-location rule with this pattern may apply to one of its documents.
    bool may_hold(const RulePattern& keys) const;

    const Definition shared_definition;
    const uint64_t first_generation;  // of the first set that has it
    const std::optional<Stop> stop;
    std::atomic<bool> is_retired{false};       // it may miss changes, because the current set lacks it
    std::atomic<bool> has_tagged_keys{false};  // it has met a key that may have a hash tag
    std::mutex stale_mutex;                    // held from taking its expired documents until they are marked

  private:
    mutable std::mutex contents_mutex_;
    std::shared_ptr<CountedIndex> contents_;
    std::atomic<unsigned> built_shards_{0};
    std::atomic<bool> is_built_{false};
};

}  // namespace torc
