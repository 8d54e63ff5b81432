// Connects the Sentinel to the node that it runs in. Any thread.
#pragma once

#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "sentinel/sentinel_view.h"

namespace torc {

class NodeSentinel final : public SentinelHost {
  public:
    explicit NodeSentinel(NodeView& node);

    SentinelView view() const override;
    std::string password() const override;
    bool data_needs_password() const override;
    Result<void> fail_over() override;

    /// While the node reaches no quorum, closes the connections that use data, and returns their number. A
    /// Sentinel client asks for the primary only when it connects, so it would stay here and get errors.
    size_t disconnect_stranded_clients();

  private:
    NodeView& node_;
    const std::string run_id_;
};

/// All of the view but `master_name`. `now_ms`: wall clock.
SentinelView sentinel_view_of(const ClusterPicture& picture, bool has_quorum, bool by_hostname,
                              int64_t now_ms);

}  // namespace torc
