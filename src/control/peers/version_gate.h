// Decides which bus version all members of the ring speak. Numbered databases and new forms of cells may be
// used only from a certain version on, because an older member would misread them.
//
// A member may be down when this node restarts or joins. So the decision is kept in the file
// `cluster-databases`, and members pass it on to each other. It falls again if a member comes back with an
// older release.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bus/peer_versions.h"
#include "control/peers/background_file.h"

namespace torc {

class VersionGate {
  public:
    /// Reads the file. A missing or damaged one means that the members must be heard again.
    VersionGate(Disk& disk, std::string directory, NodeId self, const PeerVersions& versions);

    void on_link_up(NodeId peer) { told_.erase(peer); }
    /// Takes a peer's announcement().
    void on_announcement(NodeId peer, std::string_view message);

    /// Returns the version, or 0 if it is unknown or below bus_since::kDatabases. A node without a ring
    /// stores nothing, so it gets its own.
    uint16_t decide(const RingState& ring);
    /// The peers that must be sent the announcement: each once per link and decision. A peer that is about to
    /// join is told too, so that it never refuses a database between adopting the ring and meeting all
    /// members.
    std::vector<NodeId> take_peers_to_tell(const RingState& ring);
    /// The decision, as it is sent and stored.
    std::string announcement() const;
    /// The caller polls it.
    BackgroundFile& file() { return file_; }

  private:
    BackgroundFile file_;
    const NodeId self_;
    const PeerVersions& versions_;
    uint16_t common_ = 0;
    std::map<NodeId, uint16_t> announced_;
    std::set<NodeId> told_;
};

}  // namespace torc
