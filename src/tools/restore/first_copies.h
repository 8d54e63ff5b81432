// Every replica logs a cluster's deletion. This class tells the first copy from the others, so that a
// deletion counts once, at its own time, whichever replicas were behind or are missing.
//
// A leaderless deletion is known by its key and stamp, and a linearizable one by its key and its position in
// the group. The logs must be passed in merged, by LSN.
//
// One thread. It remembers the deletions of the last 10 to 20 s, at about 40 bytes each.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "consensus/position.h"
#include "repl/versions/dot.h"

namespace torc {

class FirstCopies {
  public:
    /// The entries that one frame applies: those after `after`, up to `last`.
    struct Entries {
        GroupId group = 0;
        uint64_t after = 0;
        Position last;
    };

    /// Call it for each frame, before the calls below.
    void begin_frame(int64_t ms);

    /// For a tombstone. One that is logged over 10 s after its stamp came by repair or handoff.
    bool is_first(std::string_view name, Stamp stamp);

    /// Notes the position that the frame stores. Returns nothing if another log has reached it already.
    std::optional<Entries> reach(NodeId node, GroupId group, const Position& position);
    /// For a key that the frame erases.
    bool is_first(std::string_view name, const Entries& entries);

  private:
    using Versions = std::unordered_map<uint64_t, uint64_t>;

    /// Notes a deletion at `version`, unless one is noted that is later than `after`. Returns true if it did.
    bool note(uint64_t id, uint64_t after, uint64_t version);

    int64_t frame_ms_ = 0, recent_since_ms_ = 0;
    Versions recent_, older_;  // the stamp or entry number of each key's last deletion, by hash
    std::map<GroupId, Position> highest_;
    std::map<std::pair<NodeId, GroupId>, uint64_t> reached_;  // entry numbers
};

}  // namespace torc
