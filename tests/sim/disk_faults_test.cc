// Clusters with full, unreadable and hanging disks, at both levels (docs/internals/disk-faults.md).
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <list>
#include <optional>

#include "node/local/core/node_core.h"
#include "node/local/core/watched_disk.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {
namespace disk_faults_test_cc {

using testing::EndsWith;
using testing::StartsWith;

constexpr std::string_view kOk = "+OK\r\n";

/// The parameter makes all keys linearizable. Machine `a_` coordinates or leads the hash tag {t}.
class DiskFaults : public LeaderClientsFixture, public testing::WithParamInterface<bool> {
  protected:
    DiskFaults() : LeaderClientsFixture(options()) {
        find_owners();
        if (GetParam()) find_roles();
    }
    /// Sets `a_`, `b_` and `c_` to the owners of {t} in their order, and then to the other machines.
    void find_owners() {
        const auto topology = core(0).topology();
        const auto owners = topology->ring->owners(shard_of(key_slot("t")));
        std::array<unsigned, 3> machines = {0, 1, 2};
        std::ranges::stable_sort(machines, {}, [&](unsigned machine) {
            return std::ranges::find(owners, cluster_.machine(machine).id) - owners.begin();
        });
        a_ = machines[0];
        b_ = machines[1];
        c_ = machines[2];
    }
    static SimCluster::Options options() {
        SimCluster::Options options = all_keys_linearizable();
        if (!GetParam()) options.founder_directives.clear();
        options.always_sync = true;
        options.directives = {"--tables", "yes", "--enable-debug-command", "yes"};
        return options;
    }

