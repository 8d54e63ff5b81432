// Which of some sampled records should go first.
//
// Exact LRU order would cost two pointers per record. Instead a few records are sampled at random and the
// best candidates are remembered across rounds in a small pool (the idea of Redis 3.0's approximated LRU).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/types.h"
#include "engine/format/space.h"

namespace torc {

/// A few eviction candidates, the best last.
class VictimPool {
  public:
    struct Candidate {
        uint64_t score = 0;  // higher: rather this one
        uint64_t hash = 0;
        SlotId slot = 0;
        SpaceId db = 0;
        uint32_t access = 0;   // the record's clock when it was sampled
        bool is_rare = false;  // a key to delete, and one of too few for a shard to be a fair sample
    };

    /// Keeps the candidate if there's room or it beats the worst, in place of an earlier offer of its key.
    void offer(const Candidate& candidate);
    /// Takes the best one out; false when empty.
    bool take(Candidate& candidate);
    void clear() { size_ = 0; }
    size_t size() const { return size_; }

  private:
    static constexpr size_t kCapacity = 16;
    std::array<Candidate, kCapacity> candidates_;  // by ascending score
    size_t size_ = 0;
};

}  // namespace torc
