// State transfers between whole nodes. The machines A, B and C own all keys, and A is the preferred leader.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "consensus/group_table.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "keyspace/stored_pages.h"
#include "node/core/node_core.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class TransferStories : public SimClusterFixture {
  protected:
    static constexpr unsigned kA = 0, kB = 1, kC = 2;
    static constexpr int kKeys = 24;  // of 100 KB: more than the backlog and a redo file's buffer hold
    using Roots = std::vector<uint64_t>;

    explicit TransferStories(std::vector<std::string> directives = {}, bool always_sync = false)
        : SimClusterFixture(options(std::move(directives), always_sync)) {}
    static SimCluster::Options options(std::vector<std::string> directives, bool always_sync) {
        directives.insert(directives.begin(), {"--maxmemory", "16mb"});  // the backlog gets a sixteenth
        return {.always_sync = always_sync,
                .anti_entropy_seconds = 600,
                .varies_paging = false,
                .directives = std::move(directives),
                .founder_directives = {"--cluster-linearizable", "yes"}};
    }

    bool run_until(const std::function<bool()>& is_done, int64_t most_us = 30 * kS, int64_t step_us = kMs) {
        for (int64_t us = 0; us < most_us && !is_done(); us += step_us) cluster_.run_for(step_us);
        return is_done();
    }
    std::string call(unsigned machine, const std::string& line) {
        const Reply reply = send(machine, 1, line);
        run_until([&] { return !reply->empty(); });
        return *reply;
    }
    /// Gives the keys k1 to k24 values of 100 KB that begin with `version`, each in an entry of its own.
    void write_all(unsigned machine, int version) {
        for (int i = 1; i <= kKeys; ++i)
            ASSERT_EQ(call(machine, fmt::format("EVAL \"return redis.call('SET', KEYS[1], '{}:' .. "
                                                "string.rep('x', 100000))\" 1 k{}",
                                                version, i)),
                      "+OK\r\n");
        cluster_.run_for(200 * kMs);
    }
    void expect_all(unsigned machine, int version) {
        const std::string start = fmt::format("{}:", version);
        for (int i = 1; i <= kKeys; ++i)
            ASSERT_EQ(call(machine, fmt::format("GETRANGE k{} 0 {}", i, start.size() - 1)),
                      fmt::format("${}\r\n{}\r\n", start.size(), start));
    }

    bool is_up(unsigned machine) {
        return cluster_.machine(machine).process != nullptr &&
               !cluster_.machine(machine).process->node().loading();
    }
    Store& store(unsigned machine) { return *cluster_.machine(machine).process->node().core().store; }
    GroupStatus status(unsigned machine, GroupId group = kGroupOfAllShards) {
        return is_up(machine) ? (*core(machine).groups)[group].lock()->status() : GroupStatus{};
    }
    const GroupCounters& counters(unsigned machine) { return core(machine).groups->counters; }
    Roots roots(unsigned machine) {
        Roots all;
        for (ShardId shard = 0; shard < kShards; ++shard) all.push_back(core(machine).forest.root(shard));
        return all;
    }
    bool has_file(unsigned machine, const std::string& suffix) {
        return cluster_.machine(machine).disk->exists("/data/cluster-redo-1024" + suffix);
    }
    bool is_like(unsigned machine, unsigned other) {
        return is_up(machine) && !status(machine).is_transferring && !status(machine).is_amnesiac &&
               status(machine).last == status(other).last && roots(machine) == roots(other);
    }
    void await_like(unsigned machine, unsigned other) {
        ASSERT_TRUE(run_until([&] { return is_like(machine, other); }, 60 * kS, 10 * kMs));
        EXPECT_TRUE(run_until([&] {
            return !has_file(machine, "") && !has_file(machine, ".part") && !has_file(machine, ".tail");
        }));
    }
    void cut_off(unsigned machine) {
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            cluster_.net.cut(machine, other, other != machine);
            cluster_.net.cut(other, machine, other != machine);
        }
    }
    void begin() {
        form(3);
        write_all(kA, 1);
        await_like(kB, kA);
        await_like(kC, kA);
    }
    /// B misses a version of all keys, and starts again.
    void leave_b_behind(int version) {
        cluster_.run_for(1100 * kMs);  // its log is synced
        cluster_.crash(kB);
        write_all(kA, version);
        ASSERT_TRUE(cluster_.start(kB));
    }
    /// Runs until B's sealed file has changed some keys, but not all.
    void await_half_applied() {
        ASSERT_TRUE(run_until([&] { return has_file(kB, ""); }, 30 * kS, 50));
        const Roots before = roots(kB);
        ASSERT_TRUE(run_until([&] { return roots(kB) != before; }, kS, 20));
        ASSERT_NE(roots(kB), roots(kA));
    }
    /// Stops B's disk at each operation of a transfer in turn.
    void crash_at_every_step(bool loses_power) {
        begin();
        bool has_resumed = false;
        for (int n = 1, version = 2;; ++n, ++version) {
            SCOPED_TRACE(n);
            const Roots before = roots(kB);
            leave_b_behind(version);
            ASSERT_TRUE(run_until([&] { return status(kB).is_transferring; }, 30 * kS, 50));
            SimDisk& disk = *cluster_.machine(kB).disk;
            disk.stop_at(disk.operations() + static_cast<uint64_t>(n));
            ASSERT_TRUE(
                run_until([&] { return disk.stopped() || !status(kB).is_transferring; }, 30 * kS, 50));
            const bool was_stopped = disk.stopped();
            loses_power ? cluster_.power_loss(kB) : cluster_.crash(kB);
            has_resumed |= has_file(kB, "");

            cut_off(kB);
            ASSERT_TRUE(cluster_.start(kB));
            cluster_.run_for(500 * kMs);
            ASSERT_FALSE(status(kB).is_transferring);
            ASSERT_EQ(roots(kB), status(kB).last == status(kA).last ? roots(kA) : before);
            cluster_.net.heal();
            ASSERT_NO_FATAL_FAILURE(await_like(kB, kA));
            if (!was_stopped) break;
        }
        EXPECT_TRUE(has_resumed);
    }
};

