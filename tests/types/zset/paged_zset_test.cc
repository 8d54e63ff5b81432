#include "types/zset/paged_zset.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {
namespace paged_zset_test {

constexpr ZsetLimits kTiny{.leaf_bytes = 60, .hashed_bytes = 50, .node_children = 4, .cached_elements = 0};
constexpr ZsetLimits kRoomy{.leaf_bytes = 150, .hashed_bytes = 50, .node_children = 9};

class Subject {
  public:
    template <class Run>
    void run(Run&& run) {
        for (;;) {
            try {
                if (record.empty()) {
                    PagedZset zset(pages, limits);
                    run(zset);
                    record = std::string(zset.record(0));
                } else {
                    PagedZset zset(pages, record, limits);
                    run(zset);
                    record = std::string(zset.record(0));
                }
                pages.commit();
                return;
            } catch (const MapPages::Missing&) {
                pages.fetch();
            }
        }
    }
    ZsetLimits limits = kTiny;
    MapPages pages;
    std::string record;
};

using Model = std::map<std::string, double>;

std::vector<std::pair<double, std::string>> in_order(const Model& model) {
    std::vector<std::pair<double, std::string>> sorted;
    for (const auto& [member, score] : model) sorted.emplace_back(score, member);
    std::sort(sorted.begin(), sorted.end());
    return sorted;
}

std::vector<std::pair<double, std::string>> contents(const PagedZset& zset) {
    std::vector<std::pair<double, std::string>> all;
    while (all.size() < zset.size()) {
        const PagedZset::Run run = zset.run_at(all.size(), 100);
        const ZsetValue page(run.elements);
        EXPECT_EQ(run.first, all.size());
        EXPECT_GT(page.size(), 0U);
        if (page.size() == 0) break;
        for (size_t i = 0; i < page.size(); ++i) all.emplace_back(page.score_at(i), page.member_at(i));
    }
    return all;
}

/// Scores of which many are equal, few, or none.
double random_score(Rng& random, uint64_t seed) {
    if (seed % 4 == 0) return 0;
    if (seed % 4 == 1) return static_cast<double>(random.below(4)) - 2;
    if (seed % 4 == 2) return static_cast<double>(random.below(100'000));
    return static_cast<double>(random.below(1000)) / 7;
}

void expect_ranks(const PagedZset& zset, const Model& model, double score, const std::string& member) {
    const auto sorted = in_order(model);
    const auto count = [&](auto&& is_before) {
        return static_cast<size_t>(std::count_if(sorted.begin(), sorted.end(), is_before));
    };
    ASSERT_EQ(zset.below(score), count([&](const auto& each) { return each.first < score; }));
    ASSERT_EQ(zset.up_to(score), count([&](const auto& each) { return each.first <= score; }));
    if (!sorted.empty() && sorted.front().first == sorted.back().first) {
        ASSERT_EQ(zset.below(member), count([&](const auto& each) { return each.second < member; }));
        ASSERT_EQ(zset.up_to(member), count([&](const auto& each) { return each.second <= member; }));
    }
    const auto there = model.find(member);
    const auto rank = zset.rank(member);
    ASSERT_EQ(rank.has_value(), there != model.end());
    if (rank) {
        ASSERT_EQ(sorted[*rank].second, member);
        ASSERT_EQ(zset.score(member), there->second);
    }
}

TEST(PagedZset, DoesWhatAModelDoes) {
    for (uint64_t seed = 1; seed <= 8; ++seed) {
        Rng random(seed);
        Subject subject;
        Model model;
        for (unsigned step = 0; step < 1600; ++step) {
            const bool grows = (step / 400) % 2 == 0;
            const std::string member =
                "m" + std::to_string(random.below(300)) + (random.one_in(40) ? std::string(90, 'x') : "");
            const double score = random_score(random, seed);
            if (random.one_in(30)) subject.pages.cool_some(random);
            // Releases differ in their limits, and a cluster's nodes copy each other's pages.
            if (seed > 4 && step % 250 == 0) subject.limits = step % 500 == 0 ? kRoomy : kTiny;
            const uint64_t what = random.below(20);
            const bool pops = what == 1 && !model.empty();
            const size_t first = pops ? (model.size() - 1) * random.below(2) : random.below(model.size() + 1);
            const size_t end = std::min(model.size(), first + (pops ? 1 : random.below(30)));
            subject.run([&](PagedZset& zset) {
                if (pops)
                    zset.pop(first != 0, [&](const ZsetElement& element) {
                        EXPECT_EQ(element.member, in_order(model)[first].second);
                    });
                else if (what == 0 && !grows)
                    zset.erase_ranks(first, end);
                else if (what < (grows ? 16U : 5U))
                    zset.put(member, score);
                else
                    zset.erase(member);
            });
            if (pops || (what == 0 && !grows)) {
                const auto sorted = in_order(model);
                for (size_t i = first; i < end; ++i) model.erase(sorted[i].second);
            } else if (what < (grows ? 16U : 5U)) {
                model[member] = score;
            } else {
                model.erase(member);
            }
            subject.run([&](PagedZset& zset) {
                ASSERT_EQ(zset.size(), model.size());
                expect_ranks(zset, model, score, member);
                if (step % 50 == 0) {
                    ASSERT_EQ(contents(zset), in_order(model));
                }
            });
            if (HasFatalFailure()) FAIL() << "seed " << seed << ", step " << step;
        }
    }
}

TEST(PagedZset, LosesALongRangeAndNothingBesideIt) {
    for (uint64_t seed = 1; seed <= 8; ++seed) {
        Rng random(seed);
        Subject subject;
        Model model;
        for (int i = 0; i < 1000; ++i) model["m" + std::to_string(i)] = random_score(random, seed);
        subject.run([&](PagedZset& zset) {
            for (const auto& [member, score] : model) zset.put(member, score);
        });
        auto sorted = in_order(model);
        const size_t first = seed > 4 ? 0 : random.below(200),
                     end = seed == 8 ? 1000 : 1000 - random.below(200);
        subject.pages.cool_some(random);
        subject.run([&](PagedZset& zset) { zset.erase_ranks(first, end); });
        subject.run([&](PagedZset& zset) {
            for (size_t rank = 0; rank < sorted.size(); ++rank)
                ASSERT_EQ(zset.score(sorted[rank].second).has_value(), rank < first || rank >= end) << rank;
        });
        sorted.erase(sorted.begin() + static_cast<ptrdiff_t>(first),
                     sorted.begin() + static_cast<ptrdiff_t>(end));
        subject.run([&](PagedZset& zset) { EXPECT_EQ(contents(zset), sorted); });
    }
}

TEST(PagedZset, IsFilledAndScanned) {
    std::vector<std::string> names;
    for (int i = 0; i < 1000; ++i) names.push_back(std::to_string(i));
    std::vector<ZsetElement> elements;
    for (const std::string& name : names) {
        const size_t score = elements.size() / 3;
        elements.push_back({name, static_cast<double>(score)});
    }
    std::sort(elements.begin(), elements.end());
    Subject subject;
    subject.run([&](PagedZset& zset) { zset.fill(elements); });
    Model seen;
    uint64_t cursor = 0;
    do {
        subject.run([&](PagedZset& zset) {
            const ScanStep step(cursor, 10, zset.size());
            std::vector<ZsetElement> found;
            zset.find(step, found);
            for (const ZsetElement& element : found) seen[std::string(element.member)] = element.score;
            cursor = step.next;
        });
    } while (cursor != 0);
    EXPECT_EQ(seen.size(), names.size());
    subject.run([&](PagedZset& zset) {
        EXPECT_EQ(contents(zset), in_order(seen));
        zset.erase_ranks(0, zset.size());
        EXPECT_EQ(zset.size(), 0U);
    });
}

TEST(PagedZset, LeavesStayFullWhereItGrowsAtAnEnd) {
    for (const int direction : {1, -1}) {
        Subject subject;
        for (int i = 100; i < 300; ++i)
            subject.run([&](PagedZset& zset) { zset.put(std::to_string(i), i * direction); });
        subject.run([&](PagedZset& zset) {
            for (size_t rank = 10; rank < 190; ++rank)
                EXPECT_EQ(ZsetColumns(zset.run_at(rank).elements).size(), 6U);
        });
    }
}

TEST(PagedZset, ALongMemberHasALeafOfItsOwn) {
    const std::string long_member(500, 'x');
    Subject subject;
    Model model;
    Rng random(1);
    for (int step = 0; step < 200; ++step) {
        const std::string member = step % 20 == 10 ? long_member : std::to_string(random.below(40));
        const double score = model[member] = static_cast<double>(random.below(30));
        subject.run([&](PagedZset& zset) {
            zset.put(member, score);
            ASSERT_EQ(contents(zset), in_order(model));
            if (const auto rank = zset.rank(long_member)) {
                ASSERT_EQ(ZsetColumns(zset.run_at(*rank).elements).size(), 1U);
            }
        });
    }
}

}  // namespace paged_zset_test
}  // namespace
}  // namespace torc
