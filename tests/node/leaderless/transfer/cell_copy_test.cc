#include "node/leaderless/transfer/cell_copy.h"

#include <gmock/gmock.h>

#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {
namespace cell_copy_test {

class Copies : public ClusterFixture {
  protected:
    void begin(int cold_keys = 0) {
        start_cluster({}, {}, 1);
        copy_ = std::make_unique<CellCopy>(workers[0]->core(), coordinator().peers(), coordinator().reconciler());
        Connection& client = connect();
        if (cold_keys == 0) return;
        const uint64_t limit = node->core().store->used_bytes() + 64 * 1024;
        ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
        for (int i = 0; i < cold_keys; ++i)
            client("SET {t}" + std::to_string(i) + " " + std::string(1000, 'v'));
        for (int i = 0; i < cold_keys && cold_.empty(); ++i)
            if (state("{t}" + std::to_string(i)) == Lookup::State::cold) cold_ = "{t}" + std::to_string(i);
        ASSERT_NE(cold_, "");
    }
    void TearDown() override { copy_ = nullptr; }
    Lookup::State state(std::string_view key) {
        Store& store = *node->core().store;
        return store.lookup(0, make_key_ref(key, store.hash_seed())).state;
    }
    /// The number of cold records that the index can't tell from this key's. Each may cost a read.
    size_t candidates(std::string_view name) {
        Store& store = *node->core().store;
        std::vector<LogAddress> seen;
        for (;;) {
            const Lookup found = store.lookup_except(0, make_key_ref(name, store.hash_seed()), seen);
            if (found.state != Lookup::State::cold) return seen.size();
            seen.push_back(found.address);
        }
    }
    /// On the worker's thread, in a turn.
    template <class Do>
    auto turn_with(Do what) {
        workers[0]->begin_turn();
        const auto result = what();
        workers[0]->end_turn();
        return result;
    }
    /// Each has the disk asked at once, as an exchange does.
    ExchangeCopy::Read read(std::string_view key, std::string& cell) {
        return turn_with([&] {
            const ExchangeCopy::Read read = copy_->read(key, cell);
            copy_->fetch({});
            return read;
        });
    }
    bool merge(std::string_view key, std::string_view cell) {
        return turn_with([&] {
            const bool merged = copy_->merge(key, cell);
            copy_->fetch({});
            return merged;
        });
    }
    static KeyRange leaf_with(std::string_view key) {
        return {key_slot(key), static_cast<uint8_t>(leaf_of_key(key)), 0, 0};
    }

    std::unique_ptr<CellCopy> copy_;
    std::string cold_;
};

TEST_F(Copies, WhatIsJoinedMakesRoomForItself) {
    begin(200);
    const uint64_t before = node->core().store->used_bytes();
    const std::string theirs = cell_of(std::string(10'000, 'v'), 99, stamp_now());
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(merge("{t}new" + std::to_string(i), theirs));
    EXPECT_LT(node->core().store->used_bytes(), before + 500'000);
}

TEST_F(Copies, ReadsAndJoinsWhatIsInMemory) {
    begin();
    std::string cell;
    EXPECT_EQ(read("k", cell), ExchangeCopy::Read::absent);
    const std::string theirs = cell_of("v", 99, stamp_now());
    EXPECT_TRUE(merge("k", theirs));
    EXPECT_TRUE(merge("k", theirs));
    EXPECT_EQ(read("k", cell), ExchangeCopy::Read::found);
    std::string sent;
    append_replicated(sent, theirs);
    EXPECT_EQ(cell, sent);
    EXPECT_TRUE(merge("k", "nonsense"));  // dropped
    EXPECT_TRUE(merge("x", cell_of("v", 99, stamp_now(2 * StampClock::kAcceptAheadMs))));
    EXPECT_EQ(read("x", cell), ExchangeCopy::Read::absent);
    std::vector<KeyDigest> keys;
    EXPECT_TRUE(copy_->list(leaf_with("k"), keys));
    EXPECT_EQ(keys, (std::vector<KeyDigest>{{"k", CellView::parse(theirs)->digest()}}));
    for (unsigned i = 0; i < kRangeFanOut; ++i) {
        const KeyRange part = leaf_with("k").child(i);
        EXPECT_TRUE(copy_->list(part, keys));
        EXPECT_EQ(keys.size(), part.holds("k") ? 1u : 0u);
    }
    expect_recount(*node->core().store, core());
}

TEST_F(Copies, LeavesAreCorrectedOnlyByACurrentListing) {
    begin(200);
    const SlotId slot = key_slot("{t}");
    const auto compare = [&] {
        std::vector<KeyDigest> keys;
        copy_->begin_comparison(slot);
        EXPECT_FALSE(copy_->list(leaf_with(cold_), keys));
        copy_->fetch({});
        run_blocking(0);
        EXPECT_TRUE(copy_->list(leaf_with(cold_), keys));
    };
    compare();
    ASSERT_TRUE(merge("{t}late", cell_of("v", 99, stamp_now())));
    EXPECT_FALSE(copy_->correct_leaves(slot));
    core().forest.correct(slot, 0, 123);
    compare();
    EXPECT_TRUE(copy_->correct_leaves(slot));
    expect_recount(*node->core().store, core());
}

TEST_F(Copies, ALockedShardIsForLater) {
    begin();
    ShardLock& lock = node->core().store->shard_lock(shard_of_key("k"));
    ASSERT_TRUE(lock.try_lock());
    std::string cell;
    std::vector<KeyDigest> found;
    const std::string theirs = cell_of("v", 99, stamp_now());
    EXPECT_EQ(read("k", cell), ExchangeCopy::Read::later);
    EXPECT_FALSE(merge("k", theirs));
    EXPECT_FALSE(copy_->list(leaf_with("k"), found));
    EXPECT_FALSE(copy_->merge("{k}2", theirs));
    lock.unlock();
    EXPECT_TRUE(merge("k", theirs));
    EXPECT_TRUE(copy_->list(leaf_with("k"), found));
    EXPECT_EQ(found.size(), 1u);
}

TEST_F(Copies, KeysOnDiskAreReadByTheNextCall) {
    begin(200);
    std::string cell;
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);  // still being read
    run_blocking(0);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::found);
    EXPECT_EQ(state(cold_), Lookup::State::cold);
    const std::string theirs = cell_of("theirs", 99, stamp_now(100));
    EXPECT_FALSE(merge(cold_, theirs));  // read() has dropped the record
    run_blocking(0);
    EXPECT_TRUE(merge(cold_, theirs));
    EXPECT_EQ(state(cold_), Lookup::State::resident);
    expect_recount(*node->core().store, core());
}

// Who was told "later" comes back after a tick or three; the ticks between may not undo what was read for
// him.
TEST_F(Copies, WhatWasReadIsThereForWhoComesBackAndNotForEver) {
    begin(100);
    std::string cell;
    int64_t now_ms = 100'000;
    const auto tick = [&](int64_t ms) { copy_->age_cold(now_ms += ms); };
    tick(0);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);
    run_blocking(0);
    for (int i = 0; i < 5; ++i) tick(100);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::found);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);  // it has been used
    run_blocking(0);
    tick(100);
    const uint64_t used = node->core().store->used_bytes();
    for (int i = 0; i < 60; ++i) tick(100);
    EXPECT_LT(node->core().store->used_bytes(), used);
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);
    run_blocking(0);
}

