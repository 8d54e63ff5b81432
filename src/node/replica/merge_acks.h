// Answers merges that were carried out, and keeps two coordinators from both acknowledging a write to one
// key.
//
// A replica merges every write. It answers `concurrent` instead of `done` if it holds a write of another
// coordinator that this write hasn't seen. Any two majorities share a replica, and that replica refuses
// whichever of two concurrent writes it gets second. This depends neither on timing nor on failure detection.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>
#include <string_view>

#include "node/peers/peer_layer.h"
#include "node/replica/logged_answers.h"
#include "node/replica/peer_request.h"

namespace torc {

class MergeAcks {
  public:
    MergeAcks(PeerLayer& peers, LoggedAnswers& answers) : peers_(peers), answers_(answers) {}

    /// Answers a merge that was served directly, when the shard's changes are logged.
    void acknowledge(const Sender& from, ShardId shard, const MergeMessage& message,
                     bool is_concurrent = false);
    /// Answers a merge into these shards that an executor carries out.
    BusExecutor::Sink sink(const Sender& from, const MergeMessage& message, const ShardSet& shards,
                           BusStatus on_error);
    /// Answers a write that its sender finishes for another coordinator
    /// (node/leaderless/quorum/write_finisher.h).
    BusExecutor::Sink sink_of_resent(const Sender& from, const MergeMessage& message);
    /// Answers the merge of one whole cell that another thread carried out. `message.seen` is its version
    /// vector.
    void acknowledge_background_merge(const Sender& from, std::string_view key, const MergeMessage& message);

    /// The actor of that node's present process; 0 if it isn't known.
    ActorId actor_of(NodeId node) const;
    /// True if a merged write was made without a write of a rival coordinator. `unseen` is the result of
    /// append_unseen_writes().
    bool is_concurrent(const PeerLink& link, std::string_view unseen, const MergeMessage& message) const;

  private:
    bool misses_a_rival(NodeId sender, std::string_view unseen, std::string_view seen) const;
    bool is_rival(NodeId sender, ActorId actor) const;

    PeerLayer& peers_;
    LoggedAnswers& answers_;
};

}  // namespace torc
