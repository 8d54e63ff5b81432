// While a node follows another server, memory that runs short costs no keys, whatever `maxmemory-policy`
// says: which ones there are is the other's to decide. Values go to the log instead.
#pragma once

#include "engine/index/eviction_choice.h"

namespace torc {

class KeepsKeys final : public EvictionChoice {
  public:
    bool may_take_of(ShardId) override { return false; }
    Verdict judge(SlotId, const Record& record) override {
        return {Fate::unloads, false, record.expire_at_ms()};
    }
    void take(SlotId, const Record&) override {}
    uint64_t promised_bytes() const override { return 0; }
};

}  // namespace torc
