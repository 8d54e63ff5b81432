// Says which node replicates from a Redis primary for the whole cluster. While one does, every node refuses
// its clients' writes, because the next full synchronization would delete them.
//
// The claim outlasts its node: only a release ends it. Each node keeps the latest record in the file
// `cluster-follower`, and sends it when it changes and at the start of each link. A node that returns
// therefore has the claim before it has heard enough gossip to serve clients.
//
// Thread rule: any thread, except where a comment names the control thread.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/wire/node_id.h"
#include "control/peers/background_file.h"

namespace torc {

class FollowerClaim {
  public:
    /// Reads the file. Without a readable one, the node learns of a claim from its peers.
    FollowerClaim(Disk& disk, std::string directory, NodeId self);

    /// Returns 0 if no node has the claim.
    NodeId holder() const { return holder_.load(std::memory_order_acquire); }
    bool is_own() const { return holder() == self_; }
    /// Gives the claim to this node.
    void take();
    /// Ends the claim, whichever node has it.
    void release();
    /// True if each linked peer has answered with this node's record.
    bool is_confirmed() const;
    /// The function is called when a peer has ended or taken this node's claim, and at once if one has
    /// already. It runs under a lock, and must not wait.
    void on_loss(std::function<void()> handler);

    // ---- the control thread
    /// Records of other clusters don't count.
    void set_cluster(uint64_t cluster_id);
    /// The peer must speak bus_since::kFollowing.
    void on_link_up(NodeId peer);
    void on_last_link_down(NodeId peer);
    /// Ignores a malformed message.
    void on_message(NodeId from, std::string_view payload);
    std::vector<Outgoing> take_outgoing();
    /// The caller polls it.
    BackgroundFile& file() { return file_; }

  private:
    /// Of two records of one cluster, the greater wins.
    struct Record {
        uint64_t cluster_id = 0;
        uint64_t number = 0;  // counts the claims; 0 if there has been none
        NodeId node = 0;
        bool is_released = false;

        auto operator<=>(const Record&) const = default;
    };
    struct Contact {
        Record heard;
        bool is_told = false;
    };

    static std::string encode(const Record& record);
    static std::optional<Record> decode(std::string_view bytes);
    // ---- with the mutex held
    void adopt(const Record& record);
    void merge(const Record& record);

    BackgroundFile file_;
    const NodeId self_;
    std::atomic<NodeId> holder_{0};
    mutable std::mutex mutex_;  // guards what follows
    Record record_;
    std::map<NodeId, Contact> contacts_;
    std::function<void()> on_loss_;
    bool has_untold_loss_ = false;
};

}  // namespace torc
