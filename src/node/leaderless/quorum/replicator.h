// Takes over after a command has run on this node (docs/internals/replication.md). A write's changes go to
// the other replicas, and its reply waits for W acknowledgements. A read's digest is compared with R - 1
// other replicas, and its reply waits for those, unless a read lease covers its keys.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/leaderless/quorum/batches.h"
#include "node/leaderless/quorum/command_packer.h"

namespace torc {

class Replicator {
  public:
    /// The reply of the command that just ran.
    struct Reply {
        size_t mark = 0;  // where it begins in the client's output
        Lsn lsn = 0;      // it depends on the log up to here
        Lsn own = 0;      // the command itself wrote up to here
    };

    Replicator(PeerLayer& peers, Batches& batches, Reconciler& reconciler, const CommandPacker& packer)
        : peers_(peers), batches_(batches), reconciler_(reconciler), packer_(packer) {}

    void ran(ClientCore& client, const Prepared& command, Args args, const Reply& reply);
    /// True if a command has changed data since the last call.
    bool take_wrote() { return std::exchange(wrote_, false); }

    /// Asks each replica that acknowledged one of these writes, once, to report when it is on disk.
    void ask_synced(const WriteAcks& writes);

  private:
    bool backs_itself(const Prepared& command, ShardId shard) const;
    void replicate(ClientCore& client, const Prepared& command, SlotId slot, const Reply& reply);
    bool sends_patches(const ClusterClient& state, ShardId shard, const ShardPlan& plan) const;
    std::string_view make_receipt(const ClientCore& client, const CommandSpec& spec, Consistency level,
                                  const Reply& reply);
    bool is_first_reply_confirmed(ClientCore& client) const;
    uint64_t hash_of_other_writes(const KeyRef& key) const;
    bool has_read_unrepaired_cells(const ClientCore& client) const;
    void count_local_read(const ClientCore& client, Consistency level);
    void check_read(ClientCore& client, const CommandSpec& spec, Args args, const Reply& reply);
    void compare_digests(ClientCore& client, const CommandSpec& spec, Args args, Consistency level,
                         const Reply& reply);
    void delete_expired_keys();
    std::string versions_seen_by_deltas(std::string_view changes) const;

    PeerLayer& peers_;
    Batches& batches_;
    Reconciler& reconciler_;
    const CommandPacker& packer_;
    std::vector<KeyRef> unleased_;   // the keys of the running read that no lease covers
    std::vector<uint64_t> digests_;  // scratch
    std::string receipt_;            // scratch
    bool wrote_ = false;
};

}  // namespace torc
