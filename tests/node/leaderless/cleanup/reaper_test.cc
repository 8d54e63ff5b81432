#include "node/leaderless/cleanup/reaper.h"

#include <gmock/gmock.h>

#include <set>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class Reaping : public ClusterFixture {
  protected:
    Store& store() { return *node->core().store; }
    int64_t tombstones(std::string_view key) { return core().cells[shard_of_key(key)].tombstones.load(); }
};

TEST_F(Reaping, ATombstoneTakesNoMemoryAndIsReadWhenItsTimeHasCome) {
    start_cluster({}, {"--tombstone-horizon", "60"}, 1);
    Connection& client = connect();
    constexpr int kKeys = 400, kDeleted = 100;
    const auto key = [](int i) { return "k" + std::to_string(i); };
    const uint64_t empty = store().used_bytes();
    for (int i = 0; i < kKeys; ++i) client("SET " + key(i) + " " + std::string(1000, 'v'));
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(empty + 100'000)}}));
    pass_ms(100);
    for (int i = 0; i < kDeleted; ++i) EXPECT_EQ(client("DEL " + key(i)), ":1\r\n");
    ASSERT_TRUE(config->set({{"maxmemory", "0"}}));
    for (int i = 0; i < 20; ++i) pass_ms(100);
    store().walk_slot(0, key_slot(key(0)), [&](Record* record, LogAddress) { EXPECT_EQ(record, nullptr); });
    EXPECT_EQ(recount(store()).tombstones, kDeleted);

    // An idle node is idle.
    uint64_t reads = disk->read_operations();
    for (int i = 0; i < 500; ++i) pass_ms(100);
    EXPECT_EQ(disk->read_operations(), reads);
    for (int i = 0; i < 150; ++i) pass_ms(100);
    EXPECT_LE(disk->read_operations(), reads + kDeleted);
    EXPECT_EQ(recount(store()).tombstones, 0);
    EXPECT_EQ(core().counters.tombstones_reaped.load(), static_cast<uint64_t>(kDeleted));
    expect_recount(store(), core());
}

TEST_F(Reaping, AfterAStartTheyAreKnownAgain) {
    start_cluster({}, {"--tombstone-horizon", "60"}, 1);
    Connection& client = connect();
    for (int i = 0; i < 10; ++i)
        client("SET k" + std::to_string(i) + " v"), client("DEL k" + std::to_string(i));
    stop_cluster();
    start_cluster({}, {"--tombstone-horizon", "60"}, 1);
    EXPECT_EQ(recount(store()).tombstones, 10);
    for (int i = 0; i < 700; ++i) pass_ms(100);
    EXPECT_EQ(recount(store()).tombstones, 0);
}

TEST_F(Reaping, ALockThatIsTakenAgainSoonIsntReadFromTheDisk) {
    start_cluster({}, {}, 1);
    Connection& client = connect();
    const uint64_t reads = disk->read_operations();
    for (int i = 0; i < 100; ++i) {
        EXPECT_EQ(client("SET lock 1 NX"), "+OK\r\n");
        EXPECT_EQ(client("DEL lock"), ":1\r\n");
        if (i % 10 == 0) pass_ms(100);
    }
    EXPECT_LE(disk->read_operations(), reads + 2);
}

TEST_F(Reaping, AMemberWhoseLogFailsConfirmsNothing) {
    start_cluster({kB, kC}, {"--tombstone-horizon", "16"});
    link(kB, false);
    const std::string key = key_with_owners({self});
    std::string cell;
    write_delete(cell, cell_of("v", 99, stamp_now()), {99, stamp_now(1)});
    feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::write, change_of(key, cell)}));
    const uint64_t digest = combined_digest(std::vector{cell_digest(cell)});
    for (const DiskState state : {DiskState::unwritable, DiskState::healthy}) {
        peer(kC).disk = state;
        publish();
        for (int i = 0; i < 250; ++i) {
            pass_ms(100);
            for (const NodeId id : {kB, kC})
                for (const Sent& sent : sent_to(id, BusKind::read))
                    answer(id, ReadReply{decode_read(sent.body)->op, BusStatus::done, digest, {}});
        }
        EXPECT_EQ(tombstones(key), state == DiskState::healthy ? 0 : 1);
    }
}

// One of them is unknown to C: the others go all the same.
TEST_F(Reaping, WhatSomebodyLacksKeepsFewOthers) {
    start_cluster({kB, kC}, {"--tombstone-horizon", "60"});
    link(kB, false);
    const std::string tag = "{" + key_with_owners({self}) + "}";
    constexpr int kKeys = 200;
    for (int i = 0; i < kKeys; ++i) {
        std::string cell;
        write_delete(cell, cell_of("v", 99, stamp_now()), {99, stamp_now(1)});
        feed(*link_of(kB, false),
             frame_of(MergeMessage{9, MergeReason::write, change_of(tag + std::to_string(i), cell)}));
    }
    ASSERT_EQ(tombstones(tag), kKeys);
    const auto entries = recount(store()).entries;
    const auto answer_all = [&](NodeId id) {
        for (const Sent& sent : sent_to(id, BusKind::read)) {
            const auto read = decode_read(sent.body);
            std::vector<uint64_t> digests;
            for (const std::string_view key : read->keys) {
                const Lookup found = store().lookup(0, make_key_ref(key, store().hash_seed()));
                ASSERT_EQ(found.state, Lookup::State::resident);
                const bool lacks = id == kC && key == tag + "77";
                digests.push_back(lacks ? 0 : cell_digest(found.record->value()));
            }
            answer(id, ReadReply{read->op, BusStatus::done, combined_digest(digests), {}});
        }
    };
    for (int i = 0; i < 750; ++i) {
        pass_ms(100);
        for (const NodeId id : {kB, kC}) answer_all(id);
    }
    EXPECT_GT(tombstones(tag), 0);
    EXPECT_LE(tombstones(tag), 32);
    EXPECT_TRUE(recount(store()).entries.contains(tag + "77"));
}

}  // namespace
}  // namespace torc
