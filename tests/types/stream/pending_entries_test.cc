#include "types/stream/pending_entries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {
namespace pending_entries_test {

using Model = std::map<StreamId, uint64_t>;  // ids and how often they were given out

Model all_of(const PendingEntries& entries, StreamId from = {}) {
    Model all;
    StreamId before;
    entries.walk(from, [&](const PendingEntry& entry) {
        EXPECT_TRUE(all.empty() || before < entry.id);
        before = entry.id;
        all[entry.id] = entry.deliveries;
        return true;
    });
    return all;
}

/// Few milliseconds with many ids each, some of them beyond what a double can hold.
StreamId some_id(Rng& rng) {
    constexpr uint64_t kFar = ~uint64_t{0} - 5000;
    return {rng.below(20) + (rng.one_in(2) ? kFar : 0), rng.below(60)};
}

/// One command: it takes the entries out of their record, changes them and puts them back. Pages may be cold.
class Play {
  public:
    explicit Play(uint64_t seed) : rng_(seed) {}

    void step(size_t wanted) {
        const StreamId id = some_id(rng_);
        const bool adds = model_.size() < wanted ? !rng_.one_in(3) : rng_.one_in(3);
        for (;;) {
            try {
                PendingEntries entries(record_, {&pages_, &numbers_});
                adds ? put(entries, id) : erase(entries, id);
                if (entries.wants_pages()) entries.move_to_pages({&pages_, &numbers_});
                std::string record;
                entries.save(record);
                record_ = record;
                pages_.commit();
                break;
            } catch (const MapPages::Missing&) {
                numbers_ = before_;
                pages_.fetch();
            }
        }
        before_ = numbers_;
        adds ? void(model_[id] = 7) : void(model_.erase(id));
        pages_.cool_some(rng_);
    }

    void check() {
        pages_.warm();
        const PendingEntries entries(record_, {&pages_, &numbers_});
        EXPECT_EQ(entries.size(), model_.size());
        EXPECT_EQ(all_of(entries), model_);
        const StreamId id = some_id(rng_);
        EXPECT_EQ(all_of(entries, id), Model(model_.lower_bound(id), model_.end()));
        EXPECT_EQ(entries.last().has_value(), !model_.empty());
        if (!model_.empty()) {
            EXPECT_EQ(entries.last()->id, model_.rbegin()->first);
        }
        std::string whole;
        entries.save_whole(whole);
        EXPECT_EQ(all_of(PendingEntries(whole, {})), model_);
        if (entries.is_paged()) ++seen_in_pages_;
    }
    size_t seen_in_pages() const { return seen_in_pages_; }
    const std::string& record() const { return record_; }

  private:
    void put(PendingEntries& entries, StreamId id) const {
        EXPECT_EQ(entries.put({.id = id, .deliveries = 7}).has_value(), model_.contains(id));
        EXPECT_EQ(entries.find(id)->deliveries, 7u);
    }
    void erase(PendingEntries& entries, StreamId id) const {
        EXPECT_EQ(entries.erase(id).has_value(), model_.contains(id));
        EXPECT_FALSE(entries.find(id));
    }

    Rng rng_;
    Model model_;
    MapPages pages_;
    PageNumbers numbers_, before_;
    std::string record_ = std::string(5, '\0');
    size_t seen_in_pages_ = 0;
};

TEST(PendingEntries, AreTheSameInPagesAndInTheRecord) {
    for (uint64_t seed = 1; seed <= 2; ++seed) {
        Play play(seed);
        for (const size_t wanted : {1500, 0, 300, 0}) {
            for (int i = 0; i < 2500; ++i) {
                play.step(wanted);
                if (i % 97 == 0) play.check();
            }
            play.check();
        }
        EXPECT_GT(play.seen_in_pages(), 50u);
    }
}

/// Given out in order, acknowledged in order: the life of a queue.
TEST(PendingEntries, AQueueThatIsEmptyAgainTakesNoMoreThanANewOne) {
    MapPages pages;
    PageNumbers numbers;
    PendingEntries entries;
    entries.move_to_pages({&pages, &numbers});
    constexpr uint64_t kBehind = 2000;
    for (uint64_t i = 1; i <= 50'000; ++i) {
        entries.put({.id = {i, 0}});
        if (entries.wants_pages()) entries.move_to_pages({&pages, &numbers});
        if (i > kBehind) {
            EXPECT_TRUE(entries.erase({i - kBehind, 0}));
        }
    }
    EXPECT_LT(numbers.bound(), kBehind / PendingEntries::kMaxInLeaf * 2);
    for (uint64_t i = 50'000 - kBehind + 1; i <= 50'000; ++i) entries.erase({i, 0});
    std::string record;
    entries.save(record);
    EXPECT_EQ(record, std::string(5, '\0'));
}

TEST(PendingEntries, ManyThatAreLeftOverHereAndThereShareLeaves) {
    MapPages pages;
    PageNumbers numbers;
    PendingEntries entries;
    constexpr uint64_t kCount = 28'000, kStep = 28;
    for (uint64_t i = 1; i <= kCount; ++i) entries.put({.id = {i, 0}});
    entries.move_to_pages({&pages, &numbers});
    pages.commit();
    for (uint64_t i = 1; i <= kCount; ++i)
        if (i % kStep != 0) {
            EXPECT_TRUE(entries.erase({i, 0}));
        }
    std::string record;
    entries.save(record);
    const auto leaves = load_le<uint32_t>(record.data() + 9);
    EXPECT_EQ(entries.size(), kCount / kStep);
    EXPECT_LT(leaves, kCount / kStep / 4);
}

}  // namespace pending_entries_test
}  // namespace
}  // namespace torc
