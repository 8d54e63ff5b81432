#include "types/hash/hash_value.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/random/rng.h"

namespace torc {
namespace {

/// A hash that lives in a record between changes, as a key's does.
class StoredHash {
  public:
    template <class Change>
    auto change(const Change& apply) {
        HashValue hash(record_, now_ms);
        const auto result = apply(hash);
        record_ = std::string(hash.bytes());
        return result;
    }
    bool put(std::string_view name, std::string_view value, int64_t at = kNoExpiry) {
        return change([&](HashValue& hash) { return hash.put(name, value, at); });
    }
    bool erase(std::string_view name) {
        return change([&](HashValue& hash) { return hash.erase(name); });
    }
    HashValue value() const { return HashValue(record_, now_ms); }
    std::string text() const {
        std::string all;
        value().walk([&](const HashField& field) {
            all.append(field.name).append("=").append(field.value).append(" ");
        });
        return all;
    }

    int64_t now_ms = 1000;

  private:
    std::string record_;
};

TEST(HashValueTest, KeepsTheOrderOfInsertion) {
    StoredHash hash;
    EXPECT_TRUE(hash.value().empty());
    EXPECT_TRUE(hash.put("b", "1"));
    EXPECT_TRUE(hash.put("a", "2"));
    EXPECT_TRUE(hash.put("", ""));
    EXPECT_FALSE(hash.put("b", "longer than before"));
    EXPECT_EQ(hash.text(), "b=longer than before a=2 = ");
    EXPECT_TRUE(hash.erase("a"));
    EXPECT_FALSE(hash.erase("a"));
    EXPECT_EQ(hash.text(), "b=longer than before = ");
    EXPECT_EQ(hash.value().size(), 2u);
}

TEST(HashValueTest, ReadingChangesNothingAndCopiesNothing) {
    StoredHash stored;
    stored.put("a", "1");
    const std::string record = stored.change([](HashValue& hash) { return std::string(hash.bytes()); });
    HashValue hash(record, 0);
    EXPECT_EQ(hash.find("a")->value, "1");
    EXPECT_FALSE(hash.find("b"));
    EXPECT_FALSE(hash.erase("b"));
    EXPECT_EQ(hash.bytes().data(), record.data());
}

TEST(HashValueTest, EncodingIsLeftForEver) {
    StoredHash hash;
    hash.put("a", "1");
    EXPECT_EQ(hash.value().encoding(), "listpack");
    hash.change([](HashValue& value) {
        value.outgrow();
        return 0;
    });
    hash.erase("a");
    hash.put("b", "1");
    EXPECT_EQ(hash.value().encoding(), "hashtable");
}

TEST(HashValueTest, ExpiredFieldsAreGoneAtOnceAndRemovedByTheNextChange) {
    StoredHash hash;
    hash.put("stays", "1");
    hash.put("goes", "2", 2000);
    EXPECT_EQ(hash.value().encoding(), "listpackex");
    hash.now_ms = 1999;
    EXPECT_EQ(hash.value().find("goes")->expire_at_ms, 2000);
    hash.now_ms = 2000;
    EXPECT_FALSE(hash.value().find("goes"));
    EXPECT_EQ(hash.value().size(), 1u);
    EXPECT_EQ(hash.text(), "stays=1 ");
    EXPECT_FALSE(hash.erase("goes"));
    EXPECT_TRUE(hash.put("new", "3"));
    hash.now_ms = 1000;  // the clock can't bring it back
    EXPECT_EQ(hash.text(), "stays=1 new=3 ");
}

TEST(HashValueTest, PutTakesAnExpiryAway) {
    StoredHash hash;
    hash.put("a", "1", 2000);
    hash.put("a", "1");
    hash.now_ms = 3000;
    EXPECT_EQ(hash.text(), "a=1 ");
    const auto expire = [&](int64_t at_ms) {
        hash.change([&](HashValue& value) {
            value.set_expiry("a", at_ms);
            return 0;
        });
    };
    expire(4000);
    expire(kNoExpiry);
    hash.now_ms = 5000;
    EXPECT_EQ(hash.text(), "a=1 ");
    expire(6000);
    hash.now_ms = 6000;
    EXPECT_TRUE(hash.value().empty());
}

TEST(HashValueTest, AgreesWithAMapWhateverIsDone) {
    for (uint64_t seed = 1; seed <= 30; ++seed) {
        Rng rng(seed);
        StoredHash hash;
        struct Modelled {
            std::string value;
            int64_t at;
        };
        std::map<std::string, Modelled> model;
        const uint64_t names = seed % 3 == 0 ? 2000 : 20;
        for (int round = 0; round < 60; ++round) {
            hash.now_ms += static_cast<int64_t>(rng.below(50));
            std::erase_if(model, [&](const auto& field) {
                return field.second.at != kNoExpiry && field.second.at <= hash.now_ms;
            });
            const uint64_t changes = 1 + rng.below(seed % 3 == 0 ? 200 : 4);  // of one command
            hash.change([&](HashValue& value) {
                for (uint64_t i = 0; i < changes; ++i) {
                    const std::string name = "name" + std::to_string(rng.below(names));
                    if (rng.one_in(4)) {
                        EXPECT_EQ(value.erase(name), model.erase(name) == 1);
                        continue;
                    }
                    const std::string bytes(rng.below(rng.one_in(20) ? 300 : 12), 'v');
                    const int64_t at =
                        rng.one_in(5) ? hash.now_ms + 1 + static_cast<int64_t>(rng.below(300)) : kNoExpiry;
                    EXPECT_EQ(value.put(name, bytes, at), !model.contains(name));
                    model[name] = {bytes, at};
                }
                return 0;
            });
            HashValue now = hash.value();
            ASSERT_EQ(now.size(), model.size()) << "seed " << seed;
            for (const auto& [name, field] : model) {
                const auto found = now.find(name);
                ASSERT_TRUE(found) << "seed " << seed;
                EXPECT_EQ(found->value, field.value);
                EXPECT_EQ(found->expire_at_ms, field.at);
            }
        }
    }
}

TEST(HashValueTest, ScanSeesAllThatStaysWhileOthersComeAndGo) {
    StoredHash hash;
    for (int i = 0; i < 1000; ++i) hash.put("stays" + std::to_string(i), "");
    std::set<std::string> seen;
    uint64_t cursor = 0;
    int steps = 0;
    do {
        cursor = hash.value().scan(cursor, 10, [&](const HashField& field) { seen.emplace(field.name); });
        hash.put("comes" + std::to_string(steps), "");
        hash.erase("comes" + std::to_string(steps / 2));
        ++steps;
    } while (cursor != 0);
    EXPECT_GT(steps, 50);
    EXPECT_LT(steps, 200);
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(seen.contains("stays" + std::to_string(i)));
    EXPECT_EQ(hash.value().scan(0, 5000, [](const HashField&) {}), 0u);
    EXPECT_EQ(hash.value().scan(UINT64_MAX, 10, [](const HashField&) { ADD_FAILURE(); }), 0u);
}

TEST(HashValueTest, FieldsComeInTheOrderOfThePlacesAskedFor) {
    StoredHash hash;
    for (const char* name : {"a", "b", "c", "d"}) hash.put(name, name, name[0] == 'b' ? 2000 : kNoExpiry);
    hash.now_ms = 2000;
    const HashValue value = hash.value();
    std::string names;
    for (const HashField& field : value.fields_at(std::vector<uint64_t>{2, 0, 2, 1})) names += field.name;
    EXPECT_EQ(names, "dadc");
}

}  // namespace
}  // namespace torc
