#include "engine/log/record_heads.h"

#include <algorithm>

#include "tests/engine/store_fixture.h"

namespace torc {
namespace {

class RecordHeads : public StoreTest {
  protected:
    std::vector<LogAddress> addresses() {
        std::vector<LogAddress> all;
        for (unsigned slot = 0; slot < kSlots; ++slot)
            store_->walk_slot(0, static_cast<SlotId>(slot),
                              [&](Record*, LogAddress address) { all.push_back(address); });
        std::ranges::sort(all, {}, &LogAddress::units);
        return all;
    }
};

TEST_F(RecordHeads, AreThoseOfTheRecordsNearAndFar) {
    open(true);
    std::set<std::string> expected;
    // Values from a few bytes to more than is read at once, over several segments; and a long key.
    for (size_t i = 0; i < 400; ++i) {
        const std::string key = i == 200 ? std::string(5000, 'k') : "key" + std::to_string(i);
        set(key, std::string(i * i % 40'000, 'v'), clock_.now_ms + static_cast<int64_t>(i) + 1);
        expected.insert(key);
    }
    reopen();
    const std::vector<LogAddress> all = addresses();
    ASSERT_EQ(all.size(), expected.size());
    std::set<std::string> seen;
    size_t next = 0;
    const auto read = LogSnapshot(store_->segments(), all).read(all, [&](size_t i, const RecordHead* head) {
        EXPECT_EQ(i, next++);
        ASSERT_NE(head, nullptr);
        const auto stored = store_->segments().read(all[i], 0);
        ASSERT_TRUE(stored.has_value());
        EXPECT_EQ(head->key, stored->key);
        EXPECT_EQ(head->expire_at_ms, stored->expire_at_ms);
        EXPECT_EQ(head->padded_size, stored->padded_size);
        EXPECT_EQ(head->slot, stored->slot);
        seen.emplace(head->key);
    });
    EXPECT_TRUE(read);
    EXPECT_EQ(next, all.size());
    EXPECT_TRUE(seen == expected);
}

TEST_F(RecordHeads, WhereThereIsNoRecordThereIsNone) {
    open(true);
    set("key", "value");
    reopen();
    const LogAddress there = addresses().at(0);
    const std::vector<LogAddress> asked = {there, {there.units + 1}, {there.units + (1 << 20)}, {1ULL << 42}};
    std::vector<bool> readable;
    const auto read = LogSnapshot(store_->segments(), asked).read(asked, [&](size_t, const RecordHead* head) {
        readable.push_back(head != nullptr);
    });
    EXPECT_TRUE(read);
    EXPECT_EQ(readable, (std::vector<bool>{true, false, false, false}));
}

}  // namespace
}  // namespace torc
