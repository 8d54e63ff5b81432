// Keeps SCAN's promise while co-location moves keys. A key that moves from a slot ahead of the cursor to one
// behind it is missed, so a scan that has met a move goes round again. A move takes each key only once, and
// the next lap therefore finds what this one has missed. It lists only co-located keys, unless some have left
// their rule's slot.
//
// The state travels in the ten highest bits of the cursor: seven of Colocation::generation at the last call,
// two for the kind of the next lap, and one for that of this lap. They are all 0 on a ring that has never had
// rules.
//
// Thread rule: a value, for one call.
#pragma once

#include "cluster/wire/colocation.h"

namespace torc {

class ScanLaps {
  public:
    /// `colocation` must outlive this. `cursor` is the client's, and below ScanCursor::kLimit.
    ScanLaps(const Colocation& colocation, uint64_t cursor);

    bool lists(std::string_view key) const {
        return !lists_only_colocated_ || colocation_.rules.find(key) != nullptr || colocation_.is_moving(key);
    }
    /// The client's next cursor. `place` is the result of the walk, and 0 at the end of a lap.
    uint64_t cursor_at(uint64_t place) const;

  private:
    enum class NextLap : uint8_t {
        none,
        none_again,  // as `none`, but it keeps the first cursor of a later lap from being 0
        colocated,
        all,
    };

    const Colocation& colocation_;
    NextLap next_ = NextLap::none;
    bool lists_only_colocated_ = false;
};

}  // namespace torc
