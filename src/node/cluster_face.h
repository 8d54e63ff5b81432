// The cluster as commands see it (commands/cluster_view.h), put together from the control plane's snapshot,
// the counters and the workers.
#pragma once

#include "commands/cluster_view.h"
#include "control/repair_board.h"

namespace torc {

struct NodeCore;

class ClusterFace final : public ClusterView {
  public:
    /// Only used once `node` has a cluster.
    explicit ClusterFace(NodeCore& node) : node_(node) {}

    NodeId self() const override;
    ClusterPicture picture() const override;
    RingState ring() const override;
    ClusterFigures figures() const override;
    ConsensusFigures consensus() const override;
    std::vector<ClusterLink> links() const override;
    std::vector<uint64_t> keys_by_slot() const override;
    void note_cluster_client() override;
    void end_provisional(std::string cause) override;

    void publish(ChannelKind kind, std::string_view channel, std::string_view message) override;

    Result<uint64_t> create(bool force, bool is_trial) override;
    void await_founding(uint64_t number) const override;
    std::optional<Result<void>> founding_outcome(uint64_t number) const override;
    Result<void> sync_clock() override;
    Result<void> meet(const std::string& host, uint16_t port, uint16_t bus_port) override;
    Result<void> forget(NodeId node) override;
    Result<void> drain(bool force) override;
    Result<void> force_remove(NodeId node) override;
    Result<void> set_coordinators(Coordinators coordinators) override;
    Result<void> move_primary() override;
    Result<void> reset(bool hard) override;

    Result<uint64_t> start_level_change(const LevelChange& change) override;
    std::optional<Result<void>> level_change_outcome(uint64_t number) const override;

    Result<uint64_t> start_repair(SlotRange slots) override;
    std::optional<RepairReport> repair_report(uint64_t number) const override {
        return repairs_.report(number);
    }

  private:
    void count_cells(ClusterFigures& figures) const;
    void ask_workers(ClusterFigures& figures) const;

    NodeCore& node_;
    RepairBoard repairs_;
};

}  // namespace torc
