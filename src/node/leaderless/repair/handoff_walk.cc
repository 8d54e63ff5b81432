#include "node/leaderless/repair/handoff_walk.h"

#include "base/check.h"
#include "cluster/wire/slots.h"

namespace torc {

HandoffWalk::HandoffWalk(SlotListings& listings, ShardId shard)
    : listings_(listings), released_(shard * kSlotsPerShard), slot_(released_), end_(slot_ + kSlotsPerShard) {
    for (unsigned slot = slot_; slot < end_; ++slot) listings_.outdate(static_cast<SlotId>(slot));
}

void HandoffWalk::go_on(const std::function<bool(const KeyDigest&)>& visit) {
    for (; slot_ < end_; ++slot_, next_hash_ = 0, next_key_.clear()) {
        if (listings_.has_failed(static_cast<SlotId>(slot_))) {
            has_skipped_ = true;
            continue;
        }
        const SlotListing* const listing = listings_.find(static_cast<SlotId>(slot_));
        if (listing == nullptr) break;
        for (const SlotListing::Entry& entry : listing->keys(next_hash_, next_key_))
            if (!visit(entry.key)) return resume_at(entry.key.key);
        const SlotListing::Damage& damage = listing->damage();
        damaged_keys_.insert(damaged_keys_.end(), damage.keys.begin(), damage.keys.end());
        has_met_lost_block_ |= damage.has_lost_block;
    }
    // A pass goes on only at a tick, so the disk is asked for the remaining slots at once.
    for (unsigned slot = slot_ + 1; slot < end_; ++slot)
        listings_.prepare(static_cast<SlotId>(slot), SlotListings::Sizes::small);
}

void HandoffWalk::resume_at(std::string_view key) {
    const unsigned slot = key_slot(key);
    TORC_CHECK(released_ <= slot && slot <= slot_ && slot < end_);
    slot_ = slot;
    next_hash_ = merkle_key_hash(key);
    next_key_ = key;
}

void HandoffWalk::release_passed() {
    for (; released_ < slot_; ++released_) listings_.outdate(static_cast<SlotId>(released_));
}

}  // namespace torc
