// Which actors are at work, and which were a while ago (node/leaderless/cleanup/trimmer.h). An actor is one run of a node.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "repl/versions/dot.h"

namespace torc {

class ActorHistory {
  public:
    /// These are the present ones of all members, this node's among them. Monotonic milliseconds.
    void see(std::span<const ActorId> present, int64_t now_ms);
    /// Those that have been at work during the last `for_ms`, in rising order. Nothing when that isn't known:
    /// it's longer than this node has been looking on.
    std::optional<std::vector<ActorId>> at_work(int64_t now_ms, int64_t for_ms);

  private:
    std::mutex mutex_;
    std::vector<ActorId> present_;
    std::map<ActorId, int64_t> left_ms_;     // those that are present no more: since when
    std::optional<int64_t> known_since_ms_;  // whoever has left later is in left_ms_
};

/// Context entries that were last written under before a moment of cluster time, and whose actors aren't at
/// work or have begun a later entry.
struct EndedBefore {
    std::vector<ActorId> at_work;  // in rising order
    int64_t before_ms = 0;

    bool operator()(const Dot& entry, const Context& context) const {
        const auto next = std::ranges::upper_bound(context.entries, entry, entry_before);
        const bool is_succeeded = next != context.entries.end() && next->actor == entry.actor;
        return stamp_ms(entry.stamp) < before_ms &&
               (is_succeeded || !std::ranges::binary_search(at_work, entry.actor));
    }
};

}  // namespace torc
