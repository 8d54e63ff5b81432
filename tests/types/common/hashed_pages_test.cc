#include "types/common/hashed_pages.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/hash/field_page.h"

namespace torc {
namespace {
namespace hashed_pages_test {

using Pages = HashedPages<FieldPage>;
constexpr size_t kPageBytes = 40;

class Subject {
  public:
    template <class Run>
    void run(Run&& run) {
        for (;;) {
            try {
                Pages hash = record.empty() ? Pages(pages, kPageBytes) : Pages(pages, record, kPageBytes);
                run(hash);
                record = std::string(hash.record(0));
                pages.commit();
                return;
            } catch (const MapPages::Missing&) {
                pages.fetch();
            }
        }
    }
    MapPages pages;
    std::string record;
};

std::map<std::string, std::string> contents(const Pages& hash, uint64_t from = 0,
                                            uint64_t end = kScanPlaces) {
    std::map<std::string, std::string> all;
    uint64_t place = 0;
    hash.walk_pages(from, end, [&](FieldPage& bucket) {
        uint64_t highest = place;
        bucket.walk([&](const HashField& field) {
            EXPECT_GE(scan_place(field.name), place);  // pages come in the order of places
            highest = std::max(highest, scan_place(field.name));
            EXPECT_TRUE(all.emplace(field.name, field.value).second);
        });
        place = highest;
        return true;
    });
    return all;
}

TEST(HashedPages, SplitNothingWithoutAChange) {
    MapPages pages;
    Pages large_pages(pages, 100 * kPageBytes);
    for (int i = 0; i < 500; ++i) {
        const std::string name = std::to_string(i);
        large_pages.change(name, [&](FieldPage& page) { return page.put(name, "value"); });
    }
    pages.commit();
    const std::string record(large_pages.record(0));

    Pages hash(pages, record, kPageBytes);  // now it is due for many splits
    EXPECT_FALSE(hash.change("absent", [](FieldPage& page) { return page.erase("absent"); }));
    EXPECT_EQ(pages.changed_bytes(), 0U);
    EXPECT_EQ(hash.record(0), record);
    EXPECT_TRUE(hash.change("1", [](FieldPage& page) { return page.erase("1"); }));
    EXPECT_GT(hash.state().pages, large_pages.state().pages);
}

TEST(HashedPages, ReportElementsThatTheirPagesLack) {
    MapPages pages;
    Pages hash(pages, kPageBytes);
    for (int i = 0; i < 100; ++i) {
        const std::string name = std::to_string(i);
        hash.change(name, [&](FieldPage& page) { return page.put(name, "value"); });
    }
    const auto go_on = [](FieldPage&) { return true; };
    const auto ignore = [](FieldPage&, uint64_t) {};
    hash.walk_all_pages(go_on);
    for (PageNumber page = 0; page < hash.state().pages; ++page) pages.write(page, FieldPage({}).bytes());

    EXPECT_THROW(hash.walk_all_pages(go_on), MapPages::Damaged);
    for (const size_t count : {1, 2, 99})
        EXPECT_THROW(hash.choose(std::vector<uint64_t>(count, 50), ignore), MapPages::Damaged) << count;
    hash.walk_all_pages([](FieldPage&) { return false; });
    EXPECT_TRUE(contents(hash).empty());
}

TEST(HashedPages, DoWhatAMapDoes) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
        Rng random(seed);
        Subject subject;
        std::map<std::string, std::string> model;
        for (unsigned step = 0; step < 4000; ++step) {
            const bool grows = (step / 1000) % 2 == 0;
            const std::string name = "f" + std::to_string(random.below(600));
            const std::string value(random.below(random.one_in(50) ? 200 : 12), 'v');
            if (random.one_in(30)) subject.pages.cool_some(random);
            subject.run([&](Pages& hash) {
                if (random.below(10) < (grows ? 8U : 2U)) {
                    hash.change(name, [&](FieldPage& bucket) { return bucket.put(name, value); });
                    model[name] = value;
                } else {
                    hash.change(name, [&](FieldPage& bucket) { return bucket.erase(name); });
                    model.erase(name);
                }
            });
            subject.run([&](Pages& hash) {
                ASSERT_EQ(hash.size(), model.size());
                const auto found = model.find(name);
                FieldPage bucket = hash.find(name);
                const auto field = bucket.find(name);
                ASSERT_EQ(field.has_value(), found != model.end());
                if (field) {
                    ASSERT_EQ(field->value, found->second);
                }
                if (step % 200 == 0) {
                    ASSERT_EQ(contents(hash), model);
                }
            });
            if (HasFatalFailure()) return;
        }
        EXPECT_GT(subject.pages.size(), 3U);
    }
}

TEST(HashedPages, ElementsThatComeAndGoInTheOrderOfAScanMakeNoHugePage) {
    std::vector<std::string> names(20'000);
    for (size_t i = 0; i < names.size(); ++i) names[i] = std::to_string(i);
    std::ranges::sort(names, {}, scan_place);
    size_t fullest = 0;
    Subject().run([&](Pages& hash) {
        for (const bool puts : {true, false})
            for (const std::string& name : names)
                hash.change(name, [&](FieldPage& bucket) {
                    fullest = std::max(fullest, bucket.size());
                    return puts ? bucket.put(name, "some value") : bucket.erase(name);
                });
    });
    EXPECT_LT(fullest, names.size() / 10);
}

TEST(HashedPages, ACommandWithElementsInTheOrderOfAScanRewritesABoundedMultipleOfThem) {
    constexpr size_t kPerCommand = 100, kValueBytes = 3 * kPageBytes;
    std::vector<std::string> names(20'000);
    for (size_t i = 0; i < names.size(); ++i) names[i] = std::to_string(i);
    std::ranges::sort(names, {}, scan_place);
    Subject subject;
    size_t most = 0;
    for (const auto command : names | std::views::chunk(kPerCommand))
        subject.run([&](Pages& hash) {
            for (const std::string& name : command)
                hash.change(name,
                            [&](FieldPage& page) { return page.put(name, std::string(kValueBytes, 'v')); });
            most = std::max(most, subject.pages.changed_bytes());
        });
    EXPECT_LT(most, 50 * kPerCommand * kValueBytes);
    EXPECT_GT(subject.pages.size(), names.size() / 2);
}

using Fields = std::map<std::string, std::string>;

/// Every fiftieth value is larger than a page should be.
Fields fill_numbered(Subject& subject, unsigned count) {
    Fields model;
    for (unsigned i = 0; i < count; ++i)
        model[std::to_string(i)] = std::string(i % 50 == 0 ? 200 : i % 9, 'v');
    std::vector<HashField> fields;
    for (const auto& [name, value] : model) fields.push_back({name, value});
    subject.run([&](Pages& hash) {
        hash.fill(std::span<const HashField>(fields),
                  [](const HashField& field) { return FieldEntry::size_of(field, false); });
    });
    return model;
}

/// The record must count the elements and the pages, and weigh nothing but a header once they are gone.
void expect_fields(Subject subject, const Fields& model) {
    subject.run([&](Pages& hash) {
        EXPECT_EQ(contents(hash), model);
        EXPECT_EQ(hash.size(), model.size());
        EXPECT_EQ(hash.state().pages, subject.pages.size());
        EXPECT_LE(hash.state().weight, hash.state().pages * kPageBytes);
    });
    subject.run([&](Pages& hash) {
        for (const auto& field : model)
            ASSERT_TRUE(hash.change(field.first, [&](FieldPage& page) { return page.erase(field.first); }));
        EXPECT_EQ(hash.state().weight, FieldPage({}).bytes().size());
    });
}

TEST(HashedPages, AreFilledAtOnce) {
    for (const unsigned count : {0U, 1U, 7U, 3000U}) {
        Subject subject;
        const Fields model = fill_numbered(subject, count);
        expect_fields(subject, model);
    }
}

TEST(HashedPages, ASweepRemovesTheNamedElementsAndJoinsWhatIsLeft) {
    for (const unsigned kept_of_100 : {50U, 1U, 0U}) {
        Rng random(kept_of_100);
        Subject subject;
        Fields model = fill_numbered(subject, 3000), gone, shown;
        const size_t pages_before = subject.pages.size();
        for (const auto& field : model)
            if (random.below(100) >= kept_of_100) gone.insert(field);
        std::vector<std::string_view> names = {"absent", gone.begin()->first};
        for (const auto& field : gone) names.emplace_back(field.first);
        subject.pages.cool_some(random);
        subject.run([&](Pages& hash) {
            shown.clear();
            hash.erase_all(names, [&](size_t index, const HashField& field) {
                EXPECT_EQ(std::ranges::find(names, field.name) - names.begin(), index);
                EXPECT_TRUE(shown.emplace(field.name, field.value).second);
            });
        });
        EXPECT_EQ(shown, gone);
        std::erase_if(model, [&](const auto& field) { return gone.contains(field.first); });
        expect_fields(subject, model);
        EXPECT_EQ(subject.pages.size() < pages_before / 4, kept_of_100 < 50);
    }
}

TEST(HashedPages, ASweepThatRemovesNothingChangesNoPage) {
    Subject subject;
    fill_numbered(subject, 500);
    Pages hash(subject.pages, subject.record, 100 * kPageBytes);  // now it is due for many joins
    hash.erase_if([](const HashField&) { return false; });
    EXPECT_EQ(subject.pages.changed_bytes(), 0U);
    EXPECT_EQ(hash.record(0), subject.record);
}

TEST(HashedPages, ChooseFairly) {
    Subject subject;
    constexpr unsigned kFields = 300, kDraws = 60'000;
    subject.run([](Pages& hash) {
        for (unsigned i = 0; i < kFields; ++i) {
            const std::string name = std::to_string(i);
            hash.change(name, [&](FieldPage& bucket) { return bucket.put(name, "v"); });
        }
    });
    std::map<std::string, unsigned> drawn;
    const uint64_t places[] = {5, 9, 5};
    for (unsigned i = 0; i < kDraws / 2; ++i)
        subject.run([&](Pages& hash) {
            std::vector<std::string> names;
            hash.choose(places, [&](FieldPage& bucket, uint64_t index) {
                names.emplace_back(bucket.at(index).name);
            });
            ASSERT_EQ(names[0], names[2]);
            ASSERT_NE(names[0], names[1]);
            ++drawn[names[0]], ++drawn[names[1]];
        });
    ASSERT_EQ(drawn.size(), kFields);
    double chi = 0;
    constexpr double kExpected = double{kDraws} / kFields;
    for (const auto& [name, count] : drawn) chi += (count - kExpected) * (count - kExpected) / kExpected;
    EXPECT_LT(chi, 400);  // 299 degrees of freedom: beyond once in ten thousand
}

}  // namespace hashed_pages_test
}  // namespace
}  // namespace torc
