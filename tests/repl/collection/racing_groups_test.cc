#include "repl/collection/racing_groups.h"

#include <gtest/gtest.h>

#include <array>
#include <set>

#include "base/random/rng.h"
#include "tests/repl/cell_fixture.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

using Ids = std::vector<uint64_t>;

struct RacingGroups : ThreeReplicas {
    static StreamValue stream_of(const TestReplica& replica) {
        return replica.cell.empty() ? StreamValue() : StreamValue(*replica.view().plain_value());
    }
    static void store(TestReplica& replica, StreamValue& stream) {
        std::string out;
        write_record(out, replica.cell, replica.next(), ValueType::stream, stream.bytes(), kNoExpiry);
        replica.cell = out;
        EXPECT_TRUE(replica.view().is_sound());
    }
    static void create(TestReplica& replica, std::string_view name) {
        StreamValue stream = stream_of(replica);
        StreamGroup group(name);
        stream.groups().put(group);
        store(replica, stream);
    }
    static void add(TestReplica& replica, uint64_t ms) {
        StreamValue stream = stream_of(replica);
        const std::array<std::string_view, 2> words = {"field", "value"};
        stream.append({ms, 0}, words);
        store(replica, stream);
    }
    /// As XREADGROUP with NOACK.
    static Ids read(TestReplica& replica, size_t most = SIZE_MAX) {
        StreamValue stream = stream_of(replica);
        StreamGroup group = *stream.groups().find("g");
        Ids ids;
        for (const StreamId id : group.take_late(most)) ids.push_back(id.ms);
        for (auto at = stream.from(*group.last_id.next()); !at.at_end() && ids.size() < most; at.next()) {
            group.last_id = at.id();
            ids.push_back(at.id().ms);
        }
        stream.groups().put(group);
        store(replica, stream);
        return ids;
    }
    void heal() {
        a.receive(b);
        c.receive(b);
        b.receive(a);
        b.receive(c);
        a.receive(c);
        c.receive(a);
        for (const TestReplica* const other : {&b, &c}) {
            EXPECT_TRUE(other->view().is_sound());
            EXPECT_EQ(other->view().digest(), a.view().digest());
            EXPECT_EQ(stream_of(*other).groups().whole(), stream_of(a).groups().whole());
        }
    }
    void begin() {
        a.cell = b.cell = c.cell = {};
        create(a, "g");
        b.receive(a);
        c.receive(a);
    }
};

TEST_F(RacingGroups, History06AnEntryThatComesLateIsDeliveredFirstAndOnce) {
    begin();
    add(b, 1000);
    heal();
    add(b, 1200);
    add(a, 1500);
    EXPECT_EQ(read(a), (Ids{1000, 1500}));
    heal();
    add(c, 1600);
    EXPECT_EQ(read(c), (Ids{1200, 1600}));
    add(a, 1700);
    heal();
    EXPECT_EQ(read(b), Ids{1700});
    EXPECT_EQ(stream_of(b).groups().find("g")->consumer_count(), 0U);
}

TEST_F(RacingGroups, WhatTheOtherSideIsDoneWithIsNotLate) {
    begin();
    add(b, 1);
    EXPECT_EQ(read(b), Ids{1});
    add(b, 2);
    add(a, 3);
    EXPECT_EQ(read(a), Ids{3});
    heal();
    EXPECT_EQ(read(a), Ids{2});
}

TEST_F(RacingGroups, GroupsOfBothSidesStay) {
    begin();
    create(b, "of b");
    create(a, "of a");
    heal();
    EXPECT_EQ(stream_of(c).groups().size(), 3U);
}

TEST_F(RacingGroups, InAnyHistoryEachEntryIsDelivered) {
    const std::array<TestReplica*, 3> replicas = {&a, &b, &c};
    for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
        Rng random(seed);
        begin();
        std::set<uint64_t> waiting;
        for (uint64_t step = 1; step <= 50; ++step) {
            TestReplica& replica = *replicas[random.below(3)];
            const uint64_t what = random.below(3);
            if (what == 0) add(replica, *waiting.insert(step).first);
            if (what == 1) replica.receive(*replicas[random.below(3)]);
            if (what == 2)
                for (const uint64_t id : read(replica, 1 + random.below(3))) waiting.erase(id);
        }
        heal();
        for (const uint64_t id : read(b)) waiting.erase(id);
        EXPECT_EQ(waiting, std::set<uint64_t>()) << "seed " << seed;
    }
}

}  // namespace
}  // namespace torc
