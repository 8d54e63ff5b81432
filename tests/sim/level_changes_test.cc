// Whole nodes with linearizable keys: level switches and ring changes, under load and with faults.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <map>
#include <set>

#include "consensus/group_table.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {
namespace level_changes_test {

using ::testing::HasSubstr;

constexpr std::string_view kOk = "+OK\r\n";

class LevelChanges : public SimClusterFixture {
  protected:
    explicit LevelChanges(std::vector<std::string> founder_directives = {},
                          std::vector<std::string> directives = {})
        : SimClusterFixture({.anti_entropy_seconds = 600,
                             .threads = 2,
                             .varies_paging = false,
                             .directives = std::move(directives),
                             .founder_directives = std::move(founder_directives)}) {}

    template <class Condition>
    bool run_until(int64_t most_us, Condition condition) {
        for (int64_t us = 0; us < most_us && !condition(); us += kMs) cluster_.run_for(kMs);
        return condition();
    }
    bool becomes_quiet() {
        for (int n = 0; n < 600 && !cluster_.is_quiet(); ++n) cluster_.run_for(100 * kMs);
        return cluster_.is_quiet();
    }
    std::string ask(unsigned machine, const std::string& line) {
        const Reply reply = send(machine, 1, line);
        run_until(30 * kS, [&] { return !reply->empty(); });
        return *reply;
    }
    NodeId id(unsigned machine) { return cluster_.machine(machine).id; }
    void isolate(unsigned machine) {
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            cluster_.net.cut(machine, other, other != machine);
            cluster_.net.cut(other, machine, other != machine);
        }
    }
    int64_t foreign_bytes(unsigned machine) {
        return static_cast<int64_t>(core(machine).foreign_bytes(*core(machine).topology()->ring));
    }

    /// Clients of these machines increment four counters, two of them by a script, until check_load().
    void start_load(const std::vector<unsigned>& machines) {
        is_loaded_ = true;
        for (const unsigned machine : machines)
            for (const char* const key : {"a:1", "a:2", "b:1", "b:2"}) increment(machine, key);
    }
    /// No client got an error or waits for a reply, and each number was given once.
    void check_load() {
        cluster_.run_for(300 * kMs);
        is_loaded_ = false;
        EXPECT_TRUE(run_until(15 * kS, [&] { return clients_ == 0; }));
        for (auto& [key, replies] : counts_) {
            std::vector<size_t> numbers;
            for (const std::string& reply : replies) {
                ASSERT_TRUE(reply.starts_with(':')) << key << ": " << reply;
                numbers.push_back(std::stoul(reply.substr(1)));
            }
            std::ranges::sort(numbers);
            for (size_t i = 0; i < numbers.size(); ++i) ASSERT_EQ(numbers[i], i + 1) << key;
        }
    }
    /// All owners of each shard have equal trees, without the help of anti-entropy.
    void check_copies(const std::vector<unsigned>& machines) {
        cluster_.run_for(kS);
        const auto table = core(machines.front()).topology()->ring;
        for (ShardId shard = 0; shard < kShards; ++shard) {
            std::set<uint64_t> roots;
            for (const unsigned machine : machines)
                if (table->owns(id(machine), shard)) roots.insert(core(machine).forest.root(shard));
            ASSERT_EQ(roots.size(), 1U) << "shard " << shard;
        }
    }
    void write_keys(unsigned machine, const std::string& prefix, unsigned count) {
        for (unsigned i = 0; i < count; ++i)
            ASSERT_EQ(ask(machine, fmt::format("SET {}{} v", prefix, i)), kOk);
    }
    unsigned count_keys(unsigned machine, const std::string& prefix, unsigned count) {
        unsigned found = 0;
        for (unsigned i = 0; i < count; ++i) {
            const std::string reply = ask(machine, fmt::format("EXISTS {}{}", prefix, i));
            EXPECT_THAT(reply, ::testing::StartsWith(":"));
            found += reply == ":1\r\n" ? 1 : 0;
        }
        return found;
    }

  private:
    void increment(unsigned machine, const std::string& key) {
        SimProcess* const process = cluster_.machine(machine).process.get();
        const unsigned lane = 1 + clients_++ % 2;
        const auto session = std::make_shared<std::weak_ptr<SimSession>>();
        const std::string command =
            key.ends_with('1') ? "INCR " : "EVAL \"return redis.call('INCR', KEYS[1])\" 1 ";
        const auto next = [process, lane, session, line = command + key + "\r\n"] {
            process->loop(lane).post([line, session] { session->lock()->input(line); });
        };
        process->loop(lane).post([=, this] {
            *session = process->connect(lane, [this, key, next](const std::string& reply) {
                counts_[key].push_back(reply);
                if (is_loaded_)
                    cluster_.events.after(5 * kMs, next);
                else
                    --clients_;
            });
            next();
        });
    }

