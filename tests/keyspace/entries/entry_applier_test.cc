#include "keyspace/entries/entry_applier.h"

#include <gmock/gmock.h>

#include "keyspace/entries/entry_format.h"
#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class EntryAppliers : public ClusterFixture {
  protected:
    using Status = EntryApplier::Status;
    static constexpr Term kTerm{1, 1, kB};

    /// The node is alone and leaderless, so that plain commands show what its store has.
    void SetUp() override { start_cluster({}, {}, 1); }

    Store& store() { return *node->core().store; }
    std::string sets(std::string_view key, std::string_view value, int64_t ahead_ms = 0) {
        std::string cell;
        write_value(cell, {}, {99, stamp_now(ahead_ms)}, value, kNoExpiry);
        return change_of(key, cell);
    }
    Status apply(std::string_view changes, uint64_t number, EntryApplier::Mode mode = {}) {
        EntryApplier applier(store(), *node->core().cluster);
        const StoredPosition position{kGroupOfAllShards, 0, {kTerm, number}, 1000};
        return applier.apply(changes, position, mode, clock.wall_ms()).status;
    }
    uint64_t stored_number(NodeId self = 0) {
        uint64_t number = 0;
        for (const StoredPosition& record :
             load_positions(store(), self != 0 ? self : node->core().cluster->self).records)
            number = std::max(number, record.position.number);
        return number;
    }
    void unload(std::string_view key) {
        store().log().flush();
        const KeyRef at = make_key_ref(key, store().hash_seed());
        const std::lock_guard guard(store().shard_lock(at.shard()));
        ASSERT_TRUE(store().unload(0, at.slot, store().lookup(0, at).record));
    }
};

TEST_F(EntryAppliers, AnEntryOverwritesEvenANewerCellAndLeavesNoSibling) {
    ASSERT_EQ(apply(sets("k", "uncommitted", 400), 1), Status::done);
    ASSERT_EQ(apply(sets("k", "committed"), 2), Status::done);
    EXPECT_EQ(connect()("GET k"), "$9\r\ncommitted\r\n");
    EXPECT_EQ(node->core().cluster->cells[shard_of_key("k")].with_siblings, 0);
    EXPECT_EQ(stored_number(), 2U);
}

TEST_F(EntryAppliers, ADeletionLeavesNoTombstoneAndPositionsAreNoKeys) {
    ASSERT_EQ(apply(sets("a", "1") + sets("b", "2"), 1), Status::done);
    ASSERT_EQ(apply(change_of("a", "") + change_of("b", "") + change_of("never", ""), 2), Status::done);
    EXPECT_TRUE(recount(store()).entries.empty());
    EXPECT_TRUE(node->core().cluster->is_empty());
    EXPECT_EQ(node->core().cluster->forest.root(shard_of_key("a")), 0U);
    EXPECT_EQ(stored_number(), 2U);
}

TEST_F(EntryAppliers, AKeyOnDiskOrALockChangesNothingUnlessTheThreadMayBlock) {
    ASSERT_EQ(apply(sets("cold", "old"), 1), Status::done);
    unload("cold");
    const std::string changes = sets("warm", "new") + sets("cold", "new");
    EXPECT_EQ(apply(changes, 2), Status::must_block);
    {
        const std::lock_guard guard(store().shard_lock(shard_of_key("warm")));
        EXPECT_EQ(apply(sets("warm", "new"), 2), Status::must_block);
    }
    EXPECT_EQ(connect()("EXISTS warm"), ":0\r\n");
    EXPECT_EQ(stored_number(), 1U);
    EXPECT_EQ(apply(changes, 2, {.may_block = true}), Status::done);
    EXPECT_EQ(connect()("GET cold"), "$3\r\nnew\r\n");
    EXPECT_EQ(node->core().cluster->forest.root(shard_of_key("cold")),
              recount(store()).shards[shard_of_key("cold")].root);
}

TEST_F(EntryAppliers, ARunIsOneFrameInWhichTheLastChangeOfAKeyCounts) {
    ASSERT_EQ(apply(sets("cold", "old"), 1), Status::done);
    unload("cold");
    const std::string first = sets("k", "1") + sets("cold", "new"), second = change_of("k", ""),
                      third = sets("k", "3");
    const std::vector<std::string_view> run = {first, second, {}, third};
    const StoredPosition position{kGroupOfAllShards, 0, {kTerm, 5}, 1000};
    EntryApplier applier(store(), *node->core().cluster);
    EXPECT_EQ(applier.apply_run(run, position, {}, clock.wall_ms()).status, Status::must_block);
    applier.preload(first);
    EXPECT_EQ(applier.apply_run(run, position, {}, clock.wall_ms()).status, Status::done);
    EXPECT_EQ(connect()("GET k\nGET cold"), "$1\r\n3\r\n$3\r\nnew\r\n");
    EXPECT_EQ(stored_number(), 5U);
}

TEST_F(EntryAppliers, ADiskThatFailsMarksTheCopyAsBroken) {
    ASSERT_EQ(apply(sets("cold", "old"), 1), Status::done);
    unload("cold");
    disk->fail_read_at(disk->read_operations() + 1, ErrorKind::io, true);
    EXPECT_EQ(apply(sets("cold", "new"), 2, {.may_block = true}), Status::broken);
    disk->clear_faults();
    EXPECT_EQ(stored_number(), StoredPosition::kBroken);
}

TEST_F(EntryAppliers, AFailedReadThatMayBeRetriedChangesNothing) {
    ASSERT_EQ(apply(sets("cold", "old"), 1), Status::done);
    unload("cold");
    const std::string changes = sets("warm", "new") + sets("cold", "new");
    const EntryApplier::Mode mode{.may_block = true, .may_retry = true};
    disk->fail_read_at(disk->read_operations() + 1, ErrorKind::io, false);
    EXPECT_EQ(apply(changes, 2, mode), Status::unreadable);
    EXPECT_EQ(stored_number(), 1U);
    EXPECT_EQ(connect()("GET warm"), "$-1\r\n");
    EXPECT_EQ(apply(changes, 2, mode), Status::done);
    EXPECT_EQ(connect()("GET cold"), "$3\r\nnew\r\n");
}

TEST_F(EntryAppliers, MalformedChangesChangeNothing) {
    const std::string good = sets("a", "1");
    for (const std::string& bad :
         {good + "x", good + change_of("b", "no cell"), good.substr(0, good.size() - 1)})
        EXPECT_EQ(apply(bad, 1), Status::malformed);
    EXPECT_TRUE(recount(store()).entries.empty());
    EXPECT_EQ(stored_number(), 0U);
}

TEST_F(EntryAppliers, PositionsOfAnotherNodeAreVoid) {
    ASSERT_EQ(apply({}, 5), Status::done);
    EXPECT_EQ(stored_number(), 5U);
    EXPECT_EQ(stored_number(kC), 0U);
}

TEST(EntryFormat, APayloadHasTimeReceiptsAndChangesAndIsCheckedForItsLength) {
    const std::string payload = std::string(EntryHead(77, 3).bytes()) + "abcrest";
    const auto entry = parse_entry(payload);
    ASSERT_TRUE(entry);
    EXPECT_EQ(entry->time_ms, 77);
    EXPECT_EQ(entry->receipts, "abc");
    EXPECT_EQ(entry->changes, "rest");
    EXPECT_TRUE(parse_entry({}));
    for (size_t size = 1; size < EntryHead::kBytes + 3; ++size)
        EXPECT_FALSE(parse_entry(std::string_view(payload).substr(0, size))) << size;
}

}  // namespace
}  // namespace torc
