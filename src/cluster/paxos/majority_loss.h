// Whether a step of the ring would take a majority away, because members are down: the majority that changes
// the ring, or that of some keys' replicas.
//
// The ring's steps know nothing of liveness, since all nodes must judge them alike. So whoever proposes a
// step asks here first, with its own view of the members.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "cluster/paxos/ring_agreement.h"
#include "cluster/ring/ring.h"

namespace torc {

/// A doubtful member, such as a suspect, may still be part of a present majority. A step can't rely on it.
enum class Presence : uint8_t { up, doubtful, down };
using PresenceOf = std::function<Presence(NodeId)>;

struct MajorityLoss {
    bool is_certain = false;  // even if all doubtful members are up
    std::string text;         // a clause that names the missing nodes
};

/// `next` is the ring after the step. If it has a move, the ring after that counts too. Replicas that lack a
/// majority already lose none. `fewer_copies`: those of the key policies.
std::optional<MajorityLoss> find_majority_loss(const RingState& ring, const RingState& next,
                                               const PresenceOf& presence,
                                               std::span<const Copies> fewer_copies = {});

/// A clause that names the missing nodes, if too few are up to agree on any step; else empty.
std::string lack_of_majority(const RingState& ring, const PresenceOf& presence);

/// The step that takes a member out of the ring. A spare takes its place unless all are down, so that no key
/// has fewer copies meanwhile.
RingStep drain_step(const RingState& ring, NodeId leaver, const PresenceOf& presence);

}  // namespace torc