    SimDisk& disk(unsigned machine) { return *cluster_.machine(machine).disk; }
    SimProcess& process(unsigned machine) { return *cluster_.machine(machine).process; }
    std::string why_not_ready(unsigned machine) { return process(machine).node().why_not_ready(); }
    WatchedDisk& watched(unsigned machine) { return *process(machine).node().core().store_disk; }
    void fill(unsigned machine) {
        disk(machine).set_capacity(disk(machine).used_bytes());
        process(machine).node().maintenance_step();
    }
    void fail_reads(unsigned machine) {
        disk(machine).fail_read_at(disk(machine).read_operations() + 1, ErrorKind::io, true);
    }
    void fail_writes(unsigned machine) {
        disk(machine).fail_at(disk(machine).operations() + 1, ErrorKind::no_space, true);
    }
    void move_keys_to_tables() {
        for (const unsigned machine : {a_, b_, c_}) ASSERT_EQ(ask(machine, "DEBUG MERGE-TABLES"), kOk);
    }
    void store_hash_with_cold_pages() {
        ask(a_, "EVAL \"for i = 1, 600 do redis.call('HSET', KEYS[1], i, ('v'):rep(100)) end\" 1 {t}h");
        move_keys_to_tables();
        // Only the heads come back into memory.
        for (const unsigned machine : {a_, b_, c_}) EXPECT_EQ(ask(machine, "EXISTS {t}h"), ":1\r\n");
    }
    void store_two_large_lists() {
        const std::string script = "for i = 1, 600 do redis.call('RPUSH', KEYS[1], i .. ('v'):rep(100)) end";
        for (const char* const list : {"from", "to"})
            ask(a_, fmt::format("EVAL \"{}\" 1 {{t}}{}", script, list));
    }
    /// All keys are on disk, and each read of `a_` from the n-th on fails. Heals the disk afterwards.
    std::string ask_while_reads_fail_from(unsigned n, const std::string& line) {
        move_keys_to_tables();
        disk(a_).fail_read_at(disk(a_).read_operations() + n, ErrorKind::io, true);
        const Reply reply = send(a_, kLane, line);
        cluster_.run_for(4 * kS);
        heal();
        return *reply;
    }
    void expect_moved(unsigned elements) {
        EXPECT_EQ(ask(a_, "LLEN {t}from"), fmt::format(":{}\r\n", 600 - elements));
        EXPECT_EQ(ask(a_, "LLEN {t}to"), fmt::format(":{}\r\n", 600 + elements));
    }
    void store_large_values(const std::string& options = "") {
        for (int i = 0; i < 20; ++i)
            send(a_, kLane, fmt::format("SET {{t}}large{} {} {}", i, std::string(60'000, 'v'), options));
        cluster_.run_for(kS);
    }
    bool takes_writes_soon() {
        for (int attempt = 0; attempt < 150; ++attempt)
            if (ask(a_, "SET {t}new v") == kOk) return true;
        return false;
    }
    void heal() {
        for (const unsigned machine : {a_, b_, c_}) {
            disk(machine).set_capacity(UINT64_MAX);
            disk(machine).clear_faults();
            process(machine).set_sync_hangs(false);
        }
        cluster_.run_for(kS);
        for (const unsigned machine : {a_, b_, c_})
            EXPECT_TRUE(run_until(10 * kS, [&] { return why_not_ready(machine).empty(); }))
                << why_not_ready(machine);
    }
};

TEST_P(DiskFaults, AFullNodeHandsOverWithoutAnError) {
    const Connection waiting = connect(a_), waiting_elsewhere = connect(c_);
    write(waiting, {"BLPOP {t}jobs 0"});
    write(waiting_elsewhere, {"BLPOP {t}jobs 0"});
    store_large_values();
    fill(a_);
    EXPECT_EQ(ask(connect(a_), {"INCR {t}n"}), ":1\r\n");
    EXPECT_EQ(ask(b_, "INCR {t}n"), ":2\r\n");
    EXPECT_EQ(ask(a_, "GET {t}n"), bulk("2"));
    EXPECT_EQ(ask(b_, "RPUSH {t}jobs x x"), ":2\r\n");
    for (const Connection& each : {waiting, waiting_elsewhere})
        EXPECT_EQ(read(each), "*2\r\n" + bulk("{t}jobs") + bulk("x"));
    // The disk has room for a moment after the log has used the file RESERVE.
    EXPECT_NE(why_not_ready(a_), "");
    EXPECT_TRUE(run_until(kS, [&] { return why_not_ready(a_) == "disk fault: the disk is full"; }));
    heal();
    EXPECT_EQ(ask(a_, "INCR {t}n"), ":3\r\n");
}

TEST_P(DiskFaults, DisksThatFillInTurnAreFreedByDeletions) {
    store_large_values();
    fill(a_);
    EXPECT_EQ(ask(b_, "SET {t}missed v"), kOk);
    fill(b_);
    send(c_, kLane, "SET {t}in-flight v");
    cluster_.run_for(kS);
    EXPECT_THAT(ask(c_, "SET {t}new v"), StartsWith("-MISCONF"));
    fill(c_);
    cluster_.run_for(kS);
    for (const unsigned machine : {a_, b_, c_}) {
        EXPECT_EQ(ask(machine, "GET {t}missed"), bulk("v"));
        EXPECT_THAT(ask(machine, "SET {t}new v"), StartsWith("-MISCONF"));
        EXPECT_THAT(ask(machine, "EVAL \"redis.call('SET', KEYS[1], 1)\" 1 {t}new"), StartsWith("-MISCONF"));
    }
    EXPECT_EQ(why_not_ready(c_), "");
    for (const unsigned machine : {a_, b_, c_})
        EXPECT_EQ(ask(machine, fmt::format("DEL {{t}}large{}", machine)), ":1\r\n");
    EXPECT_EQ(ask(a_, "FLUSHALL"), kOk);
    EXPECT_EQ(ask(a_, "EXISTS {t}missed"), ":0\r\n");
    EXPECT_TRUE(takes_writes_soon());
}

TEST_P(DiskFaults, FullDisksLeaveNoScriptHalfDone) {
    store_large_values();
    fill(b_);
    fill(c_);
    cluster_.run_for(kS);
    const std::string replace = "EVAL \"redis.call('DEL', KEYS[1]) return redis.call('INCR', KEYS[2])\" 2 ";
    for (const char* const key : {"{t}large0", "{t}large1"}) ask(a_, replace + key + " {t}replaced");
    heal();
    // Only a leader checks the disks of the other replicas, and refuses the second run at its deletion.
    EXPECT_EQ(ask(a_, "EXISTS {t}large0 {t}large1") + ask(a_, "INCRBY {t}replaced 0"),
              GetParam() ? ":1\r\n:1\r\n" : ":0\r\n:2\r\n");
}

TEST_P(DiskFaults, DisksThatFillTogetherAreFreedByExpiry) {
    store_large_values("EX 4");
    for (const unsigned machine : {a_, b_, c_}) fill(machine);
    for (const unsigned machine : {a_, b_, c_}) send(machine, kLane, "SET {t}new v");
    cluster_.run_for(kS);
    EXPECT_THAT(ask(b_, "SET {t}new v"), StartsWith("-MISCONF"));
    EXPECT_EQ(ask(b_, "STRLEN {t}large0"), ":60000\r\n");
    EXPECT_TRUE(takes_writes_soon());
}

TEST_P(DiskFaults, FullNodesServeWhatTheFirstHasMissedAfterARestart) {
    store_large_values();
    fill(a_);
    EXPECT_EQ(ask(b_, "MSET {t}read v {t}deleted v"), kOk);
    for (const unsigned machine : {b_, c_}) fill(machine);
    for (const unsigned machine : {a_, b_, c_}) {
        cluster_.crash(machine);
        disk(machine).set_capacity(disk(machine).used_bytes() + 30'000);
    }
    for (const unsigned machine : {a_, b_, c_}) ASSERT_TRUE(cluster_.start(machine));
    cluster_.run_for(5 * kS);
    EXPECT_EQ(ask(a_, "GET {t}read"), bulk("v"));
    EXPECT_EQ(ask(b_, "DEL {t}deleted"), ":1\r\n");
    EXPECT_EQ(ask(c_, "EXISTS {t}deleted"), ":0\r\n");
}

TEST_P(DiskFaults, AKeyThatCannotBeReadComesFromAnotherReplica) {
    EXPECT_EQ(ask(a_, "MSET {t}k v {t}n 7"), kOk);
    move_keys_to_tables();
    fail_reads(a_);
    const Reply value = send(a_, kLane, "GET {t}k"), number = send(b_, kLane, "INCR {t}n");
    cluster_.run_for(2 * kS);
    EXPECT_EQ(*value, bulk("v"));
    EXPECT_EQ(*number, ":8\r\n");
    EXPECT_EQ(why_not_ready(a_), "disk fault: reads fail");
    heal();
    EXPECT_EQ(ask(a_, "INCR {t}n"), ":9\r\n");
}

TEST_P(DiskFaults, PagesThatNoReplicaCanReadAreKept) {
    const std::string count = "EVAL \"return #redis.call('HVALS', KEYS[1])\" 1 {t}h";
    store_hash_with_cold_pages();
    for (const unsigned machine : {a_, b_, c_}) fail_reads(machine);
    for (int i = 0; i < 10; ++i) EXPECT_THAT(ask(a_, count), StartsWith("-"));
    for (const unsigned machine : {a_, b_, c_})
        EXPECT_EQ(core(machine).cells[shard_of(key_slot("t"))].keys, 1);
    heal();
    EXPECT_EQ(ask(a_, count), ":600\r\n");
}

TEST_P(DiskFaults, ATransactionThatCannotReadAPageRunsWholeOnAnotherReplica) {
    store_hash_with_cold_pages();
    fail_reads(a_);
    const Reply reply = send(a_, kLane, "MULTI\r\nPING\r\nHSTRLEN {t}h 300\r\nEXEC");
    cluster_.run_for(3 * kS);
    EXPECT_THAT(*reply, EndsWith("*2\r\n+PONG\r\n:100\r\n"));
}

TEST_P(DiskFaults, AScriptWhosePageNoReplicaCanReadChangesNothing) {
    store_hash_with_cold_pages();
    EXPECT_EQ(ask(a_, "SET {t}n 7"), kOk);
    for (const unsigned machine : {a_, b_, c_}) fail_reads(machine);
    EXPECT_THAT(ask(a_, "EVAL \"redis.call('INCR', KEYS[1]) redis.pcall('HVALS', KEYS[2])\" 2 {t}n {t}h"),
                StartsWith("-"));
    heal();
    EXPECT_EQ(ask(a_, "GET {t}n"), bulk("7"));
}

TEST_P(DiskFaults, AMoveBetweenLargeListsRunsWholeOnAnotherReplicaWhicheverReadFails) {
    store_two_large_lists();
    for (unsigned n = 1; n <= 10; ++n) {
        SCOPED_TRACE(n);
        EXPECT_THAT(ask_while_reads_fail_from(n, "LMOVE {t}from {t}to LEFT RIGHT"), StartsWith("$"));
        expect_moved(n);
    }
}

TEST_P(DiskFaults, AMoveBetweenTheOnlyCopiesOfLargeListsIsWholeOrAbsentWhicheverReadFails) {
    ASSERT_EQ(ask(a_, "TORC.RING REPLICATION-FACTOR 1"), kOk);
    ASSERT_TRUE(run_until(30 * kS, [&] { return cluster_.is_quiet(); }));
    find_owners();
    store_two_large_lists();
    unsigned moved = 0;
    for (const char* const move :
         {"LMOVE {t}from {t}to LEFT RIGHT",
          "EVAL \"return redis.pcall('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT')\" 2 {t}from {t}to"}) {
        const unsigned moved_before = moved;
        for (unsigned n = 1; n <= 10; ++n) {
            SCOPED_TRACE(n);
            moved += ask_while_reads_fail_from(n, move).starts_with("$") ? 1 : 0;
            expect_moved(moved);
        }
        EXPECT_THAT(moved - moved_before, testing::AllOf(testing::Gt(0u), testing::Lt(10u)));
    }
}

TEST_P(DiskFaults, AReplicaKeepsItsCopyWhicheverReadOfAPageFails) {
    store_two_large_lists();
    const auto generation = [this] { return (*core(b_).groups)[kGroupOfAllShards].lock()->generation(); };
    const uint32_t first_generation = generation();
    const ShardId shard = shard_of(key_slot("t"));
    for (unsigned n = 1; n <= 10; ++n) {
        SCOPED_TRACE(n);
        move_keys_to_tables();
        disk(b_).fail_read_at(disk(b_).read_operations() + n, ErrorKind::io, true);
        EXPECT_THAT(ask(a_, "LMOVE {t}from {t}to LEFT RIGHT"), StartsWith("$"));
        cluster_.run_for(kS);
        heal();
        EXPECT_EQ(generation(), first_generation);
        EXPECT_TRUE(
            run_until(10 * kS, [&] { return core(b_).forest.root(shard) == core(a_).forest.root(shard); }));
    }
    const std::string show = "LRANGE {t}from 0 -1\r\nLRANGE {t}to 0 -1";
    EXPECT_TRUE(ask(b_, "READONLY\r\n" + show).ends_with(ask(a_, show)));
}

class GivenUpCopy : public LeaderClientsFixture {};

TEST_F(GivenUpCopy, TheGroupServesAgainOnceItsDeadMemberIsRemovedByForce) {
    find_roles();
    ASSERT_EQ(ask(a_, "SET n 7"), kOk);
    cluster_.crash(a_);
    (*core(b_).groups)[kGroupOfAllShards].lock()->give_up_copy();
    cluster_.run_for(5 * kS);
    const Connection client = connect(c_);
    write(client, {"GET n"});
    ASSERT_THAT(read(client, 15 * kS), StartsWith("-"));
    ASSERT_EQ(ask(c_, "TORC.RING FORCE-REMOVE " + node_name(cluster_.machine(a_).id)), kOk);
    cluster_.run_for(5 * kS);
    EXPECT_EQ(ask(b_, "INCR n"), ":8\r\n");
}

TEST_P(DiskFaults, ReadinessAndClusterStateAgreeWhenMostLogsHang) {
    for (const unsigned machine : {b_, c_}) process(machine).set_sync_hangs(true);
    send(a_, kLane, "INCR {t}n");
    cluster_.run_for(3 * kS);
    EXPECT_THAT(why_not_ready(a_), StartsWith("no quorum"));
    EXPECT_THAT(ask(a_, "CLUSTER INFO"), testing::HasSubstr("cluster_state:fail"));
    heal();
    EXPECT_THAT(ask(a_, "CLUSTER INFO"), testing::HasSubstr("cluster_state:ok"));
}

TEST_P(DiskFaults, AHungSyncIsWaitedForOnlyIfAllHang) {
    const Connection client = connect(a_);
    for (const unsigned machine : {a_, b_, c_}) process(machine).set_sync_hangs(true);
    write(client, {"INCR {t}n"});
    cluster_.run_for(2500 * kMs);
    EXPECT_EQ(*client.received, "");
    EXPECT_EQ(why_not_ready(b_), "disk fault: a sync does not return");

    for (const unsigned machine : {b_, c_}) process(machine).set_sync_hangs(false);
    EXPECT_THAT(read(client, kS), StartsWith(GetParam() ? ":1" : "-INDOUBT"));
    EXPECT_EQ(ask(client, {"INCR {t}n"}), ":2\r\n");
    EXPECT_EQ(ask(c_, "INCR {t}n"), ":3\r\n");
    heal();
}

TEST_P(DiskFaults, ANodeWhoseControlThreadHangsIsNotReady) {
    EXPECT_EQ(why_not_ready(a_), "");
    cluster_.machine(a_).clock.advance_ms(3000);
    EXPECT_THAT(why_not_ready(a_), StartsWith("disk fault"));
}

TEST_P(DiskFaults, ANodeThatHangsInAWriteIsReplaced) {
    {
        const WatchedDisk::TimedCall call(watched(a_), 100);
        process(a_).keep_busy(5 * kS);
        const Reply in_flight = send(b_, kLane, "SET {t}k v");
        cluster_.run_for(1500 * kMs);
        const Reply later = send(c_, kLane, "INCR {t}n");
        cluster_.run_for(700 * kMs);  // the node looked busy at first, which must not extend the deadline
        EXPECT_THAT(*in_flight, StartsWith(GetParam() ? "+OK" : "-INDOUBT"));
        cluster_.run_for(800 * kMs);
        EXPECT_EQ(*later, ":1\r\n");
        EXPECT_EQ(why_not_ready(a_), "disk fault: a read or write does not return");
        EXPECT_EQ(why_not_ready(b_), "");
        cluster_.run_for(2 * kS);
    }
    heal();
    EXPECT_EQ(ask(a_, "INCR {t}n"), ":2\r\n");
}

TEST_P(DiskFaults, APauseOrSlowBackgroundWorkIsNoFault) {
    const auto has_fault = [this] { return core(a_).disk != DiskState::healthy; };
    std::optional<WatchedDisk::TimedCall> call(std::in_place, watched(a_), 100);
    cluster_.freeze(a_);
    cluster_.run_for(kS);
    cluster_.thaw(a_);
    EXPECT_FALSE(run_until(300 * kMs, has_fault));
    {
        const WatchedDisk::BackgroundWork background;
        call.emplace(watched(a_), 100);
    }
    EXPECT_FALSE(run_until(2 * kS, has_fault));
}

TEST_P(DiskFaults, NoNodeYieldsIfAllDisksAreSlow) {
    std::list<WatchedDisk::TimedCall> calls;
    for (const unsigned machine : {a_, b_, c_}) {
        calls.emplace_back(watched(machine), 100);
        cluster_.run_for(200 * kMs);
    }
    const uint64_t unsettles = core(a_).unsettle_count();
    for (; !calls.empty(); calls.pop_back()) cluster_.run_for(kS);
    EXPECT_EQ(core(a_).disk, DiskState::stalled);
    EXPECT_EQ(core(a_).unsettle_count(), unsettles);
    EXPECT_EQ(ask(b_, "INCR {t}n"), ":1\r\n");
}

TEST_P(DiskFaults, ARestartEndsTheReportOfAFault) {
    const auto sees_fault = [this] { return core(a_).topology()->has_disk_faults; };
    fail_writes(b_);
    EXPECT_EQ(ask(a_, "SET {t}k v"), kOk);
    ASSERT_TRUE(run_until(kS, sees_fault));
    cluster_.crash(b_);
    disk(b_).clear_faults();
    ASSERT_TRUE(cluster_.start(b_));
    EXPECT_TRUE(run_until(kS, [&] { return !sees_fault(); }));
}

/// A consensus group without a log has no leader, so this holds only for leaderless keys.
class FailedLogs : public DiskFaults {
  protected:
    void fail_first_log() {
        fail_writes(a_);
        ask(b_, "SET {t}missed old");
        cluster_.run_for(kS);
    }
    void fail_other_logs() {
        for (const unsigned machine : {b_, c_}) fail_writes(machine);
        ask(b_, "SET {t}last v");
        // Each yields to the other if their reports cross.
        keep_others_out_of_sync();
        cluster_.run_for(kS);
    }
    /// Lasts while all logs fail. The two would soon find their copies equal, and serve the reads themselves.
    void keep_others_out_of_sync() {
        if (cluster_.machine(a_).process == nullptr || core(a_).disk != DiskState::unwritable) return;
        for (const unsigned machine : {b_, c_}) core(machine).unsettle_all();
        cluster_.events.at(cluster_.events.now_us() + 5 * kMs, [this] { keep_others_out_of_sync(); });
    }
    void add_entries(const std::string& key, int count) {
        const char* const script =
            "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', ('v'):rep(900)) end";
        ASSERT_EQ(ask(b_, fmt::format("EVAL \"{}\" 1 {} {}", script, key, count)), "$-1\r\n");
    }
};
INSTANTIATE_TEST_SUITE_P(Quorum, FailedLogs, testing::Values(false));

TEST_P(FailedLogs, ThatFailInTurnStillServeReads) {
    ask(a_, "EVAL \"for i = 1, 600 do redis.call('HSET', KEYS[1], i, ('v'):rep(100)) end\" 1 {t}h");
    fail_first_log();
    ASSERT_EQ(ask(b_, "SET {t}missed new"), kOk);
    ASSERT_EQ(ask(b_, "HSET {t}h 1 new"), ":0\r\n");
    fail_other_logs();
    for (const unsigned machine : {a_, b_, c_}) {
        ASSERT_EQ(core(machine).disk, DiskState::unwritable);
        EXPECT_EQ(ask(machine, "GET {t}missed"), bulk("new"));
        EXPECT_EQ(ask(machine, "HGET {t}h 1"), bulk("new"));
        const Reply exec = send(machine, kLane, "MULTI\r\nGET {t}missed\r\nEXEC");
        EXPECT_TRUE(run_until(2 * kS, [&] { return exec->ends_with(bulk("new")); })) << *exec;
    }
}

TEST_P(FailedLogs, ReadsThatCannotMoveMergeIntoMemory) {
    const std::string other = keys_of({a_}, 1).front();
    const auto streams = {"{t}small", "{t}behind", "{t}paged", "{t}heavy"};
    add_entries("{t}behind", 4);
    fail_first_log();
    add_entries("{t}paged", 4);
    add_entries("{t}heavy", 400);
    for (const char* const key : streams)
        ASSERT_EQ(ask(b_, fmt::format("XADD {} 999 f new", key)), bulk("999-0"));
    ASSERT_EQ(ask(b_, "SET {t}missed new"), kOk);
    ASSERT_EQ(ask(b_, "SADD " + other + " new"), ":1\r\n");
    fail_other_logs();
    EXPECT_EQ(ask(a_, "XLEN {t}heavy"), ":401\r\n");
    for (const unsigned machine : {b_, a_}) {
        for (const char* const key : streams)
            EXPECT_THAT(ask(machine, fmt::format("XREAD BLOCK 0 STREAMS {} 998", key)), EndsWith(bulk("new")))
                << key;
        EXPECT_THAT(ask(connect(machine), {"WATCH {t}missed", "MULTI", "GET {t}missed", "EXEC"}),
                    EndsWith(bulk("new")));
        EXPECT_EQ(ask(machine, "SUNION {t}none " + other), "*1\r\n" + bulk("new"));
        EXPECT_THAT(ask(machine, "SUNIONSTORE {t}copy " + other), StartsWith("-MISCONF"));
    }
    cluster_.crash(a_);
    disk(a_).clear_faults();
    ASSERT_TRUE(cluster_.start(a_));
    heal();
    EXPECT_EQ(ask(a_, "GET {t}missed"), bulk("new"));
}

TEST_P(FailedLogs, MergesIntoMemoryAreBounded) {
    fail_first_log();
    for (const std::string key : {"{t}first", "{t}second"})
        ASSERT_EQ(ask(b_, "EVAL \"return redis.call('SET', KEYS[1], ('v'):rep(2200000))\" 1 " + key), kOk);
    fail_other_logs();
    EXPECT_EQ(ask(a_, "WATCH {t}first"), kOk);
    EXPECT_THAT(ask(a_, "WATCH {t}second"), StartsWith("-MISCONF"));
    EXPECT_EQ(ask(a_, "STRLEN {t}second"), ":2200000\r\n");
}

INSTANTIATE_TEST_SUITE_P(Levels, DiskFaults, testing::Bool(),
                         [](const auto& level) { return level.param ? "Linearizable" : "Quorum"; });

}  // namespace disk_faults_test_cc
}  // namespace
}  // namespace torc
