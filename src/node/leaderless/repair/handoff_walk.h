// One pass over a shard's keys, in steps, for a handoff. It keeps only its position, and needs one slot's
// listing at a time. So a shard may be larger than the listings' bound, and no slot is read again for each
// batch. The pass shows every key that was there when it began, except in slots that the disk fails to read.
// A key may have changed since it was listed.
//
// Thread rule: its worker's thread, with no shard lock held.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "node/leaderless/transfer/slot_listings.h"

namespace torc {

class HandoffWalk {
  public:
    HandoffWalk(SlotListings& listings, ShardId shard);

    /// Visits keys until the pass is over, a listing isn't ready, or `visit` returns false. That key then
    /// comes first in the next call.
    void go_on(const std::function<bool(const KeyDigest&)>& visit);
    /// Goes back to a key that the last call of go_on() has visited.
    void resume_at(std::string_view key);
    /// Frees the listings of the slots behind the position, if those slots have changed.
    void release_passed();
    bool is_over() const { return slot_ == end_; }

    /// The damaged keys of the slots that have been passed. It may name a key twice.
    const std::vector<std::string>& damaged_keys() const { return damaged_keys_; }
    bool has_met_lost_block() const { return has_met_lost_block_; }
    /// True if the pass has left out keys because a read failed.
    bool has_skipped() const { return has_skipped_; }

  private:
    SlotListings& listings_;
    unsigned released_, slot_;
    const unsigned end_;
    uint64_t next_hash_ = 0;  // with `next_key_`, the position in `slot_`
    std::string next_key_;
    std::vector<std::string> damaged_keys_;
    bool has_met_lost_block_ = false, has_skipped_ = false;
};

}  // namespace torc
