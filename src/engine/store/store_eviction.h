// The bound on memory, and who goes when it's reached.
//
// noeviction with a log: the entry becomes the record's address; nothing is lost, so nothing is asked but
// that the record has been handed to write(). allkeys-* and volatile-* delete as a cache does; on a cluster
// an EvictionChoice says which of the two, and deletes. All take samples into the pool and then its best
// candidates, each looked up again under its shard's lock. The pages of deleted values go before any of them.
//
// One evicting thread is usually enough. When writers outrun it, others join it, each with a pool of its own.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <mutex>
#include <optional>

#include "engine/index/eviction.h"
#include "engine/index/eviction_choice.h"
#include "engine/index/shard_sampler.h"
#include "engine/index/victim_pool.h"
#include "engine/store/checkpointer.h"
#include "engine/store/page_freer.h"

namespace torc {

class StoreEviction {
  public:
    StoreEviction(StoreIndex& index, RecordStore& records, const Checkpointer& checkpointer,
                  PageFreer& page_freer, uint64_t seed);

    void set_memory_policy(uint64_t maxmemory, MaxmemoryPolicy policy, unsigned samples);
    bool eviction_rests(int64_t now_ms) const;
    bool evict_step(WriteBatch& batch, int64_t now_ms, unsigned budget, const OnEvicted& on_evicted,
                    EvictionChoice* choice);
    void recall_for_eviction(int64_t now_ms, WorthMemory is_worth,
                             const std::function<Lookup(DbId, ShardId, uint64_t)>& random_entry);
    void note_displaced_keys(uint64_t keys);

  private:
    struct Recall {
        std::vector<std::pair<DbId, ShardId>> parts;  // drawn for their keys on disk
        std::vector<VictimPool::Candidate> keys;      // in RAM now
        size_t evicted = 0;                           // of those, since the last recall
    };
    /// The state of one evicting thread, which holds the mutex.
    struct alignas(64) Context {
        std::mutex mutex;
        unsigned samples = 5;
        std::array<ShardSampler, 4> samplers;  // by Sampled
        VictimPool pool;
        bool has_second_victim = false;  // the pool may give another without a new sample
        Recall recall;                   // only the first context has any
        WriteBatch batch;
        Rng rng{0};
    };
    /// `own_keys` leaves out the shards whose keys another node deletes.
    enum class Sampled : uint8_t { keys, pages, cold_keys, own_keys };
    /// One evict_step(): by what it goes, and what stood in its way.
    struct Pressure {
        Context& context;
        MaxmemoryPolicy policy = MaxmemoryPolicy::noeviction;
        EvictionChoice* choice = nullptr;  // null: the policy alone decides
        int64_t now_ms = 0;
        bool unwritten = false;  // something can't be unloaded before the log is written
        bool busy = false;       // something was locked by others, or is on its way
        unsigned budget = 0;     // of records that may go, or be logged so that they can
        bool is_even = false;    // shards and slots are sampled regardless of their sizes
        std::optional<Sampled> exhausted = std::nullopt;  // no shard had records of this kind

        bool only_volatile() const { return choice == nullptr && is_volatile(policy); }
    };
    /// A pause in sampling, which would find a record in only one of many buckets.
    struct Rest {
        std::atomic<int64_t> since_ms{0};
        std::atomic<uint64_t> until_used_bytes{0};
        std::atomic<bool> has_room{false};  // the answer of evict_step() meanwhile
    };

    uint64_t eviction_score(const Record* record, const EvictionChoice::Verdict& verdict,
                            int64_t now_ms) const;
    uint64_t weight_of(Sampled kind, ShardSampler::Part at, const Pressure& pressure) const;
    std::optional<ShardSampler::Part> draw_part(Sampled kind, const Pressure& pressure);
    std::optional<ShardSampler::Part> pick_part(Pressure& pressure);
    bool clean_for_unloading(const SlotIndex& w, Record* record, Pressure& pressure);
    EvictionChoice::Verdict judge(const Pressure& pressure, SpaceId db, SlotId slot,
                                  const Record& record) const;
    void sample(SpaceId db, ShardId shard, Pressure& pressure);
    void note_for_recall(const Pressure& pressure);
    void try_to_sample(ShardSampler::Part part, Pressure& pressure);
    void sample_parts(Sampled kind, unsigned count, Pressure& pressure);
    bool needs_victim(WriteBatch& batch, int64_t now_ms, const EvictionChoice* choice, unsigned& budget);
    bool sample_round(Pressure& pressure);
    bool take_from_pool(Pressure& pressure, VictimPool::Candidate& candidate);
    Record* find_candidate(const SlotIndex& w, uint64_t hash, HashIndex::Place& place) const;
    Context* lock_context(uint64_t bound);
    bool begin_rest(const StoreStats& stats, int64_t now_ms);
    bool evict_candidate(WriteBatch& batch, const VictimPool::Candidate& candidate, bool is_recalled,
                         Pressure& pressure, const OnEvicted& on_evicted);
    bool try_to_evict(WriteBatch& batch, const VictimPool::Candidate& candidate, bool is_recalled,
                      Pressure& pressure, const OnEvicted& on_evicted);

    StoreIndex& index_;
    RecordStore& records_;
    const Checkpointer& checkpointer_;
    PageFreer& page_freer_;
    Rest rest_;
    std::array<Context, 16> contexts_;
};

}  // namespace torc
