// Serves a peer's requests to change this node's copies: writes, repairs, hints, patches, and the purging of
// tombstones. It decides whether a request is accepted and which way it takes: DirectMerger, an executor, or
// a background thread for a large collection or delta.
//
// Thread rule: the worker's thread.
#pragma once

#include <string>
#include <string_view>

#include "node/replica/direct_merger.h"

namespace torc {

class MergeServer {
  public:
    MergeServer(PeerLayer& peers, MergeAcks& acks, DirectMerger& direct)
        : peers_(peers), acks_(acks), direct_(direct) {}

    /// `hashed` is ArrivedMessage::key.
    void serve_merge(const Sender& from, const MergeMessage& message, const KeyRef& hashed);
    /// A patch (repl/cell/cell_patch.h) turns this node's cell into the written one, which is then merged
    /// like any other. If this node has another cell than the patch's base, it says so and gets the whole
    /// cell.
    void serve_patch(const Sender& from, const PatchMessage& message, const KeyRef& hashed);
    void serve_purge(PeerLink& link, const ReapMessage& message);

  private:
    /// A merge that has been accepted.
    struct Merge {
        const MergeMessage& message;
        Change first;
        ShardId shard;
        bool is_ours;        // this node is a replica, or becomes one; else the merge is a hint
        bool is_offer;       // a repair from a node outside the ring
        bool in_background;  // one collection that would keep this thread for too long
    };
    enum class Patched : uint8_t { done, base_mismatch, must_wait };

    void answer(PeerLink& link, uint64_t op, BusStatus status);
    bool is_turned_away(const Sender& from, const MergeMessage& message, const KeyRef& first, bool is_ours);
    bool needs_background(std::string_view cell, MergeReason reason) const;
    bool may_need_memory(std::string_view changes) const;
    bool has_room_for_hint(const Merge& merge) const;
    void merge_later(const Sender& from, const Merge& merge);
    void merge_in_background(const Sender& from, const Merge& merge);
    BusExecutor::Sink offer_sink(LinkNumber link, uint64_t op);
    Patched apply_patches_now(const KeyRef& first, std::string_view changes);
    void patch_later(const Sender& from, const PatchMessage& message, ShardId shard);

    PeerLayer& peers_;
    MergeAcks& acks_;
    DirectMerger& direct_;
    std::string patched_;  // scratch: the whole cells that a patch yields
};

}  // namespace torc
