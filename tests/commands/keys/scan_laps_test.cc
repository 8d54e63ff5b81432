#include "commands/keys/scan_laps.h"

#include <gtest/gtest.h>

#include <map>

#include "base/random/rng.h"
#include "cluster/wire/scan_cursor.h"

namespace torc {
namespace {

/// Twenty keys whose rule is added, changed and removed at random, and one without a rule.
struct WanderingKeys {
    explicit WanderingKeys(uint64_t seed) : rng(seed) {
        for (int i = 0; i < 20; ++i) slots["q" + std::to_string(i)] = key_slot("q" + std::to_string(i));
    }

    void step() {
        if (!state.is_changing()) {
            if (!rng.one_in(12)) return;
            const ColocationRule rule{{"q", true}, static_cast<SlotId>(rng.below(kSlots))};
            state = *state.edited(rng.one_in(2) ? ColocationEdit{{rule}}
                                                : ColocationEdit{.removed = {rule.keys}});
            return;
        }
        bool is_done = true;
        for (auto& [key, slot] : slots) {
            if (rng.one_in(4)) slot = state.rules.slot_of(key);
            is_done &= slot == state.rules.slot_of(key);
        }
        if (is_done || rng.one_in(30)) state = is_done ? state.advanced() : state.reversed();
    }

    /// Counts how often each key is listed. Each call covers a quarter of the slots.
    std::map<std::string, int> scan(bool keys_move) {
        std::map<std::string, int> listed;
        uint64_t cursor = 0;
        do {
            const ScanLaps laps(state, cursor);
            const unsigned first = ScanCursor::decode(cursor).slot, end = first + kSlots / 4;
            for (const auto& [key, slot] : slots)
                if (slot >= first && slot < end && laps.lists(key)) ++listed[key];
            cursor = laps.cursor_at(end % kSlots);
            EXPECT_LT(cursor, ScanCursor::kLimit);
            if (keys_move) step();
        } while (cursor != 0);
        return listed;
    }

    Rng rng;
    Colocation state;
    std::map<std::string, SlotId> slots = {{"other", key_slot("other")}};
};

TEST(ScanLaps, AScanMissesNoMovingKey) {
    for (uint64_t seed = 0; seed < 30; ++seed) {
        WanderingKeys keys(seed);
        for (int scans = 0; scans < 20; ++scans) {
            const std::map<std::string, int> listed = keys.scan(true);
            ASSERT_EQ(listed.size(), keys.slots.size()) << seed;
            ASSERT_TRUE(keys.state.released_in != 0 || listed.at("other") == 1) << seed;
        }
    }
}

TEST(ScanLaps, ACursorNoticesEachMoveWhileItRestsFor127Generations) {
    Colocation state;
    const uint64_t resting = ScanLaps(state, 0).cursor_at(kSlots / 2);
    EXPECT_EQ(ScanLaps(state, resting).cursor_at(0), 0);
    for (state.generation = 1; state.generation <= 127; ++state.generation)
        ASSERT_NE(ScanLaps(state, resting).cursor_at(0), 0) << state.generation;
}

TEST(ScanLaps, AScanEndsWhileAMoveIsStalledAndRepeatsNothingAfterIt) {
    WanderingKeys keys(1);
    for (int i = 0; i < 300; ++i) {
        keys.step();
        for (const auto& [key, times] : keys.scan(false)) ASSERT_LE(times, keys.state.moves_keys() ? 2 : 1);
    }
    EXPECT_GT(keys.state.generation, 8);
}

}  // namespace
}  // namespace torc
