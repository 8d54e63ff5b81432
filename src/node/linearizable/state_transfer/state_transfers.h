// The state transfers of one node, in both directions. It begins a transfer for each group that wants one, a
// bounded number at a time, and passes on the driver's calls.
//
// Thread rule: the driver's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "base/io/repeated_warning.h"
#include "node/linearizable/state_transfer/former_copies.h"
#include "node/linearizable/state_transfer/transfer_client.h"
#include "node/linearizable/state_transfer/transfer_server.h"

namespace torc {

class IncomingTransfer;

class StateTransfers final : public StateTransfer {
  public:
    StateTransfers(WorkerCore& worker, PeerLayer& peers, GroupDriver& driver);

    void start() override;
    void on_wanted(GroupId group, const Term& term) override;
    bool on_message(PeerLink& link, std::string_view body) override;
    void on_peer_lost(NodeId peer) override { client_.on_peer_lost(peer); }
    void on_timer() override;

  private:
    /// The transfers that one pair of log lines describes: all that run without a pause.
    struct Report {
        int64_t began_ms = 0;
        uint64_t keys_before = 0, bytes_before = 0;
        bool is_announced = false;
    };

    IncomingTransfer& add(GroupId group);
    void begin_waiting();
    /// Returns false if the group has to wait further.
    bool try_begin(GroupId group);
    bool misses_an_owner(GroupId group) const;
    void on_end(GroupId group, const std::optional<Error>& error);
    void report();

    TransferContext context_;
    TransferClient client_;
    TransferServer server_;
    FormerCopies former_copies_;
    std::map<GroupId, std::shared_ptr<IncomingTransfer>> running_;
    std::map<GroupId, int64_t> waiting_;  // for each group, the monotonic time before which it doesn't begin
    std::optional<Report> report_;
    RepeatedWarning trouble_;
};

}  // namespace torc
