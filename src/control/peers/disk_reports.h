// Tells the peers of a fault of this node's disk, and keeps what they tell of theirs. A report is repeated
// while the fault lasts, and so is its end for a while. A report that isn't repeated expires. It holds only
// for the run of the peer that has sent it.
//
// Thread rule: the control thread. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/wire/node_id.h"
#include "keyspace/cluster_state/disk_state.h"

namespace torc {

class DiskReports {
  public:
    /// Returns the message for all peers, if one is due.
    std::optional<std::string> on_tick(DiskState own, int64_t now_ms);
    /// `actor` names the sender's present run. Ignores a malformed message.
    void on_message(NodeId from, uint64_t actor, std::string_view payload, int64_t now_ms);

    DiskState state_of(NodeId peer, uint64_t actor) const;
    /// True if the state of this node or of a peer has changed since the last call.
    bool take_changed() { return std::exchange(has_changed_, false); }

  private:
    struct Report {
        DiskState state = DiskState::healthy;
        uint64_t actor = 0;
        int64_t expires_ms = 0;
    };

    std::map<NodeId, Report> faults_;
    DiskState own_ = DiskState::healthy;
    int64_t next_report_ms_ = 0;
    int64_t repeats_until_ms_ = INT64_MIN;
    bool has_changed_ = false;
};

}  // namespace torc