    bool is_loaded_ = false;
    unsigned clients_ = 0;
    std::map<std::string, std::vector<std::string>> counts_;
};

TEST_F(LevelChanges, PrefixesAndGroupsChangeUnderLoad) {
    form(3);
    write_keys(0, "a:old", 20);
    start_load({0, 1, 2});
    unsigned machine = 0;
    for (const char* const change : {"LINEARIZABLE ADD a:", "LINEARIZABLE ADD b:", "COORDINATORS ONE",
                                     "LINEARIZABLE REMOVE a:", "LINEARIZABLE ADD ''", "COORDINATORS ALL",
                                     "LINEARIZABLE REMOVE b:", "LINEARIZABLE REMOVE ''"}) {
        cluster_.run_for(300 * kMs);
        ASSERT_TRUE(becomes_quiet());
        const int64_t begun_us = cluster_.events.now_us();
        ASSERT_EQ(ask(machine++ % 3, fmt::format("TORC.RING {}", change)), kOk) << change;
        EXPECT_LT(cluster_.events.now_us() - begun_us, kS) << change;
    }
    check_load();
    check_copies({0, 1, 2});
    EXPECT_EQ(count_keys(1, "a:old", 20), 20U);
}

TEST_F(LevelChanges, CopiesThatMissedWritesBecomeEqualBeforeASecondPrefixSwitches) {
    do_without_backing();  // or the coordinator repairs the copy when its link returns
    form(3);
    ASSERT_EQ(ask(0, "TORC.RING COORDINATORS ONE"), kOk);
    ASSERT_TRUE(becomes_quiet());
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD b:"), kOk);
    const auto owners = core(0).topology()->ring->owners(0);
    const unsigned last = owners.back() == id(0) ? 0 : owners.back() == id(1) ? 1 : 2;
    const unsigned first = owners.front() == id(0) ? 0 : owners.front() == id(1) ? 1 : 2;
    // The third node keeps the two in touch, so neither is declared down and neither catches up later.
    cluster_.run_for(3 * kS);
    cluster_.net.cut(first, last, true);
    write_keys(first, "a:", 20);
    const std::string script = "for i = 1, 8000 do redis.call('HSET', KEYS[1], i, string.rep('x', 60)) end";
    ASSERT_EQ(ask(first, fmt::format("EVAL \"{}\" 1 a:large", script)), "$-1\r\n");
    cluster_.net.break_links(first, last);
    cluster_.net.heal();
    cluster_.run_for(3 * kS);
    ASSERT_NE(core(first).forest.root(shard_of(key_slot("a:large"))),
              core(last).forest.root(shard_of(key_slot("a:large"))));

    ASSERT_EQ(ask(last, "TORC.RING LINEARIZABLE ADD a:"), kOk);
    check_copies({0, 1, 2});
    EXPECT_EQ(ask(last, "HSET a:large more x"), ":1\r\n");
    cluster_.crash(first);
    EXPECT_EQ(ask(last, "HLEN a:large"), ":8001\r\n");
    EXPECT_EQ(count_keys(last, "a:", 20), 20U);
}

/// Machine 3 is down, and holds hints for ten keys that begin with `prefix_`.
class AbsentHints : public LevelChanges {
  protected:
    void SetUp() override {
        form(4);
        prefix_ = "a:{" + keys_of({0, 1, 2}, 1).front() + "}";
        cluster_.crash(2);
        cluster_.run_for(8 * kS);
        write_keys(0, prefix_, 10);
        cluster_.run_for(100 * kMs);
        ASSERT_GT(foreign_bytes(3), 0);
        cluster_.crash(3);
        ASSERT_TRUE(cluster_.start(2));
        cluster_.run_for(10 * kS);
    }
    void delete_keys() {
        for (int i = 0; i < 10; ++i) ASSERT_EQ(ask(1, fmt::format("DEL {}{}", prefix_, i)), ":1\r\n");
    }

    std::string prefix_;
};

TEST_F(AbsentHints, GoHomeBeforeTheirKeysSwitch) {
    EXPECT_THAT(ask(0, "TORC.RING LINEARIZABLE ADD a:"), HasSubstr("all members have to be up"));
    ASSERT_TRUE(cluster_.start(3));
    ASSERT_TRUE(run_until(5 * kS, [&] { return core(0).topology()->peer(id(3))->usable(); }));
    ASSERT_GT(foreign_bytes(3), 0);
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD a:"), kOk);
    EXPECT_EQ(foreign_bytes(3), 0);
    EXPECT_EQ(count_keys(3, prefix_, 10), 10U);
}

