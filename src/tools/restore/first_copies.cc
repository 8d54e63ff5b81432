#include "tools/restore/first_copies.h"

#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr int64_t kMaxCopyDelayMs = 10'000;

}  // namespace

void FirstCopies::begin_frame(int64_t ms) {
    frame_ms_ = ms;
    if (ms - recent_since_ms_ <= kMaxCopyDelayMs) return;
    older_ = std::exchange(recent_, {});
    recent_since_ms_ = ms;
}

bool FirstCopies::note(uint64_t id, uint64_t after, uint64_t version) {
    for (const Versions* const versions : {&recent_, &older_})
        if (const auto found = versions->find(id); found != versions->end() && found->second > after)
            return false;
    recent_[id] = version;
    return true;
}

bool FirstCopies::is_first(std::string_view name, Stamp stamp) {
    return stamp_ms(stamp) + kMaxCopyDelayMs >= frame_ms_ && note(hash64(name, 0), stamp - 1, stamp);
}

std::optional<FirstCopies::Entries> FirstCopies::reach(NodeId node, GroupId group, const Position& position) {
    const uint64_t after = std::exchange(reached_[{node, group}], position.number);
    Position& highest = highest_[group];
    if (position <= highest) return std::nullopt;
    highest = position;
    return Entries{group, after, position};
}

/// Followers apply several entries in one frame. Without the leader's log, such frames overlap.
bool FirstCopies::is_first(std::string_view name, const Entries& entries) {
    // A ring step may give a key another group, whose entries have other numbers.
    const uint64_t seed = entries.last.term.epoch * kGroups + entries.group + 1;
    return note(hash64(name, seed), entries.after, entries.last.number);
}

}  // namespace torc
