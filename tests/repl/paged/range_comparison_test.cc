#include "repl/paged/range_comparison.h"

#include "tests/repl/paged_fixture.h"

namespace torc::paged_test {
namespace {

class RangeComparisons : public PagedFixture {
  protected:
    /// One question and its answer; `on_the_way` may change either. False when one is refused.
    static bool exchange(RangeComparison& comparison, PagedCopy& mine, PagedCopy& theirs, uint64_t step_bytes,
                         const std::function<void(std::string&)>& on_the_way) {
        PagedAtoms asking(mine.head, mine.pages), answering(theirs.head, theirs.pages);
        std::string question = comparison.ask(asking);
        on_the_way(question);
        auto answer = answer_ranges(answering, question, step_bytes);
        if (!answer) return false;
        on_the_way(answer->bytes);
        PagedAtoms taking(mine.head, mine.pages);
        return comparison.holds_for(mine.head) && comparison.take(taking, answer->bytes);
    }
    static std::string join(PagedCopy& mine, const RangeComparison& comparison) {
        return mine.become(join_difference(mine.head, mine.pages, comparison.difference(), {}).cell);
    }
    uint64_t any_step() { return uint64_t{64} << rng_.below(10); }
};

TEST_P(RangeComparisons, ComeToTheWholeMergeWhileTheAskerIsWritten) {
    std::string cell = grown("", 1, 50);
    for (int round = 0; round < 60 && !HasFailure(); ++round) {
        PagedCopy theirs(grown(cell, 3 + rng_.below(2), 1 + round % 17)), mine(grown(cell, 1, round % 3 * 4));
        RangeComparison comparison(mine.head, theirs.head, any_step());
        const auto write = [&](std::string&) {
            const Step next = step();
            if (round % 2 == 0 && rng_.one_in(8)) mine.write(next.stamp(1), next);
        };
        while (!comparison.is_done()) ASSERT_TRUE(exchange(comparison, mine, theirs, any_step(), write));
        const std::string expected = merged(mine.whole(), theirs.whole());
        cell = join(mine, comparison);
        expect_same(cell, expected);
    }
}

TEST_P(RangeComparisons, DoNotHoldOnceTheAskerHasGotAWriteOfThePeer) {
    const std::string common = grown("", 1, 20), between = grown(common, 2, 1);
    const RangeComparison comparison(PagedCopy(common).head, PagedCopy(grown(between, 2, 9)).head, 1000);
    EXPECT_TRUE(comparison.holds_for(PagedCopy(grown(common, 1, 1)).head));
    EXPECT_FALSE(comparison.holds_for(PagedCopy(between).head));
    EXPECT_FALSE(comparison.holds_for(PagedCopy(grown("", 3, 1)).head));
    EXPECT_FALSE(comparison.holds_for(""));
}

TEST_P(RangeComparisons, ASpoiledMessageIsRefusedOrLeavesASoundCell) {
    const std::string common = grown("", 1, 20);
    const PagedCopy before(grown(common, 1, 3));
    PagedCopy theirs(grown(common, 2, 8));
    const auto spoil = [&](std::string& bytes) {
        char& byte = bytes[rng_.below(bytes.size())];
        if (rng_.one_in(2)) byte = static_cast<char>(byte ^ (1 << rng_.below(8)));
        if (rng_.one_in(8)) bytes.resize(rng_.below(bytes.size()));
    };
    int refused = 0;
    for (int i = 0; i < 500; ++i) {
        PagedCopy mine = before;
        RangeComparison comparison(mine.head, theirs.head, 8192);
        if (exchange(comparison, mine, theirs, 8192, spoil))
            ASSERT_TRUE(view_of(join(mine, comparison)).is_sound()) << i;
        else
            ++refused;
    }
    EXPECT_GT(refused, 100);
}

INSTANTIATE_TEST_SUITE_P(Types, RangeComparisons, all_types());

}  // namespace
}  // namespace torc::paged_test