TEST_F(AbsentHints, History16ALateHintRevivesNoKeyThatWasDeletedWithoutATombstone) {
    ASSERT_EQ(ask(0, "TORC.RING FORCE-REMOVE " + node_name(id(3))), kOk);
    cluster_.run_for(kS);
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD a:"), kOk);
    delete_keys();
    ASSERT_TRUE(cluster_.start(3));
    cluster_.run_for(3 * kS);
    ASSERT_EQ(ring(3).epoch, ring(0).epoch);
    EXPECT_EQ(count_keys(2, prefix_, 10), 0U);

    ASSERT_EQ(ask(1, "TORC.RING LINEARIZABLE REMOVE a:"), kOk);
    cluster_.run_for(3 * kS);
    EXPECT_EQ(count_keys(2, prefix_, 10), 0U);
    EXPECT_EQ(core(3).counters.hints_kept.load(), 10U);
}

TEST_F(LevelChanges, CommandsGoOnWhenAMemberFreezesDuringASwitch) {
    form(3);
    const std::string key = keys_of({0, 1}, 1).front();
    const Reply reply = send(0, 1, "TORC.RING LINEARIZABLE ADD ''");
    ASSERT_TRUE(run_until(kS, [&] { return ring(0).level_switch.has_value(); }));
    cluster_.freeze(2);
    EXPECT_EQ(ask(0, "INCR " + key), ":1\r\n");
    cluster_.run_for(kS);
    EXPECT_THAT(*reply, HasSubstr("-ERR Nothing was changed: node " + node_name(id(2))));
    EXPECT_FALSE(ring(0).has_used_levels());
}

class UnloggedSwitches : public LevelChanges {
  protected:
    UnloggedSwitches() : LevelChanges({}, {"--maxmemory", "0", "--appendonly", "no", "--save", ""}) {}
};