TEST_F(TransferStories, ASmallDifferenceNeedsNoFile) {
    begin();
    cluster_.crash(kB);
    call(kA, "MSET new 1 k1 short");
    call(kA, "DEL k2");
    cluster_.run_for(16 * kS);  // the backlog forgets them
    cluster_.machine(kB).disk->clear_operation_log();
    ASSERT_TRUE(cluster_.start(kB));
    await_like(kB, kA);
    EXPECT_EQ(counters(kB).transfers, 1u);
    EXPECT_EQ(counters(kB).transferred_keys, 3u);
    EXPECT_THAT(cluster_.machine(kB).disk->operation_log(),
                testing::Each(testing::Not(testing::HasSubstr("redo"))));
}

TEST_F(TransferStories, History03ACopyIsUntouchedUntilItsFileIsSealed) {
    begin();
    const Roots before = roots(kB);
    leave_b_behind(2);
    ASSERT_TRUE(run_until([&] { return has_file(kB, ".part"); }, 30 * kS, 20));
    EXPECT_EQ(roots(kB), before);
    cluster_.crash(kA);
    expect_all(kB, 2);  // C needs B's vote, and then B's transfer
    await_like(kB, kC);
}

TEST_F(TransferStories, History03AHalfAppliedCopyVotesAndIsCompletedAfterACrash) {
    begin();
    leave_b_behind(2);
    await_half_applied();
    const Position last = status(kA).last;
    EXPECT_EQ(status(kB).last, last);
    cluster_.crash(kA);
    cluster_.crash(kB);
    cluster_.crash(kC);
    ASSERT_TRUE(cluster_.start(kB));
    ASSERT_TRUE(run_until([&] { return status(kB).last == last && !status(kB).is_transferring; }));
    ASSERT_TRUE(cluster_.start(kC));
    cluster_.run_for(3 * kS);
    expect_all(kB, 2);
    await_like(kB, kC);
    EXPECT_EQ(counters(kB).transferred_keys, 0u);
}

