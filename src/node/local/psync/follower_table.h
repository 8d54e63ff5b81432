// Serves this node's Redis replicas (commands/followers.h), and tracks the offset of each.
//
//   PSYNC, all shards locked --> SnapshotJob: the data at this moment     --> its file, then
//                            \-> ChangeStream: each commit since then  --> the stream, live
//
// A commit is added with its keys' locks held, so that each key's changes stay in order. The stream keeps the
// bytes that some replica still needs, within client-output-buffer-limit's class `replica`, and
// repl-backlog-size besides. It begins with the first replica, and ends repl-backlog-ttl after the last has
// left. A replica that is silent for repl-timeout is disconnected.
//
// On a cluster the snapshot and the stream have another source (replica_source.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "commands/followers.h"
#include "node/local/clients/wake_handle.h"
#include "node/local/psync/change_draft.h"
#include "node/local/psync/change_stream.h"
#include "node/local/psync/replica_source.h"
#include "node/local/psync/snapshot_job.h"

namespace torc {

class ClientRegistry;
class Clock;
class Config;
class FollowBoard;
struct ClientCore;

/// A replica's connection. The table's mutex guards the fields, except where a comment names a thread.
struct FollowerLink {
    enum class State : uint8_t { introduces_itself, waits_for_file, is_sent_file, follows };

    uint64_t client = 0;
    std::string address;  // of the connection
    std::shared_ptr<WakeHandle> handle;
    Followers::Introduction itself;
    State state = State::introduces_itself;
    uint64_t sent = 0;  // offset in the stream
    uint64_t acknowledged = 0;
    uint64_t synced = 0;        // acknowledged as on its disk; 0: nothing is, or it keeps no log
    bool acknowledges = false;  // true after PSYNC, false after SYNC
    const ClientState* connection = nullptr;  // valid while the link is in the table
    std::atomic<int64_t> progress_ms{0};      // when it last took a piece of the file, or began to follow
    int64_t acknowledged_ms = 0;
    int64_t above_soft_limit_since_ms = 0;  // 0 while it is below the limit
    std::atomic<bool> is_idle{false};       // it has been sent the whole stream

    // ---- its connection's thread
    std::shared_ptr<SnapshotJob> file;
    uint64_t file_sent = 0;
    unsigned keepalives = 0;  // sent while the file is written
    bool reads = false;       // the disk pool is reading the next piece
    // ---- shared with the disk pool and the timer
    std::string piece;
    std::atomic<bool> piece_is_there{false}, read_failed{false};
    std::atomic<bool> wants_keepalive{false};  // one is due while it waits for the file
};

class FollowerTable final : public Followers {
  public:
    /// `own_primary`: this node's link to the server that it replicates from. `listeners`: the keyspace reads
    /// there whether it has to note changes for replicas.
    FollowerTable(const Config& config, const Clock& clock, Disk& disk, ClientRegistry& clients,
                  const FollowBoard& own_primary, std::atomic<unsigned>& listeners);
    /// Call it once the store is open, before any client connects.
    void attach(Store& store, std::unique_ptr<ReplicaSource> source);

    void introduce(ClientState& client, const Introduction& itself) override;
    Introduction introduction(const ClientState& client) const override;
    void follow(Call& call, std::string_view stream, int64_t offset) override;
    void acknowledge(ClientState& client, uint64_t offset, uint64_t synced_offset) override;
    Facts facts() const override;

    /// The forms in which commands have to be added to the stream.
    ReplicaDialect dialect() const;
    /// The effects of one commit, with its keys' locks held. Returns the stream's end.
    uint64_t publish(ChangeDraft& draft);
    /// Publishes unless `is_current` returns false. No snapshot begins and no stream ends in between.
    bool publish_if(const ChangeDraft& draft, const std::function<bool()>& is_current);
    /// Publishes the expiry or eviction of a key, whose shard is locked.
    void publish_removal(DbId db, std::string_view key);
    /// Forces all replicas into a full resynchronization, after a change that the stream can't express.
    void break_off();
    /// Counts the replicas that have acknowledged this offset.
    int64_t count_at(uint64_t offset) const;
    /// Counts the replicas that have synced the stream to disk up to this offset.
    int64_t count_synced_at(uint64_t offset) const;
    /// Whether min-replicas-to-write forbids writes on a single server now. It never does on a replica.
    bool lacks_replicas() const;
    /// Asks all replicas to acknowledge their offsets.
    void ask_all();

    // ---- a connection's thread
    /// Adds the next bytes to the replica's output. Returns false if the connection must be closed.
    bool feed(ClientCore& client);
    void remove(ClientCore& client);

    /// `hz` times a second. One thread.
    void on_timer(int64_t now_ms);
    /// The memory of the stream, and of the changes that wait for it.
    uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed) + source_->unsent_bytes(); }

  private:
    bool continues(std::string_view stream, int64_t offset) const;
    std::optional<int64_t> good_replicas() const;
    void begin_stream(WorkerHost& host);
    void end_stream();
    void disconnect_all();
    bool is_stream_awaited() const;
    void begin_snapshot(WorkerHost& host, bool field_expiry);
    void snapshot_ended();
    void append(const ChangeDraft& draft);
    void append_field_expiry_script();
    void wake_idle();
    void ping(int64_t now_ms);
    void drop_slow(int64_t now_ms);
    void drop_silent(int64_t now_ms);
    void trim();
    bool send_file(ClientCore& client, FollowerLink& follower);
    void read_ahead(ClientCore& client, FollowerLink& follower);
    bool send_stream(ClientCore& client, FollowerLink& follower);

    const Config& config_;
    const Clock& clock_;
    Disk& disk_;
    ClientRegistry& clients_;
    const FollowBoard& own_primary_;
    std::atomic<unsigned>& listeners_;
    Store* store_ = nullptr;
    std::unique_ptr<ReplicaSource> source_;
    mutable std::mutex mutex_;
    std::string id_;  // of the stream; empty while there is none
    ChangeStream stream_;
    std::vector<std::shared_ptr<FollowerLink>> followers_;
    std::shared_ptr<SnapshotJob> job_;
    uint64_t job_offset_ = 0;  // the stream's offset at the job's snapshot
    uint64_t full_syncs_ = 0, partial_syncs_ = 0, refused_partial_syncs_ = 0;
    int64_t checked_ms_ = 0, pinged_ms_ = 0, alone_since_ms_ = 0;
    std::atomic<bool> has_torc_replica_{false};  // since the stream began; set with all shards locked
    uint64_t backlog_bytes_ = 1 << 20;
    std::atomic<uint64_t> bytes_{0};
};

}  // namespace torc
