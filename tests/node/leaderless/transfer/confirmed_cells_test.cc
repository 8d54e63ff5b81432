#include "node/leaderless/transfer/confirmed_cells.h"

#include <gmock/gmock.h>

#include "tests/node/cell_recount.h"
#include "tests/node/leaderless/transfer/stored_cells_fixture.h"

namespace torc {
namespace {

class DroppingConfirmedCells : public StoredCellsFixture {
  protected:
    ConfirmedCells begin_comparison() { return {store(), core(), shard_of(slot_), ring.epoch}; }
    size_t drop_all(ConfirmedCells& cells) {
        size_t dropped = 0;
        while (!cells.is_over()) dropped += cells.drop_more(clock.wall_ms());
        return dropped;
    }
    std::vector<std::string> left() {
        expect_recount(store(), core());
        std::vector<std::string> names;
        for (const auto& [name, entry] : recount(store()).entries) names.push_back(name);
        return names;
    }
};

TEST_F(DroppingConfirmedCells, LeavesOnlyExcludedAndPinnedKeysAndOtherShards) {
    write(numbered("{t}", 3000));
    fill();
    write({"{u}"});
    ConfirmedCells cells = begin_comparison();
    for (const char* name : {"{t}table", "{t}log", "{t}memory"}) cells.exclude({name, written_[name]});
    CopyPins pins(core().pinned_copies);
    pins.add("{t}long");
    const size_t dropped = drop_all(cells);
    auto names = left();
    EXPECT_EQ(dropped + names.size(), written_.size());
    std::erase_if(names, [&](const std::string& name) {
        return name != "{t}long" && core().pinned_copies.is_pinned(name);
    });
    EXPECT_THAT(names, testing::UnorderedElementsAre("{t}table", "{t}log", "{t}memory", "{t}long", "{u}"));
}

TEST_F(DroppingConfirmedCells, StopsInASlotThatGetsAHint) {
    write(numbered("{t}", 20'000));
    ConfirmedCells cells = begin_comparison();
    const size_t dropped = cells.drop_more(clock.wall_ms());
    ASSERT_GT(dropped, 0U);
    ASSERT_FALSE(cells.is_over());
    write({"{t}hint"});
    EXPECT_EQ(drop_all(cells), 0U);
    EXPECT_EQ(left().size(), written_.size() - dropped);
}

TEST_F(DroppingConfirmedCells, DoesNothingUnderAnotherRing) {
    fill();
    ConfirmedCells cells = begin_comparison();
    ++ring.epoch;
    publish();
    EXPECT_EQ(drop_all(cells), 0U);
}

TEST_F(DroppingConfirmedCells, KeepsTheCountsRightWhicheverReadFails) {
    for (uint64_t n = 1;; ++n) {
        fill();
        ConfirmedCells cells = begin_comparison();
        cells.exclude({"{t}table", written_["{t}table"]});
        bool has_failed = false;
        {
            const FailingRead failing(*disk, n);
            drop_all(cells);
            has_failed = failing.has_failed();
        }
        EXPECT_THAT(left(), testing::Contains("{t}table")) << n;
        ConfirmedCells rest = begin_comparison();
        drop_all(rest);
        ASSERT_THAT(left(), testing::IsEmpty()) << n;
        if (!has_failed) break;
    }
}

}  // namespace
}  // namespace torc
