#include "types/stream/stream_value.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/stream/stream_groups.h"

namespace torc {
namespace {

using testing::ElementsAre;

constexpr std::array<std::string_view, 2> kWords{"name", "value"};

std::vector<uint64_t> times_from(const StreamValue& stream, StreamId id, bool backwards = false) {
    std::vector<uint64_t> found;
    for (StreamCursor cursor = stream.from(id, backwards); !cursor.at_end(); cursor.next())
        found.push_back(cursor.id().ms);
    return found;
}

TEST(StreamId, MakersThatGoOnFromOneIdMakeNoIdTwice) {
    constexpr uint64_t kFirst = 5ULL << 32, kSecond = 9ULL << 32;
    EXPECT_EQ((StreamId{7, 3}.next_of(0)), (StreamId{7, 4}));
    EXPECT_EQ((StreamId{7, 3}.next_of(kFirst)), (StreamId{7, kFirst}));
    EXPECT_EQ((StreamId{7, kFirst}.next_of(kFirst)), (StreamId{7, kFirst + 1}));
    EXPECT_EQ((StreamId{7, ~0ULL}.next_of(kFirst)), (StreamId{8, 0}));
    std::set<StreamId> made;
    StreamId one{7, 3}, other{7, 3};  // the last that each knows
    for (int i = 0; i < 100; ++i) {
        const StreamId before = std::max(one, other);
        one = *one.next_of(kFirst);
        other = *other.next_of(kSecond);
        EXPECT_TRUE(made.insert(one).second);
        EXPECT_TRUE(made.insert(other).second);
        if (i % 3 != 0) continue;
        one = other = std::max(one, other);
        EXPECT_GT(one, before);
    }
}

TEST(StreamValue, IsWalkedBothWaysFromAnyId) {
    StreamValue stream;
    EXPECT_TRUE(stream.first().at_end());
    EXPECT_TRUE(stream.last().at_end());
    for (const uint64_t ms : {1, 3, 5}) stream.append({ms, 0}, kWords);
    EXPECT_THAT(times_from(stream, {}), ElementsAre(1, 3, 5));
    EXPECT_THAT(times_from(stream, {3, 0}), ElementsAre(3, 5));
    EXPECT_THAT(times_from(stream, {3, 1}), ElementsAre(5));
    EXPECT_THAT(times_from(stream, {6, 0}), ElementsAre());
    EXPECT_THAT(times_from(stream, {4, 0}, true), ElementsAre(3, 1));
    EXPECT_THAT(times_from(stream, StreamId::highest(), true), ElementsAre(5, 3, 1));
    EXPECT_THAT(times_from(stream, {0, 9}, true), ElementsAre());
    EXPECT_THAT(stream.last().words(), ElementsAre("name", "value"));
}

TEST(StreamValue, ItsRecordHoldsAllOfIt) {
    StreamValue stream;
    stream.append({7, 2}, kWords);
    stream.append({8, 0}, {});
    EXPECT_TRUE(stream.erase({7, 2}));
    EXPECT_FALSE(stream.erase({7, 2}));
    StreamGroup group("g");
    StreamConsumer consumer = group.consumer("consumer").consumer;
    consumer.active_ms = 2;
    group.set_times(consumer);
    group.give({{8, 0}, 5, 3, consumer.number});
    stream.groups().put(group);

    const std::string record(stream.bytes());
    const StreamValue read(record);
    EXPECT_EQ(read.size(), 1u);
    EXPECT_EQ(read.last_id(), (StreamId{8, 0}));
    EXPECT_EQ(read.highest_deleted_id(), (StreamId{7, 2}));
    EXPECT_EQ(read.entries_added(), 2u);
    EXPECT_TRUE(read.contains({8, 0}));
    EXPECT_THAT(read.first().words(), ElementsAre());
    const auto read_group = read.groups().find("g");
    ASSERT_TRUE(read_group);
    EXPECT_EQ(read_group->pending().find({8, 0})->deliveries, 3u);
    EXPECT_EQ(read_group->find_consumer("consumer")->active_ms, 2);
}

TEST(StreamValue, AnEmptyOneKeepsItsCounters) {
    StreamValue stream;
    stream.append({9, 9}, kWords);
    stream.erase_oldest(1);
    const std::string record(stream.bytes());
    const StreamValue read(record);
    EXPECT_EQ(read.size(), 0u);
    EXPECT_EQ(read.last_id(), (StreamId{9, 9}));
    EXPECT_EQ(read.highest_deleted_id(), StreamId{});
}

void compare_with_model(void (StreamValue::*move_to_pages)(PageSet&)) {
    MapPages pages;
    std::map<uint64_t, std::string> model;
    std::string record;
    Rng rng(1);
    uint64_t next = 1;
    for (int step = 0; step < 4000; ++step) {
        StreamValue stream(record, &pages);
        const uint64_t luck = rng.below(100);
        const uint64_t ms = 1 + rng.below(next);
        if (luck < 70) {
            const std::string value(rng.below(60), step % 2 == 0 ? 'v' : '7');
            const std::array<std::string_view, 2> words{"n", value};
            stream.append({next, 0}, words);
            model[next++] = value;
        } else if (luck < 90) {
            EXPECT_EQ(stream.erase({ms, 0}), model.erase(ms) == 1);
        } else if (luck < 91) {
            const size_t count = rng.below(model.size() + 1) / 2;
            stream.erase_oldest(count);
            model.erase(model.begin(), std::next(model.begin(), static_cast<std::ptrdiff_t>(count)));
        } else {
            const auto expected = model.lower_bound(ms);
            const StreamCursor found = stream.from({ms, 0});
            ASSERT_EQ(found.at_end(), expected == model.end());
            if (expected != model.end()) {
                EXPECT_EQ(found.id().ms, expected->first);
                EXPECT_EQ(found.words()[1], expected->second);
            }
        }
        if (stream.wants_pages()) (stream.*move_to_pages)(pages);
        ASSERT_EQ(stream.size(), model.size());
        record = stream.bytes();
    }
    EXPECT_TRUE(names_pages(record));
    std::vector<uint64_t> expected;
    for (const auto& [ms, value] : model) expected.push_back(ms);
    EXPECT_EQ(times_from(StreamValue(record, &pages), {}), expected);
}

TEST(StreamValue, InPagesItIsTheSameStream) {
    compare_with_model(&StreamValue::move_to_pages);
}

TEST(StreamValue, InCompactPagesItIsTheSameStream) {
    compare_with_model(&StreamValue::move_to_compact_pages);
}

TEST(StreamValue, CompactEntriesAreReadBackAndLeaveThePagesPlain) {
    const std::string digits(301, '9');
    const std::vector<std::string_view> words = {"",    "0",     "007", "-1.5", "2024/01/02 03:04:05+06",
                                                 "12x", "\3771", digits};
    StreamValue plain, compact;
    MapPages pages;
    plain.append({1000, 0}, words);
    compact.append({1000, 0}, words);
    compact.move_to_compact_pages(pages);
    for (StreamValue* const stream : {&plain, &compact}) {
        stream->erase_oldest(1);
        stream->set_last_id({});
        stream->append({5, 0}, words);  // below the base
        stream->append(StreamId::highest(), kWords);
    }
    const std::string record(compact.bytes());
    StreamValue read(record, &pages);
    EXPECT_EQ(read.first().id(), (StreamId{5, 0}));
    EXPECT_EQ(read.first().words(), words);
    read.leave_pages();
    EXPECT_EQ(read.bytes(), plain.bytes());
}

TEST(StreamValue, CompactEntriesOfNumbersTakeLessThanTheirText) {
    StreamValue stream;
    MapPages pages;
    stream.append({1'700'000'000'000, 0}, kWords);
    stream.move_to_compact_pages(pages);
    for (uint64_t i = 1; i <= 1000; ++i)
        stream.append({1'700'000'000'000 + i, 0}, std::array<std::string_view, 2>{"time", "1700000000000"});
    EXPECT_LT(pages.changed_bytes(), 1000u * 15);  // the plain coding takes 24
}

TEST(StreamValue, AGuessIsOnlyAGuess) {
    StreamValue stream;
    for (uint64_t i = 1; i <= 5; ++i) stream.append({i * 2, 0}, std::vector<std::string_view>{"a", "b"});
    for (uint64_t id = 0; id < 12; ++id)
        for (const uint64_t guess : {uint64_t{0}, id / 2, id, uint64_t{5}, UINT64_MAX}) {
            const StreamCursor near = stream.from_near({id, 0}, guess), found = stream.from({id, 0});
            ASSERT_EQ(near.at_end(), found.at_end()) << id << " " << guess;
            if (!found.at_end()) {
                EXPECT_EQ(near.id(), found.id());
            }
        }
}

}  // namespace
}  // namespace torc
