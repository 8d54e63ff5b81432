#include "types/hash/field_expiries.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/hash/hash_value.h"

namespace torc {
namespace {

class FieldExpiriesTest : public ::testing::Test {
  protected:
    using Fields = std::map<std::string, std::pair<std::string, int64_t>>;

    /// So many fields, in pages.
    void fill(unsigned fields, int64_t expire_at_ms = kNoExpiry) {
        HashValue hash({}, now_ms);
        for (unsigned i = 0; i < fields; ++i) {
            hash.put(std::to_string(i), "v", expire_at_ms);
            model[std::to_string(i)] = {"v", expire_at_ms};
        }
        hash.outgrow();
        hash.move_to_pages(pages);
        record = hash.bytes();
        pages.commit();
    }

    /// As a command: anew while it misses pages. Returns the bytes that it has changed.
    template <class Run>
    size_t run(const Run& command) {
        for (;;) {
            try {
                HashValue hash(record, now_ms, &pages);
                command(hash);
                record = std::string(hash.bytes());
                const size_t changed = pages.changed_bytes();
                pages.commit();
                return changed;
            } catch (const MapPages::Missing&) {
                pages.fetch();
            }
        }
    }

    void pass(int64_t ms) {
        now_ms += ms;
        std::erase_if(model, [&](const auto& field) {
            return field.second.second != kNoExpiry && field.second.second <= now_ms;
        });
    }

    void change_by_chance(Rng& random, bool grows) {
        const std::string name = std::to_string(random.below(400)), value(random.below(40), 'v');
        const int64_t at_ms =
            random.one_in(4) ? kNoExpiry : now_ms + 1 + static_cast<int64_t>(random.below(2000));
        const bool is_there = model.contains(name);
        if (is_there && random.one_in(3)) {
            run([&](HashValue& hash) { hash.set_expiry(name, at_ms); });
            model[name].second = at_ms;
        } else if (grows) {
            run([&](HashValue& hash) { EXPECT_EQ(hash.put(name, value, at_ms), !is_there); });
            model[name] = {value, at_ms};
        } else {
            const size_t changed = run([&](HashValue& hash) { EXPECT_EQ(hash.erase(name), is_there); });
            EXPECT_EQ(changed != 0, is_there);
            model.erase(name);
        }
    }

    void expect_as_model() {
        pages.warm();
        HashValue hash(record, now_ms, &pages);
        Fields walked, scanned;
        const auto into = [](Fields& fields) {
            return [&fields](const HashField& field) {
                fields[std::string(field.name)] = {std::string(field.value), field.expire_at_ms};
            };
        };
        hash.walk(into(walked));
        for (uint64_t cursor = 0; (cursor = hash.scan(cursor, 20, into(scanned))) != 0;) {
        }
        EXPECT_EQ(walked, model);
        EXPECT_EQ(scanned, model);
        EXPECT_EQ(hash.size(), model.size());
        for (unsigned i = 0; i < 400; ++i)
            EXPECT_EQ(hash.find(std::to_string(i)).has_value(), model.contains(std::to_string(i)));
        EXPECT_LT(pages.highest(), load_le<PageNumber>(record.data() + 9));
    }

    MapPages pages;
    std::string record;
    Fields model;
    int64_t now_ms = 1'700'000'000'000;
};

TEST_F(FieldExpiriesTest, DoWhatAMapDoes) {
    Rng random(1);
    fill(200);
    for (unsigned step = 0; step < 9000 && !HasFailure(); ++step) {
        if (random.one_in(30)) pages.cool_some(random);
        if (random.one_in(20)) pass(random.one_in(50) ? 1500 : 20);
        change_by_chance(random, step % 3000 < 1000);
        if (step % 100 == 0) expect_as_model();
    }
}

TEST_F(FieldExpiriesTest, AChangeCostsSomePagesAlsoTheFirst) {
    fill(20'000);
    for (unsigned i = 0; i < 3000; ++i)
        ASSERT_LT(run([&](HashValue& hash) { hash.set_expiry(std::to_string(i), now_ms + 5); }), 6000U);
    pass(5);
    EXPECT_LT(run([](HashValue& hash) { hash.put("new", "v"); }), 12'000U);
    run([](HashValue& hash) { EXPECT_EQ(hash.size(), 17'001U); });
}

TEST_F(FieldExpiriesTest, FieldsThatComeAndGoLeaveNothing) {
    fill(10);
    size_t early_pages = 0;
    for (unsigned i = 0; i < 10'000; ++i) {
        run([&](HashValue& hash) { hash.put("f" + std::to_string(i), "v", now_ms + 300); });
        pass(1);
        if (i == 1000) early_pages = pages.size();
    }
    EXPECT_LT(pages.size(), early_pages * 3 / 2);
}

TEST_F(FieldExpiriesTest, TheHashEndsWithItsLastFieldUnlessOneStays) {
    fill(500, now_ms + 10);
    run([&](HashValue& hash) { hash.set_expiry("7", now_ms + 99); });
    const auto end = hash_end(with_key_expiry(record, 5));
    ASSERT_TRUE(end.has_value());
    EXPECT_EQ(end->last_field_ms, now_ms + 99);
    EXPECT_EQ(end->key_expire_at_ms, 5);
    run([](HashValue& hash) { hash.set_expiry("8", kNoExpiry); });
    EXPECT_FALSE(hash_end(record).has_value());
}

TEST_F(FieldExpiriesTest, ChanceChoosesEachLiveFieldAndNoOther) {
    fill(300, now_ms + 10);
    std::set<std::string> live;
    for (unsigned i = 0; i < 20; ++i) live.insert(std::to_string(i));
    for (const std::string& name : live) run([&](HashValue& hash) { hash.set_expiry(name, kNoExpiry); });
    pass(10);
    for (const size_t at_once : {1U, 2U, 10U}) {
        std::set<std::string> chosen;
        for (uint64_t turn = 0; turn < 300; ++turn) {
            std::vector<uint64_t> places(at_once);
            for (size_t i = 0; i < at_once; ++i) places[i] = (turn + i) % live.size();
            run([&](HashValue& hash) {
                for (const HashField& field : hash.fields_at(places)) chosen.emplace(field.name);
            });
        }
        EXPECT_EQ(chosen, live);
    }
}

}  // namespace
}  // namespace torc
