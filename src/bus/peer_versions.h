// The bus version of each peer's last link. It outlasts the link, so a member that is down still counts.
// A `feature` is a row of cluster/wire/bus_features.h.
//
// Thread rule: the thread that owns the links.
#pragma once

#include <algorithm>
#include <map>

#include "cluster/ring/ring.h"
#include "cluster/wire/bus_features.h"

namespace torc {

class PeerVersions {
  public:
    void note(NodeId peer, uint16_t version) { versions_[peer] = version; }
    const std::map<NodeId, uint16_t>& all() const { return versions_; }
    /// Returns `unknown` if the peer has had no link.
    uint16_t last_or(NodeId peer, uint16_t unknown) const {
        const auto last = versions_.find(peer);
        return last == versions_.end() ? unknown : last->second;
    }

    /// False if the peer has had no link.
    bool lacks(NodeId peer, uint16_t feature) const { return last_or(peer, kBusVersionMax) < feature; }
    /// The lowest version among the members that have had a link, and this node.
    uint16_t lowest_known(const RingState& ring) const {
        uint16_t lowest = kBusVersionMax;
        for (const RingMember& member : ring.members) lowest = std::min(lowest, last_or(member.id, lowest));
        return lowest;
    }
    /// False if another member lacks the feature or has had no link.
    bool all_have(uint16_t feature, const RingState& ring, NodeId self) const {
        const auto has_it = [&](NodeId node) { return node == self || last_or(node, 0) >= feature; };
        return std::ranges::all_of(ring.members, has_it, &RingMember::id);
    }

  private:
    std::map<NodeId, uint16_t> versions_;
};

}  // namespace torc
