// Routes WATCH and EXEC. Keys are watched on their coordinator. The client's node queues a transaction, and
// sends it there whole at EXEC. If the coordinator has changed since WATCH, EXEC fails as for a changed key.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/multi_slot_router.h"

namespace torc {

class Transactions;

class TransactionRouter {
  public:
    TransactionRouter(PeerLayer& peers, const CommandRules& rules, Forwarder& forwarder,
                      const CommandPacker& packer, KeyRouter& keys, MultiSlotRouter& slots,
                      CoordinatorSwitch& coordinator_switch, Transactions& transactions)
        : peers_(peers),
          rules_(rules),
          forwarder_(forwarder),
          packer_(packer),
          keys_(keys),
          slots_(slots),
          switch_(coordinator_switch),
          transactions_(transactions) {}

    Routed route_watch(const RouteInput& in, const KeyFacts& keys);
    Routed route_exec(const RouteInput& in, const KeyFacts& keys);

    // ---- steps of an EXEC, which all its routes share
    /// Returns true, and sets the error, if a cluster can't run the transaction by this route.
    bool refuses(const RouteInput& in, Route route) const {
        return refuses_queue(in) || (route != Route::here && refuses_size(in));
    }
    /// Returns true, and sets the error, if the transaction can run only on the node that has its connection.
    static bool refuses_forwarding(const RouteInput& in);
    /// Ends the transaction as if a watched key had changed.
    Routed abort(const RouteInput& in);
    /// Returns a request with the queued commands and their user.
    ForwardedRequest pack(const RouteInput& in);

  private:
    bool refuses_queue(const RouteInput& in) const;
    bool refuses_size(const RouteInput& in) const;
    Routed route_exec_by_slot(const RouteInput& in, SlotId slot, bool has_keys);
    Routed forward_exec(const RouteInput& in, SlotId slot, NodeId node);
    void name_user(const RouteInput& in, ForwardedRequest& request);

    PeerLayer& peers_;
    const CommandRules& rules_;
    Forwarder& forwarder_;
    const CommandPacker& packer_;
    KeyRouter& keys_;
    MultiSlotRouter& slots_;
    CoordinatorSwitch& switch_;
    Transactions& transactions_;
};

}  // namespace torc
