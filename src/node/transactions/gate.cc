#include "node/transactions/gate.h"

#include <algorithm>

namespace torc {

Gate::Place::Place(Gate& gate, std::function<void()> on_turn)
    : gate_(gate), at_(gate.queue_.insert(gate.queue_.end(), std::move(on_turn))) {}

Gate::Place::~Place() {
    const bool was_first = is_first();
    gate_.queue_.erase(at_);
    if (was_first && !gate_.queue_.empty()) gate_.queue_.front()();
}

void Gate::note_conflict(size_t shards) {
    if (shards > kMaxSmallShards)
        cautious_transactions_ = std::max(cautious_transactions_, shards / kMaxSmallShards);
}

bool Gate::is_needed(size_t shards, std::optional<int64_t> conflicts_for_ms) {
    if (shards <= kMaxSmallShards) return conflicts_for_ms.value_or(0) >= kStarvedMs;
    if (conflicts_for_ms) return true;
    if (cautious_transactions_ == 0) return false;
    --cautious_transactions_;
    return true;
}

}  // namespace torc
