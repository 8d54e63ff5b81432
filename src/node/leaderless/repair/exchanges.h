// Carries exchanges (repl/merkle/exchange.h) over the bus, as their initiator and as their responder. Both
// ends work in background steps. The responder holds a request while its disk is read, and answers `later`
// only if nothing of it is done after half a second.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "node/leaderless/transfer/cell_copy.h"
#include "node/peers/peer_layer.h"

namespace torc {

class Exchanges {
  public:
    Exchanges(PeerLayer& peers, CellCopy& copy) : peers_(peers), copy_(copy) {}

    /// It may be called at once, but then only with false.
    using Done = std::function<void(bool good, const Exchange& exchange)>;
    enum class Goal : uint8_t {
        equal_copies,
        own_copy,  // commands wait until this node has the peer's writes, even if a disk is full
    };
    void compare(ShardId shard, NodeId peer, Goal goal, Done done);
    /// Moves no cell, and names the keys that the owner should keep but may lack. The owner must have
    /// bus_since::kBulkRepair.
    void find_unconfirmed(ShardId shard, NodeId owner, std::function<void(const KeyDigest&)> on_key,
                          Done done);

    /// Answers on that link, if it still exists by then.
    void serve(const PeerLink& link, const ExchangeMessage& request);

  private:
    class InitiatorOp;
    class ResponderOp;

    void start(std::unique_ptr<InitiatorOp> op);

    PeerLayer& peers_;
    CellCopy& copy_;
};

}  // namespace torc