// The whole point: ten times the memory may lie on the disk.
TEST_F(Copies, WhatIsReadAheadKeepsToItsBound) {
    begin(4000);
    std::vector<std::string> names;
    for (int i = 0; i < 4000; ++i)
        if (state("{t}" + std::to_string(i)) == Lookup::State::cold)
            names.push_back("{t}" + std::to_string(i));
    ASSERT_GT(names.size(), 3000u);
    const std::vector<std::string_view> keys(names.begin(), names.end());
    const uint64_t before = node->core().store->used_bytes();
    constexpr uint64_t kOneRecord = 2048;  // the last one may not fit
    int64_t now_ms = 100'000;
    for (int i = 0; i < 10; ++i) {
        turn_with([&] { return copy_->fetch(keys), copy_->age_cold(now_ms += 100), true; });
        run_blocking(0);
        EXPECT_LT(node->core().store->used_bytes(), before + (1 << 20) + kOneRecord);
    }
    // Who can't go on without one gets it all the same.
    std::string cell;
    size_t found = 0;
    for (const std::string& name : names) {
        auto result = read(name, cell);
        for (size_t left = candidates(name); left > 0 && result == ExchangeCopy::Read::later; --left) {
            for (int i = 0; i < 2; ++i) turn_with([&] { return copy_->fetch({}), true; }), run_blocking(0);
            result = read(name, cell);
        }
        EXPECT_EQ(result, ExchangeCopy::Read::found);
        ++found;
        if (found == 1500) break;
    }
}

TEST_F(Copies, AReadThatFailsIsTriedAgainAndIsNotTakenForNothing) {
    begin(100);
    std::string cell;
    disk->fail_read_at(disk->read_operations() + 1, ErrorKind::io, true);
    const std::string theirs = cell_of("theirs", 99, stamp_now(100));
    for (int i = 0; i < 3; ++i) {
        EXPECT_FALSE(merge(cold_, theirs));
        run_blocking(0);
        EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);
        run_blocking(0);
    }
    disk->clear_faults();
    const uint64_t reads = disk->read_operations();
    EXPECT_FALSE(merge(cold_, theirs));
    run_blocking(0);
    EXPECT_EQ(disk->read_operations(), reads) << "a failing disk is asked once a tick";
    copy_->age_cold(0);
    run_blocking(0);
    EXPECT_TRUE(merge(cold_, theirs));
    expect_recount(*node->core().store, core());
    EXPECT_EQ(connect()("GET " + cold_).substr(0, 1), "$");
}

TEST_F(Copies, MayDieWhileTheDiskIsBeingRead) {
    begin(100);
    std::string cell;
    EXPECT_EQ(read(cold_, cell), ExchangeCopy::Read::later);
    copy_ = nullptr;
    run_blocking(0);
}

TEST_F(Copies, WhileTheLogFailsNothingIsJoined) {
    begin();
    disk->fail_at(disk->operations() + 1, ErrorKind::no_space, true);
    connect()("SET k v");
    ASSERT_TRUE(node->core().log_is_failing());
    const std::string theirs = cell_of("v", 99, stamp_now());
    EXPECT_FALSE(merge("k2", theirs));
    disk->clear_faults();
    node->sync_step();
    settle();
    EXPECT_TRUE(merge("k2", theirs));
}

}  // namespace cell_copy_test
}  // namespace
}  // namespace torc