TEST_F(TransferStories, History04AFormerLeaderLosesItsUncommittedKeys) {
    begin();
    cut_off(kA);
    send(kA, 1, "MSET ghost 1 k1 ghost");
    send(kA, 1, "DEL k2");
    cluster_.run_for(50 * kMs);
    ASSERT_NE(roots(kA), roots(kB));
    cluster_.crash(kA);  // so nobody sends the commands again
    ASSERT_EQ(call(kB, "SET newer 1"), "+OK\r\n");
    cluster_.net.heal();
    ASSERT_TRUE(cluster_.start(kA));
    await_like(kA, kB);
    EXPECT_EQ(counters(kA).transferred_keys, 4u);
    ASSERT_TRUE(run_until([&] { return status(kA).role == GroupStatus::Role::leader; }));
    EXPECT_EQ(call(kA, "EXISTS ghost newer"), ":1\r\n");
    expect_all(kA, 1);
}

TEST_F(TransferStories, History05ADeposedLeadersTransferIsNotSealed) {
    begin();
    leave_b_behind(2);
    ASSERT_TRUE(run_until([&] { return counters(kB).transferred_keys == kKeys; }, 30 * kS, 20));
    // The file is complete, and its sync takes until B has promised a later term.
    const Term deposed = status(kA).term;
    cluster_.machine(kB).disk_delay_us = 4500 * kMs;
    cluster_.run_for(20 * kMs);
    cluster_.machine(kB).disk_delay_us = 100;
    cluster_.crash(kA);
    const Reply newer = send(kC, 1, "SET newer 1");
    ASSERT_TRUE(run_until([&] {
        EXPECT_FALSE(status(kB).last == (Position{deposed, status(kC).last.number - 1}));
        return !newer->empty();
    }));
    ASSERT_EQ(*newer, "+OK\r\n");
    await_like(kB, kC);
    EXPECT_EQ(counters(kB).transfers, 1u);
    EXPECT_EQ(counters(kB).transferred_keys, 2u * kKeys + 0u);
}

TEST_F(TransferStories, ACrashAtAnyStepLeavesTheOldCopyOrTheNew) {
    crash_at_every_step(false);
}

class SyncedTransferStories : public TransferStories {
  protected:
    SyncedTransferStories() : TransferStories({}, true) {}
};

TEST_F(SyncedTransferStories, APowerLossAtAnyStepLeavesTheOldCopyOrTheNew) {
    crash_at_every_step(true);
}

TEST_F(TransferStories, AnyDiskOperationMayFail) {
    begin();
    for (uint64_t n = 1, operations = 1; n <= operations; ++n) {
        SCOPED_TRACE(n);
        leave_b_behind(static_cast<int>(n) + 1);
        ASSERT_TRUE(run_until([&] { return status(kB).is_transferring; }, 30 * kS, 50));
        SimDisk& disk = *cluster_.machine(kB).disk;
        const uint64_t before = disk.operations();
        disk.fail_at(before + n, ErrorKind::io, false);
        ASSERT_TRUE(run_until([&] { return !status(kB).is_transferring; }));
        operations = disk.operations() - before;
        disk.clear_faults();
        ASSERT_TRUE(run_until([&] { return is_like(kB, kA); }));
    }
}

