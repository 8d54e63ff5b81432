// One whole store node: everything but sockets, threads and clocks, which its maker hands in.
//
// Life: construct -> open() (directory locked, configuration checked) -> workers and clients may come (they
// get -LOADING) -> load() on a thread of its own -> serving -> shutdown() when no worker runs any more.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "node/local/core/node_environment.h"

namespace torc {

class BusControl;
class Config;
class FollowBoard;
class LeftOutFile;
class NodeView;
struct NodeCore;
struct NodeParts;

class Node {
  public:
    using Environment = NodeEnvironment;

    Node(Config& config, Environment environment);
    ~Node();

    Result<void> open();
    /// Blocking: builds the index. Logs progress.
    Result<void> load();
    bool loading() const;

    // ---- what redis-server has left in a directory without data of ours
    /// True if the caller must import Redis' files once load() is done, by commands of its own connection
    /// (kPeerUser). Until end_import(), clients get -LOADING, and a restart begins the import again.
    bool must_import() const;
    /// `has_commands`: nothing expires until the end, for a later command may put off a time that is over by now.
    void begin_import(bool has_commands);
    Result<void> end_import();
    /// What that import or a replication has left out.
    LeftOutFile& left_out();

    // ---- following another server (REPLICAOF)
    FollowBoard& following();
    /// Its data are about to take the place of this node's: until end_replacing() clients get -LOADING.
    Result<void> begin_replacing();
    Result<void> end_replacing();
    /// The last run ended between the two: what there is, is half of something, and clients get -LOADING.
    bool is_half_replaced() const;

    // ---- steps for background threads of the maker; each blocks on the disk. Never two of the same at once.
    /// Once a second and when the log asks for it (want_sync): fdatasync under `everysec`, sealing, retry
    /// after errors.
    void sync_step();
    /// True when someone waits for a sync now (appendfsync always, WAITAOF). `wanted` is called on any thread
    /// then.
    void on_sync_wanted(std::function<void()> wanted);
    /// One bounded step of the log's housekeeping: sealing segments, backups, compaction. Returns how long to
    /// wait before the next, in microseconds.
    int64_t maintenance_step();
    /// Called on any thread when maintenance_step() has something to do at once (a backup).
    void on_maintenance_wanted(std::function<void()> wanted);
    /// One bounded step of the table merges that maintenance_step() has planned; false when they have no work
    /// for another thread. Unlike the other steps it is optional, and any number may run at once.
    bool help_merge();
    /// One bounded step of bringing values into RAM after a start; false when done.
    bool warm_step();
    /// One bounded step of keeping the resident set small (base/memory/resident_limit.h); it never waits for the disk.
    /// Returns how long to wait before the next, in microseconds.
    int64_t memory_step();

    /// SIGTERM or SIGINT: what `shutdown-on-sigterm` or `shutdown-on-sigint` asks for. Ends in request_stop(),
    /// unless what is in memory only can't be saved. Any thread. A second call while one is under way doesn't
    /// wait for the disk or the handover to other nodes any longer.
    void shut_down_by_signal(std::string_view directive);

    /// Makes the tasks of search threads end soon. No worker runs any more.
    void stop_searching();
    /// Clean end: everything written, synced and sealed. No worker runs any more.
    Result<void> shutdown();
    /// After it: the next start finds all that there was.
    bool has_kept_all() const;

    /// What the server runs on its control thread; null without a cluster.
    BusControl* bus_control();
    /// The time that commands see.
    const Clock& clock() const;

    Config& config();
    /// For the listener: false (and the error line to send) when maxclients is reached or protected mode
    /// forbids.
    bool may_connect(bool local, std::string& refusal);
    /// For what the listener turned away by itself.
    void count_rejected_connection();
    /// False while a node of a cluster with others still loads, or hasn't found them: a client that can't
    /// connect goes to another node, where one that gets an error shows it. Any thread.
    bool serves_clients() const;
    /// True while a cluster node that has just started answers -LOADING, because it is looking for its peers.
    bool looks_for_peers() const;
    /// May clients be sent here? Empty, or what is missing, in a few words: it loads, is no member of its cluster yet
    /// or any more, or is about to end. Any thread.
    std::string why_not_ready() const;
    /// What INFO reads. Any thread.
    NodeView& view();

    /// On a cluster: rewrites a key whose record is corrupt, from RAM or from the other replicas. Any thread.
    void restore_damaged(const std::string& key);

    NodeCore& core() { return *core_; }
    NodeParts& parts() { return *parts_; }

  private:
    // ---- opening and loading
    Result<void> open_store();
    /// Applies the directives that CONFIG SET can change, now and after each change.
    void watch_settings();
    /// Turns the log on or off, as `appendonly` and `save` say now.
    Result<void> apply_log_setting();
    void start_maintenance();

    // ---- the log that linearizable keys require
    /// For a cluster node: once before the store opens, and again when the ring is known.
    void require_log_at_start();
    /// On the maintenance thread.
    void keep_required_log();

    // ---- on a cluster
    Result<void> open_cluster();
    Result<void> apply_key_policies();
    /// `has_gaps`: recovery has missed records.
    Result<void> load_cluster(bool has_gaps);

    // ---- incomplete data
    /// Creates the file `name`, which marks the data as incomplete.
    Result<void> mark_half_done(std::string_view name);
    /// Syncs the log, removes that file and lets clients in.
    Result<void> mark_done(std::string_view name);

    // ---- parts of sync_step()
    /// Samples the free disk space and the load, which nothing counts as it changes.
    void take_samples();
    /// Writes a log that no reply waits for, after kLeisureMs at the latest.
    void flush_at_leisure();

    std::unique_ptr<NodeCore> core_;
    std::unique_ptr<NodeParts> parts_;
};

}  // namespace torc