TEST_F(UnloggedSwitches, AnOwnerThatRestartsEmptyAsTheGroupsBeginLosesNoKey) {
    form(3);
    write_keys(0, "a:", 30);
    send(0, 1, "TORC.RING LINEARIZABLE ADD a:");
    for (int step = 0; step < 200'000 && ring(0).groups_since == 0; ++step) cluster_.run_for(20);
    ASSERT_NE(ring(0).groups_since, 0U);
    // The two owners that have the keys can form a majority only with the empty one.
    cluster_.net.set_relaying(false);
    cluster_.net.cut(0, 1, true);
    cluster_.net.cut(1, 0, true);
    cluster_.crash(2);
    ASSERT_TRUE(cluster_.start(2));
    cluster_.run_for(5 * kS);
    cluster_.net.cut(0, 1, false);
    cluster_.net.cut(1, 0, false);
    cluster_.run_for(5 * kS);
    EXPECT_EQ(count_keys(2, "a:", 30), 30U);
    check_copies({0, 1, 2});
}

class OneGroupMoves : public LevelChanges {
  protected:
    OneGroupMoves() : LevelChanges({"--cluster-linearizable", "yes"}) {}
};

TEST_F(OneGroupMoves, JoinsADrainAndAReplacementUnderLoad) {
    form(1);
    write_keys(0, "old", 20);
    start_load({0});
    form(4);
    ASSERT_TRUE(ring(0).is_spare(id(3)));
    ASSERT_EQ(ask(1, "TORC.DRAIN"), kOk);
    ASSERT_TRUE(run_until(30 * kS, [&] { return ring(0).member(id(1)) == nullptr; }));
    cluster_.run_for(kS);
    EXPECT_EQ(count_keys(1, "old", 20), 20U);  // a drained node serves its clients until it stops
    cluster_.crash(1);
    cluster_.crash(2);
    cluster_.add_machine();
    cluster_.machine(4).seeds = cluster_.machine(2).seeds;
    cluster_.machine(4).replaces = node_name(id(2));
    ASSERT_TRUE(cluster_.start(4));
    ASSERT_TRUE(run_until(60 * kS, [&] { return ring(0).member(id(2)) == nullptr; }));
    check_load();
    check_copies({0, 3, 4});
    cluster_.crash(0);  // the last of the first three owners
    EXPECT_EQ(count_keys(4, "old", 20), 20U);
}

TEST_F(OneGroupMoves, ADrainKeepsThreeCopiesWhileTheSpareIsSuspect) {
    form(4);
    isolate(3);
    ASSERT_TRUE(
        run_until(5 * kS, [&] { return core(1).topology()->peer(id(3))->liveness != Liveness::alive; }));
    ASSERT_EQ(ask(1, "TORC.DRAIN"), kOk);
    ASSERT_TRUE(run_until(kS, [&] { return ring(0).move.has_value(); }));
    cluster_.net.heal();
    ASSERT_TRUE(run_until(30 * kS, [&] { return ring(0).member(id(1)) == nullptr; }));
    EXPECT_EQ(core(0).topology()->ring->owners(0).size(), 3U);
}

TEST_F(OneGroupMoves, APlannedStopHandsTheGroupOver) {
    form(3);
    const NodeId preferred = core(0).topology()->ring->owners(0).front();
    const unsigned leader = preferred == id(0) ? 0 : preferred == id(1) ? 1 : 2;
    start_load({(leader + 1) % 3, (leader + 2) % 3});
    cluster_.run_for(200 * kMs);
    cluster_.stop(leader);
    ASSERT_TRUE(run_until(2 * kS, [&] { return cluster_.machine(leader).process == nullptr; }));
    EXPECT_NE((*core((leader + 1) % 3).groups)[kGroupOfAllShards].lock()->leadership().term.node, preferred);
    check_load();
}

TEST_F(OneGroupMoves, TheLastOwnerServesAfterAForcedRemovalOfTheOthers) {
    form(3);
    write_keys(0, "old", 5);
    cluster_.run_for(100 * kMs);
    for (const unsigned machine : {0, 1}) cluster_.crash(machine);
    cluster_.run_for(10 * kS);
    EXPECT_THAT(ask(2, "CLUSTER INFO"), HasSubstr("cluster_state:fail"));
    for (const unsigned machine : {0, 1})
        ASSERT_EQ(ask(2, "TORC.RING FORCE-REMOVE " + node_name(id(machine))), kOk);
    cluster_.run_for(kS);
    EXPECT_EQ(count_keys(2, "old", 5), 5U);
    EXPECT_THAT(ask(2, "CLUSTER INFO"), HasSubstr("cluster_state:ok"));
}

class SingleOwnerMoves : public LevelChanges {
  protected:
    SingleOwnerMoves() : LevelChanges({"--cluster-linearizable", "yes", "--replication-factor", "1"}) {}
};

/// With one copy the old and the new majority have no node in common, and the spares can finish the move
/// alone.
TEST_F(SingleOwnerMoves, History14TheOldAndTheNewOwnerNeverBothDecide) {
    form(3);
    ASSERT_EQ(ask(0, "INCR n"), ":1\r\n");
    ASSERT_EQ(ask(0, "TORC.DRAIN"), kOk);
    const auto is_joint = [&](unsigned machine) {
        return ring(machine).move && ring(machine).move->is_joint;
    };
    ASSERT_TRUE(run_until(10 * kS, [&] { return is_joint(1) || is_joint(2); }));
    isolate(0);
    const Reply old_side = send(0, 1, "INCR n");
    cluster_.run_for(5 * kS);
    EXPECT_TRUE(is_joint(1) && is_joint(2));
    EXPECT_THAT(ask(1, "INCR n"), HasSubstr("-NOREPLICAS"));

    cluster_.net.heal();
    ASSERT_TRUE(run_until(20 * kS, [&] { return !ring(1).move && !old_side->empty(); }));
    ASSERT_EQ(*old_side, ":2\r\n");
    cluster_.crash(0);
    EXPECT_EQ(ask(2, "INCR n"), ":3\r\n");
}

class ShardedMoves : public LevelChanges {
  protected:
    ShardedMoves() : LevelChanges({"--cluster-linearizable", "yes", "--cluster-coordinators", "all"}) {}
};

TEST_F(ShardedMoves, AJoinAndADrainUnderLoadLeaveNoDeletedKeyBehind) {
    form(3);
    write_keys(0, "old", 40);
    start_load({0});
    form(4);
    for (int i = 0; i < 40; ++i) ASSERT_EQ(ask(3, fmt::format("DEL old{}", i)), ":1\r\n");
    write_keys(3, "new", 40);
    ASSERT_EQ(ask(1, "TORC.DRAIN"), kOk);
    ASSERT_TRUE(run_until(60 * kS, [&] { return ring(0).member(id(1)) == nullptr; }));
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE REMOVE ''"), kOk);
    check_load();
    check_copies({0, 2, 3});
    EXPECT_EQ(count_keys(2, "old", 40), 0U);
    EXPECT_EQ(count_keys(2, "new", 40), 40U);
}

}  // namespace level_changes_test
}  // namespace
}  // namespace torc
