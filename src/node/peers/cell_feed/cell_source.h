// A cluster node's source for Redis replicas: its own copy of the keys. On a ring with one coordinator that
// copy has every key, and repair keeps it equal to the others. So a replica of this node needs no
// coordinator, and doesn't notice when another node fails (docs/internals/redis-replicas.md).
//
//   commands, merges, repair, entries --> CellStore --> ChangeJournal
//                                                           |  each tick, with all shards locked
//                                                           v
//                                      ChangeBatch --> one MULTI ... EXEC in the stream
//
// No batch is taken while a snapshot is being made. Batches are made on the disk pool, one at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "commands/functions.h"
#include "commands/search/index_definitions.h"
#include "node/local/psync/replica_source.h"
#include "node/peers/cell_feed/cell_snapshot.h"
#include "node/peers/cell_feed/change_journal.h"

namespace torc {

struct NodeCore;

class CellSource final : public ReplicaSource {
  public:
    /// The node has its store and its ClusterCore.
    CellSource(NodeCore& node, const Functions& functions);

    Result<void> admits_replica() const override;
    std::string stream_prefix() const override;
    int64_t linger_seconds(int64_t configured) const override;

    void start(WorkerHost& host) override;
    void stop() override;
    Result<void> on_timer(bool is_awaited) override;
    uint64_t unsent_keys() const override { return journal_.keys(); }
    uint64_t unsent_bytes() const override { return journal_.bytes(); }

    void begin_snapshot(RdbWriter& out, FieldExpiryKeys* field_expiry) override;
    Result<bool> step_snapshot(unsigned buckets) override;
    void end_snapshot(bool gives_up) override;
    double snapshot_progress() const override;

  private:
    /// Tells a batch whether its stream has ended, or a snapshot has begun, since it was taken.
    struct Epoch {
        uint64_t stream = 0, snapshots = 0;
    };

    bool is_on() const;
    Epoch epoch() const { return {ended_streams_.load(), begun_snapshots_.load()}; }
    DatabaseNumbers ring_numbers() const;
    DatabaseNumbers sent_numbers() const;
    void set_sent_numbers(const DatabaseNumbers& numbers);
    bool has_sent(const Functions::Libraries& libraries) const;
    void set_sent_libraries(std::optional<Functions::Libraries> libraries);
    void send_functions();
    std::shared_ptr<const IndexDefinitions> sent_indexes() const;
    void set_sent_indexes(std::shared_ptr<const IndexDefinitions> indexes);
    void send_indexes();
    void send_batch();
    /// Returns false if a snapshot has begun meanwhile, so that the batch must be sent without deltas.
    bool publish(const ChangeBatch& batch, const Epoch& taken, const DatabaseNumbers& numbers,
                 bool uses_deltas);
    void drop_journal();
    void repair(const std::string& key);

    NodeCore& node_;
    const Functions& functions_;
    ChangeJournal journal_;
    WorkerHost* host_ = nullptr;
    std::optional<CellSnapshot> snapshot_;
    std::atomic<bool> makes_snapshot_{false};
    std::atomic<ShardId> snapshot_shard_{0};
    std::atomic<uint64_t> ended_streams_{0}, begun_snapshots_{0};
    std::atomic<uint64_t> lost_stream_{UINT64_MAX};  // the Epoch::stream of a batch that couldn't be sent
    mutable std::mutex sent_mutex_;
    DatabaseNumbers sent_numbers_;  // at the end of the stream, where a snapshot begins too
    std::shared_ptr<const IndexDefinitions> sent_indexes_;  // there too
    std::optional<Functions::Libraries> sent_libraries_;    // nothing if the replicas may have different ones

    std::atomic<bool> is_sending_{false};
    // ---- used by the task that `is_sending_` stands for, and by on_timer() while there is none
    int64_t rests_until_ns_ = 0;
};

}  // namespace torc
