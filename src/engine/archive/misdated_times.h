// Times at which a node's log can't be cut correctly, because its clock was set back.
//
// LSNs never go back, so the log dates changes too late until the clock has caught up. The node keeps these
// times in Chain::rings, where older tools copy and ignore them. One thread at a time.
#pragma once

#include <algorithm>
#include <optional>

#include "base/bytes/coding.h"
#include "engine/archive/chain.h"

namespace torc {

struct MisdatedTimes {
    int64_t from_ms = 0, until_ms = 0;  // without the end

    bool contains(int64_t time_ms) const { return from_ms <= time_ms && time_ms < until_ms; }

    ChainNote note() const {
        ChainNote result{from_ms, {}};
        for (const int64_t time_ms : {from_ms, until_ms}) append_le(result.bytes, time_ms);
        return result;
    }
    /// Empty for a ring's note, which is longer.
    static MisdatedTimes of(const ChainNote& note) {
        if (note.bytes.size() != 2 * sizeof(int64_t)) return {};
        return {load_le<int64_t>(note.bytes.data()), load_le<int64_t>(note.bytes.data() + sizeof(int64_t))};
    }
};

class MisdatingWatch {
  public:
    /// Call it several times a second, with the latest time in the log or the archive. It reports each step
    /// back once. If that undoes a step forward, the times begin before both.
    std::optional<MisdatedTimes> look(int64_t now_ms, int64_t history_ms) {
        const int64_t latest_ms = std::max(now_ms, history_ms);
        if (latest_ms_ != 0 && latest_ms > latest_ms_ + kMinStepMs) skipped_ = {latest_ms_ + 1, latest_ms};
        latest_ms_ = latest_ms;
        if (history_ms <= std::max(now_ms, reported_ms_) + kMinStepMs) return std::nullopt;
        reported_ms_ = history_ms;
        return MisdatedTimes{skipped_.contains(now_ms) ? skipped_.from_ms : now_ms, history_ms};
    }

  private:
    static constexpr int64_t kMinStepMs = 2000;

    int64_t latest_ms_ = 0, reported_ms_ = 0;
    MisdatedTimes skipped_;  // by the last step forward
};

}  // namespace torc
