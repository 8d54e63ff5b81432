#include "repl/collection/list_places.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "repl/collection/atom_choice.h"

namespace torc {
namespace {

class ListPlaces : public testing::Test {
  protected:
    /// Inserts before the index that `choose` returns. Returns how many elements found room.
    size_t insert(size_t count, const std::function<size_t()>& choose) {
        for (size_t done = 0; done < count; ++done) {
            const size_t index = choose();
            Atom atom{{}, {1, 1, 2 + done}};
            if (!place_run({&atom, 1}, &list_[index - 1], &list_[index], {}, &names_, rng_)) return done;
            EXPECT_TRUE(stands_before(list_[index - 1], atom) && stands_before(atom, list_[index])) << done;
            longest_name_ = std::max(longest_name_, atom.element.name.size());
            list_.insert(list_.begin() + static_cast<ptrdiff_t>(index), atom);
        }
        return count;
    }

    std::vector<Atom> list_ = {{{}, {1, 1, 1}, 0}, {{}, {1, 1, 1}, 1}};
    Texts names_;
    Rng rng_{11};
    size_t longest_name_ = 0;
};

TEST_F(ListPlaces, InsertionsAtOnePointGetShortNames) {
    EXPECT_EQ(insert(5000, [this] { return list_.size() - 1; }), 5000U);
    EXPECT_EQ(insert(5000, [] { return 1; }), 5000U);
    EXPECT_EQ(longest_name_, 8U);
    EXPECT_EQ(insert(5000, [] { return 77; }), 5000U);
    EXPECT_EQ(longest_name_, 16U);
}

TEST_F(ListPlaces, SoDoInsertionsAtRandom) {
    EXPECT_EQ(insert(10'000, [this] { return 1 + rng_.below(list_.size() - 1); }), 10'000U);
    EXPECT_LE(longest_name_, 32U);
}

TEST_F(ListPlaces, InsertionsThatEachGoBetweenTheTwoBeforeReachTheLimit) {
    const size_t done = insert(5000, [this] { return list_.size() / 2; });
    EXPECT_GT(done, 300U);
    EXPECT_LT(done, 5000U);
    EXPECT_EQ(longest_name_, kMaxPlaceNameBytes);
}

TEST_F(ListPlaces, NothingFitsBetweenEqualPlaces) {
    list_[1].place = 0;
    EXPECT_EQ(insert(1, [] { return 1; }), 0U);
}

}  // namespace
}  // namespace torc
