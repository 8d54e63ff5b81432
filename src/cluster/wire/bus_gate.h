// Decides whether a peer may have a bus link. The handshake checks the proofs, and the gate
// (server/bus/bus_admission.h) has the policy.
//
// Thread rule: any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/wire/bus_hello.h"
#include "cluster/wire/bus_key.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// A peer whose cluster-secret, or lack of one, matches this node's.
struct BusApplicant {
    NodeId node = 0;
    std::optional<BusKey> key = {};     // public; the peer has the private one. None: a release without keys
    bool knows_password = false;        // one of BusCredentials::passwords
    bool is_local = false;              // it runs on this machine
    bool is_seed = false;               // this node dialled it by address, without knowing who would answer
    bool is_upgrading = false;          // it says that its cluster may still have members without keys
    uint16_t version = kBusVersionMax;  // of the link
};

/// This node's secrets and claims for one handshake.
struct BusCredentials {
    BusKeyPair keys;
    std::vector<std::string> passwords = {};  // SHA-256, in hexadecimal
    bool is_upgrading = false;
};

/// The other nodes of the cluster at one moment.
struct BusMembers {
    bool has_ring = false;
    std::vector<NodeId> in_ring = {};
    std::vector<NodeId> known = {};  // those in the ring, and those that only gossip knows
};

class BusGate {
  public:
    virtual ~BusGate() = default;
    virtual BusCredentials credentials() const = 0;
    /// BusRefusal::none lets the peer in.
    virtual BusRefusal admit(const BusApplicant& peer) = 0;
    /// Returns a message for each member of the ring whose key is missing. Any admitted peer may answer it.
    virtual std::vector<std::string> key_requests() const = 0;
    /// Takes such a request or its answer, and returns the reply, if any. A malformed message is ignored.
    virtual std::optional<std::string> on_key_message(std::string_view payload) = 0;
    /// Every 25 ms, on the control thread only.
    virtual void on_tick() = 0;
};

}  // namespace torc
