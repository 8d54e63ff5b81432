#include "consensus/state/backlog.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"
#include "base/random/rng.h"

namespace torc::consensus {
namespace {

constexpr Term kFirstTerm{1, 1, 1}, kSecondTerm{1, 2, 2};

TEST(Backlog, FindsEachEntryAmongChunksOfAnySize) {
    Rng rng(1);
    Backlog backlog({kFirstTerm, 10});
    std::vector<std::string> payloads;
    for (int i = 0; i < 3000; ++i) {
        payloads.emplace_back(rng.below(rng.one_in(100) ? 100'000 : 200), static_cast<char>(i));
        backlog.append(i < 1000 ? kFirstTerm : kSecondTerm, {"", payloads.back()});
    }
    uint64_t number = 10, offset = 0;
    for (const std::string& payload : payloads) {
        const Backlog::Run run = backlog.run_from(++number);
        ASSERT_EQ(ByteReader(run.bytes).text(), payload);
        ASSERT_TRUE(run.count == 1 || run.bytes.size() <= size_t{64} * 1024);
        ASSERT_EQ(backlog.position_at(number), (Position{number <= 1010 ? kFirstTerm : kSecondTerm, number}));
        offset += varint_size(payload.size()) + payload.size();
        ASSERT_EQ(backlog.offset_after(number), offset);
    }
    EXPECT_EQ(backlog.bytes(), offset);
}

TEST(Backlog, ContinuesOnlyItsOwnPositionsAndNeverZero) {
    Backlog backlog({});
    backlog.append(kFirstTerm, {"a"});
    EXPECT_FALSE(backlog.continues({}));
    EXPECT_TRUE(backlog.continues({kFirstTerm, 1}));
    EXPECT_FALSE(backlog.continues({kSecondTerm, 1}));
    EXPECT_FALSE(backlog.continues({kFirstTerm, 2}));
    backlog.reset({kSecondTerm, 5});
    EXPECT_TRUE(backlog.continues({kSecondTerm, 5}));
    EXPECT_FALSE(backlog.continues({kSecondTerm, 4}));
}

TEST(Backlog, DropsOnlyCommittedEntriesThatAreSurplusOrOld) {
    Backlog backlog({});
    const std::string payload(100'000, 'x');
    for (int i = 0; i < 10; ++i) backlog.append(kFirstTerm, {payload});
    backlog.trim({.committed = 2, .bytes = 0, .unneeded = 10, .age_ms = 50}, 0);
    EXPECT_EQ(backlog.start().number, 2u);
    backlog.trim({.committed = 10, .bytes = 550'000, .unneeded = 10, .age_ms = 50}, 49);
    EXPECT_EQ(backlog.start().number, 4u);
    backlog.trim({.committed = 10, .bytes = 550'000, .unneeded = 7, .age_ms = 50}, 50);
    EXPECT_EQ(backlog.start(), (Position{kFirstTerm, 7}));
    EXPECT_EQ(backlog.last().number, 10u);
}

}  // namespace
}  // namespace torc::consensus
