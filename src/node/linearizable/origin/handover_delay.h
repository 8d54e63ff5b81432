// Keeps the HandoverGate from reporting a topology as seen while commands on linearizable keys are
// unanswered. After a switch of levels their receipts are out of reach, and after a planned stop their
// clients are.
//
// Thread rule: the worker's thread.
#pragma once

#include "bus/bus_op.h"
#include "node/linearizable/origin/stream_table.h"

namespace torc {

/// One operation stands for all streams of the worker, and never ends.
class HandoverDelay final : public BusOp {
  public:
    HandoverDelay(const ShardPlans& plans, const StreamTable& streams) : plans_(plans), streams_(streams) {}

    bool on_deadline() override { return false; }
    bool may_hold_cells() const override { return false; }
    bool delays_handover(int64_t since_ns) const override {
        if (plans_.topology().handover == HandoverStage::closing)
            return streams_.has_work_from_before(INT64_MAX);
        return plans_.ring().state().level_switch && streams_.has_work_from_before(since_ns);
    }

  private:
    const ShardPlans& plans_;
    const StreamTable& streams_;
};

}  // namespace torc
