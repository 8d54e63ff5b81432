// Joining into pages comes to what merging whole cells does.
#include "repl/paged/paged_join.h"

#include "repl/paged/paged_atoms.h"
#include "tests/repl/paged_fixture.h"

namespace torc::paged_test {
namespace {

class PagedJoins : public PagedFixture {
  protected:
    static std::string expect_as_whole(const std::string& mine, const std::string& theirs) {
        PagedCopy copy(mine);
        std::string joined = copy.become(join_into_pages(copy.head, copy.pages, theirs, {}).cell);
        expect_same(joined, merged(mine, theirs));
        return joined;
    }
};

TEST_P(PagedJoins, RacingWrites) {
    std::string cell = grown("", 1, 50);
    for (int round = 0; round < 60 && !HasFailure(); ++round) {
        const std::string mine = grown(cell, 1 + rng_.below(2), 1 + round % 13);
        const std::string theirs = grown(cell, 3 + rng_.below(2), 1 + round % 17);
        expect_as_whole(theirs, mine);
        cell = expect_as_whole(mine, theirs);
    }
}

TEST_P(PagedJoins, ARacingDeletionStringOrOtherType) {
    for (const int writes : {1, 2, 3, 5, 40, 200}) {
        const std::string common = grown("", 1, 40), mine = grown(common, 1, writes);
        std::string theirs;
        write_delete(theirs, common, {2, ++clock_});
        expect_as_whole(mine, theirs);
        expect_as_whole(mine, grown("", 3, 5));
        const ValueType other = GetParam() == ValueType::set ? ValueType::list : ValueType::set;
        expect_as_whole(mine, written_whole("", 2, {other, rng_, ++clock_}));
        write_value(theirs, common, {2, ++clock_}, "a string", kNoExpiry);
        expect_as_whole(mine, theirs);
    }
}

TEST_P(PagedJoins, ACheckMissesNoPageThatHasElements) {
    PagedCopy copy(grown("", 1, 400));
    const auto check = [&](MapPages& pages) {
        for (PageCheck checked; !checked.is_done();) checked.step(copy.head, pages, 300);
    };
    EXPECT_NO_THROW(check(copy.pages));
    for (const PageNumber page : copy.pages.numbers()) {
        if (page == kPageOfKey) continue;
        MapPages spoiled = copy.pages;
        spoiled.erase(page);
        EXPECT_ANY_THROW(check(spoiled)) << page;
    }
}

TEST_P(PagedJoins, ACheckGoesOnAfterAFailedReadOfAnyPage) {
    PagedCopy copy(grown("", 1, 400));
    for (const PageNumber page : copy.pages.numbers()) {
        if (page == kPageOfKey) continue;
        PageCheck check;
        const auto finish = [&](MapPages& pages) {
            while (!check.is_done()) check.step(copy.head, pages, 3000);
        };
        MapPages failing = copy.pages;
        failing.erase(page);
        EXPECT_ANY_THROW(finish(failing)) << page;
        EXPECT_NO_THROW(finish(copy.pages)) << page;
    }
}

INSTANTIATE_TEST_SUITE_P(Types, PagedJoins, all_types());

}  // namespace
}  // namespace torc::paged_test
