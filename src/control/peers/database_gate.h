// Decides whether this node lets clients use databases other than 0. A member that runs an older release
// would show their keys in database 0, so they are enabled only once every member has spoken a new enough bus
// version, and disabled again if a member comes back with an older one.
//
// A member may be down when this node restarts or joins. So the decision is kept in the file
// `cluster-databases`, and members pass it on to each other.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/ring/ring.h"
#include "control/peers/background_file.h"

namespace torc {

class DatabaseGate {
  public:
    /// Reads the file. A missing or damaged one means that the members must be heard again.
    DatabaseGate(Disk& disk, std::string directory, NodeId self);

    void on_link_up(NodeId peer, uint16_t bus_version);
    /// The peer says that it has enabled databases.
    void on_announcement(NodeId peer) { announced_by_.insert(peer); }

    /// Returns whether databases may be used now. A node without a ring stores nothing, so it allows them.
    bool decide(const RingState& ring);
    /// The peers that must be sent an announcement: each once per link. A peer that is about to join is told
    /// too, so that it never refuses a database between adopting the ring and meeting all members.
    std::vector<NodeId> take_peers_to_tell(const RingState& ring);
    /// The caller polls it.
    BackgroundFile& file() { return file_; }

  private:
    BackgroundFile file_;
    const NodeId self_;
    bool enabled_ = false;
    std::map<NodeId, uint16_t> versions_;  // of each peer's latest link
    std::set<NodeId> announced_by_;
    std::set<NodeId> untold_;
};

}  // namespace torc