TEST_F(TransferStories, AFullDiskDelaysTheTransferAndChangesNothing) {
    begin();
    const Roots before = roots(kB);
    leave_b_behind(2);
    ASSERT_TRUE(run_until([&] { return status(kB).is_transferring; }, 30 * kS, 50));
    SimDisk& disk = *cluster_.machine(kB).disk;
    disk.set_capacity(disk.used_bytes() + 500'000);
    cluster_.run_for(3 * kS);
    EXPECT_EQ(roots(kB), before);
    EXPECT_FALSE(has_file(kB, ".part"));
    disk.set_capacity(UINT64_MAX);
    await_like(kB, kA);
}

TEST_F(TransferStories, ADamagedSealedFileCostsTheCopyItsPosition) {
    begin();
    for (const uint64_t offset : {20, 2'000'000}) {
        leave_b_behind(offset == 20 ? 2 : 3);
        await_half_applied();
        cluster_.crash(kB);
        cluster_.machine(kB).disk->flip_bit("/data/cluster-redo-1024", offset, 1);
        cut_off(kB);
        ASSERT_TRUE(cluster_.start(kB));
        cluster_.run_for(500 * kMs);
        EXPECT_TRUE(status(kB).is_amnesiac && status(kB).last == Position{});
        EXPECT_FALSE(has_file(kB, ""));
        cluster_.net.heal();
        await_like(kB, kA);
    }
}

TEST_F(TransferStories, AnAppliedFileThatComesBackIsIgnored) {
    begin();
    leave_b_behind(2);
    await_half_applied();
    SimDisk& disk = *cluster_.machine(kB).disk;
    ASSERT_TRUE(disk.hard_link("/data/cluster-redo-1024", "/data/kept"));
    await_like(kB, kA);
    call(kA, "SET k1 later");
    await_like(kB, kA);
    cluster_.crash(kB);
    ASSERT_TRUE(disk.rename("/data/kept", "/data/cluster-redo-1024"));
    cut_off(kB);
    ASSERT_TRUE(cluster_.start(kB));
    cluster_.run_for(500 * kMs);
    EXPECT_TRUE(is_like(kB, kA));
    EXPECT_FALSE(has_file(kB, ""));
}

TEST_F(TransferStories, HotLargeCollectionsArriveWholeUnderSustainedWrites) {
    begin();
    cluster_.crash(kB);
    ASSERT_EQ(
        call(kA,
             "EVAL \"local v = string.rep('v', 300) for i = 1, 4000 do redis.call('RPUSH', 'list', v .. i) "
             "redis.call('HSET', 'hash', i, v) redis.call('ZADD', 'gone', i, v .. i) end\" 0"),
        "$-1\r\n");
    call(kA, "SETRANGE text 1500000 end");  // more than one piece
    cluster_.run_for(200 * kMs);
    ASSERT_TRUE(cluster_.start(kB));
    cluster_.machine(kB).disk_delay_us = 8 * kMs;
    int rounds = 0;
    bool has_crashed = false, had_tail = false;
    const auto is_done = [&] {
        return has_crashed && counters(kB).transfers != 0 && !status(kB).is_transferring;
    };
    for (; rounds < 5000 && !is_done(); ++rounds) {
        if (!status(kB).is_transferring) cluster_.run_for(5 * kMs);
        call(kA,
             fmt::format("EVAL \"local n = ARGV[1] redis.call('LPOP', 'list') redis.call('RPUSH', 'list', n) "
                         "redis.call('HDEL', 'hash', n) redis.call('HINCRBY', 'hash', 'sum', 1) "
                         "redis.call('APPEND', 'text', n) redis.call('DEL', 'again' .. n % 5) "
                         "redis.call('SADD', 'again' .. (n + 2) % 5, n) "
                         "redis.call('SET', 'load', n .. string.rep('x', 30000))\" 0 {}",
                         rounds + 1));
        if (is_up(kB) && counters(kB).transferred_bytes > 1'000'000) call(kA, "DEL gone");
        had_tail |= has_file(kB, ".tail");
        if (!has_crashed && had_tail && has_file(kB, "")) {
            has_crashed = true;
            cluster_.crash(kB);
            ASSERT_TRUE(cluster_.start(kB));
        }
    }
    ASSERT_TRUE(is_done());
    await_like(kB, kA);
    for (const char* const name : {"list", "hash"}) {
        const KeyRef key = make_key_ref(name, store(kB).hash_seed());
        EXPECT_TRUE(has_sound_pages(store(kB), key.slot, copy_of_value(store(kB), 0, key).value())) << name;
    }
    EXPECT_EQ(call(kB, "TORC.WITH R one HGET hash sum"), call(kA, "HGET hash sum"));
}

TEST_F(TransferStories, WritesFasterThanTheBacklogHoldsForceNoSecondTransfer) {
    begin();
    leave_b_behind(2);
    ASSERT_TRUE(run_until([&] { return status(kB).is_transferring; }, 30 * kS, 50));
    cluster_.machine(kB).disk_delay_us = 40 * kMs;
    bool had_tail = false;
    int writes = 0;
    for (; writes < 1000 && status(kB).is_transferring; ++writes) {
        call(kA, fmt::format("EVAL \"redis.call('SET', 'w{}', string.rep('x', 80000))\" 0", writes % 10));
        cluster_.run_for(10 * kMs);
        had_tail |= has_file(kB, ".tail");
    }
    EXPECT_TRUE(had_tail && writes < 1000) << writes;
    await_like(kB, kA);
    EXPECT_EQ(counters(kB).transfers, 1u);
}

TEST_F(TransferStories, TransferRateHoldsOnlyWhileTheGroupHasItsMajority) {
    begin();
    leave_b_behind(2);
    ASSERT_TRUE(cluster_.machine(kB).process->node().config().set({{"transfer-rate", "200000"}}));
    ASSERT_TRUE(run_until([&] { return status(kB).is_transferring; }));
    cluster_.run_for(3 * kS);
    EXPECT_THAT(counters(kB).transferred_bytes.load(),
                testing::AllOf(testing::Gt(400'000), testing::Lt(1'200'000)));
    cluster_.crash(kC);
    EXPECT_TRUE(run_until([&] { return is_like(kB, kA); }, 3 * kS));
}

TEST_F(TransferStories, ColdKeysAreTransferredWithinMaxmemory) {
    begin();
    for (const unsigned machine : {kA, kB, kC})
        ASSERT_TRUE(cluster_.machine(machine).process->node().config().set({{"maxmemory", "3mb"}}));
    cluster_.crash(kB);
    for (int i = 0; i < 100; ++i)
        call(kA, fmt::format("EVAL \"redis.call('SET', 'cold{}', string.rep('x', 100000))\" 0", i));
    call(kA, "DEL k1 k2");
    ASSERT_TRUE(cluster_.start(kB));
    ASSERT_TRUE(cluster_.machine(kB).process->node().config().set({{"maxmemory", "3mb"}}));
    uint64_t most_bytes = 0;
    ASSERT_TRUE(run_until(
        [&] {
            if (is_up(kB))
                most_bytes = std::max({most_bytes, store(kA).used_bytes(), store(kB).used_bytes()});
            return counters(kB).transfers != 0;
        },
        30 * kS, 50));
    await_like(kB, kA);
    EXPECT_LT(store(kA).stats().resident_keys, 40u);
    EXPECT_LT(most_bytes, 6u << 20);
}

class UnloggedTransferStories : public TransferStories {
  protected:
    UnloggedTransferStories() : TransferStories({"--maxmemory", "0", "--appendonly", "no", "--save", ""}) {}
};

TEST_F(UnloggedTransferStories, AFileIsNeverSealedWithoutALog) {
    begin();
    leave_b_behind(2);
    ASSERT_TRUE(run_until([&] { return has_file(kB, ".part") && !core(kB).is_empty(); }, 30 * kS, 20));
    EXPECT_FALSE(has_file(kB, ""));
    cluster_.crash(kB);
    ASSERT_TRUE(cluster_.start(kB));
    await_like(kB, kA);
    EXPECT_EQ(counters(kB).transferred_keys, uint64_t{kKeys});
}

TEST_F(TransferStories, FormerOwnersOfAShardedRingKeepNoKeys) {
    form(3);
    ASSERT_EQ(call(kA, "TORC.RING COORDINATORS ALL"), "+OK\r\n");
    ASSERT_TRUE(
        run_until([&] { return !ring(kA).has_one_group && !ring(kA).level_switch; }, 30 * kS, 50 * kMs));
    constexpr int kSmallKeys = 200;
    for (int i = 0; i < kSmallKeys; ++i) ASSERT_EQ(call(kA, fmt::format("SET s{0} {0}", i)), "+OK\r\n");
    form(4);
    const auto topology = core(kA).topology();
    for (ShardId shard = 0; shard < kShards; ++shard) {
        for (unsigned machine = 0; machine < 4; ++machine) {
            const NodeId first = topology->ring->owners(shard).front();
            unsigned leader = 0;
            while (cluster_.machine(leader).id != first) ++leader;
            const bool owns = topology->ring->owns(cluster_.machine(machine).id, shard);
            ASSERT_EQ(core(machine).forest.root(shard), owns ? core(leader).forest.root(shard) : 0) << shard;
        }
    }
    for (unsigned machine = 0; machine < 4; ++machine) EXPECT_EQ(core(machine).counters.hints_delivered, 0u);
    for (int i = 0; i < kSmallKeys; i += 10)
        EXPECT_THAT(call(3, fmt::format("GET s{}", i)), testing::EndsWith(fmt::format("\n{}\r\n", i)));
}

}  // namespace
}  // namespace torc
