// The switch to one coordinator, with faults at each moment of it.
#include <gmock/gmock.h>

#include "engine/format/pages.h"
#include "keyspace/keyspace.h"
#include "node/local/core/node_core.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class AutoSwitch : public SimClusterFixture {
  protected:
    explicit AutoSwitch(const SimCluster::Options& options = {.threads = 2}) : SimClusterFixture(options) {}
    void SetUp() override { form(3); }

    std::string call(unsigned machine, const std::string& lines, int64_t us = kS) {
        const Reply reply = send(machine, 1, lines);
        cluster_.run_for(us);
        return *reply;
    }
    /// The machine that coordinates shard 0, and so all keys after the switch.
    unsigned first_owner() {
        unsigned machine = 0;
        while (cluster_.machine(machine).id != core(0).topology()->ring->owners(0).front()) ++machine;
        return machine;
    }
    /// It writes its declared key before it reaches for the other.
    static std::string count_both(const std::string& declared, const std::string& undeclared) {
        return fmt::format("EVAL \"redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])\" 1 {} {}",
                           declared, undeclared);
    }
};

TEST_F(AutoSwitch, ScriptsOfAllNodesAndThreadsRunOnce) {
    const std::string declared = keys_of({1}, 1).front(), undeclared = keys_of({2}, 1).front();
    const Reply monitor = send(1, 1, "MONITOR");
    cluster_.run_for(10 * kMs);
    std::vector<Reply> replies;
    for (unsigned i = 0; i < 6; ++i)
        replies.push_back(send(i % 3, 1 + i / 3, count_both(declared, undeclared)));
    cluster_.run_for(2 * kS);
    std::vector<std::string> counts;
    for (const Reply& reply : replies) counts.push_back(*reply);
    EXPECT_THAT(counts,
                testing::UnorderedElementsAre(":1\r\n", ":2\r\n", ":3\r\n", ":4\r\n", ":5\r\n", ":6\r\n"));
    EXPECT_EQ(call(0, "GET " + declared), "$1\r\n6\r\n");
    EXPECT_EQ(std::ranges::count(*monitor, '\n'), 7) << *monitor;  // OK, and three lines for each script
    EXPECT_THAT(call(1, "INFO commandstats", 10 * kMs), testing::HasSubstr("cmdstat_incr:calls=4,"));
    EXPECT_THAT(call(first_owner(), "INFO commandstats", 10 * kMs),
                testing::Not(testing::HasSubstr("cmdstat_ping")));
}

TEST_F(AutoSwitch, NoKeylessCommandLeavesAScriptHalfDone) {
    const std::vector<std::string> keys = keys_of({1}, 3);
    const std::string other = "{" + keys_of({2}, 1).front() + "}";
    EXPECT_THAT(
        call(1, "MULTI\r\nCONFIG SET timeout 99\r\nEVAL \"return 1\" 1 " + keys[0] + "\r\nEXEC", 100 * kMs),
        testing::EndsWith("+OK\r\n:1\r\n"));
    ASSERT_EQ(ring(1).mode(), RingMode::undecided);
    const auto after = [&](const std::string& command, const std::string& key) {
        return send(1, 1, "MULTI\r\n" + command + "\r\n" + count_both(key, other + key) + "\r\nEXEC");
    };
    const Reply replies[] = {send(1, 1,
                                  "EVAL \"redis.call('info') redis.pcall('lmpop', 9, 'k', 'left') "
                                  "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])\" 1 " +
                                      keys[0] + " " + other),
                             after("CONFIG SET timeout 98", keys[1]), after("FUNCTION FLUSH", keys[2])};
    cluster_.run_for(2 * kS);
    for (const Reply& reply : replies) EXPECT_THAT(*reply, testing::EndsWith(":1\r\n"));
    for (const std::string& key : keys) EXPECT_EQ(call(0, "GET " + key, 100 * kMs), "$1\r\n1\r\n");
}

TEST_F(AutoSwitch, AScriptSwitchesBeforeItIsTooLargeToUndo) {
    const std::string declared = keys_of({1}, 1).front(), undeclared = keys_of({2}, 1).front();
    ASSERT_EQ(call(1, "CONFIG SET max-reply-size 64mb", 100 * kMs), "+OK\r\n");
    EXPECT_EQ(call(1,
                   "EVAL \"redis.call('incr', KEYS[1]) local text = string.rep('x', 2^20) "
                   "for i = 1, 65 do redis.pcall('publish', 'news', text) end "
                   "return redis.call('incr', ARGV[1])\" 1 " +
                       declared + " " + undeclared,
                   2 * kS),
              ":1\r\n");
    EXPECT_EQ(call(0, "GET " + declared, 100 * kMs), "$1\r\n1\r\n");
}

TEST_F(AutoSwitch, AMinorityChangesNothing) {
    const std::string declared = keys_of({0}, 1).front();
    cluster_.freeze(1);
    cluster_.freeze(2);
    EXPECT_THAT(call(0, "TORC.WITH W one " + count_both(declared, "other"), 12 * kS),
                testing::StartsWith("-TRYAGAIN"));
    cluster_.thaw(1);
    cluster_.thaw(2);
    cluster_.run_for(10 * kS);
    cluster_.crash(0);
    ASSERT_TRUE(cluster_.start(0));
    cluster_.run_for(10 * kS);
    EXPECT_EQ(call(0, "TORC.WITH R all GET " + declared), "$-1\r\n");
}

TEST_F(AutoSwitch, AScriptThatCopiesAndMovesRunsOnce) {
    const std::string key = keys_of({(first_owner() + 1) % 3}, 1).front();
    call(0, "SET " + key + " value");
    EXPECT_EQ(call(0,
                   "EVAL \"local k, r = KEYS[1], redis.call "
                   "return {r('copy', k, k, 'db', 2), r('move', k, 1), r('incr', 'other')}\" 1 " +
                       key),
              "*3\r\n:1\r\n:1\r\n:1\r\n");
}

TEST_F(AutoSwitch, AWatchHoldsOnTheNodeThatStaysCoordinator) {
    for (const unsigned asked : {0U, 1U}) {
        for (const bool is_script : {false, true}) {
            ASSERT_EQ(call(0, "TORC.RING COORDINATORS auto", 10 * kS), "+OK\r\n");
            const std::string key = keys_of({asked}, 1).front(), other = keys_of({2}, 1).front();
            const std::string queued =
                is_script ? count_both(key, other) : "INCR " + key + "\r\nINCR " + other;
            ASSERT_TRUE(core(asked).topology()->ring->traits().may_switch);
            EXPECT_THAT(call(asked, "WATCH " + key + "\r\nMULTI\r\n" + queued + "\r\nEXEC", 2 * kS),
                        testing::ContainsRegex("QUEUED\r\n\\*[12]\r\n:"))
                << asked << ": " << queued;
        }
    }
}

/// A script changes values of all types that are stored in pages, and then reaches for another key.
class PagedScript : public AutoSwitch {
  protected:
    PagedScript() : AutoSwitch({.threads = 2, .varies_paging = false}) {}
    void SetUp() override {
        form(3);
        asked_ = (first_owner() + 1) % 3;
        tag_ = "{" + keys_of({asked_}, 1).front() + "}";
    }

    /// `p` is the prefix of the keys in `lua`.
    std::string run(unsigned machine, const std::string& levels, const std::string& prefix,
                    const std::string& lua, int64_t us = kS) {
        return call(machine,
                    fmt::format("TORC.WITH {} EVAL{} \"local p, r = KEYS[1], redis.call {}\" 1 {}{}", levels,
                                levels.starts_with('R') ? "_RO" : "", lua, tag_, prefix),
                    us);
    }
    void fill(const std::string& prefix) {
        run(asked_, "W all", prefix,
            "for i = 1, 400 do local v = string.rep('v', 70) .. i r('hset', p .. 'hash', v, 1) "
            "r('zadd', p .. 'zset', i, v) r('sadd', p .. 'set', v) r('xadd', p .. 'stream', i, 'f', v) "
            "for _, k in ipairs{'list', 'deleted', 'shrunk'} do r('rpush', p .. k, v) end end "
            "r('setrange', p .. 'text', 100000, 'a') r('append', p .. 'text', 'b')");
        Store& store = *cluster_.machine(asked_).process->node().core().store;
        for (const char* const name :
             {"hash", "zset", "set", "stream", "list", "deleted", "shrunk", "text"}) {
            const std::string key = tag_ + prefix + name;
            const Record* const record = store.lookup(0, make_key_ref(key, store.hash_seed())).record;
            ASSERT_TRUE(record != nullptr && is_paged_cell(record->value())) << name;
        }
    }
    static std::string change_and_count(const std::string& counter) {
        return "for i = 1, 150 do local v = string.rep('v', 70) .. i r('hincrby', p .. 'hash', v, 1) "
               "r('zincrby', p .. 'zset', 1, v .. 'new') r('sadd', p .. 'set', v .. r('scard', p .. 'set')) "
               "r('xadd', p .. 'stream', '500-*', 'f', v) r('lpop', p .. 'list') r('rpush', p .. 'list', i) "
               "end "
               "r('append', p .. 'text', 'c') r('rpop', p .. 'deleted') local n = r('llen', p .. 'deleted') "
               "r('del', p .. 'deleted') r('rpush', p .. 'deleted', n) r('ltrim', p .. 'shrunk', 1, 5) "
               "return r('incr', '" +
               counter + "')";
    }
    /// A digest of the machine's own copies.
    std::string contents(unsigned machine, const std::string& prefix) {
        std::string digest =
            run(machine, "R one", prefix,
                "local all = {r('get', p .. 'text'), cjson.encode(r('zrange', p .. 'zset', 0, -1, "
                "'withscores'))} "
                "for _, k in ipairs{'list', 'deleted', 'shrunk'} do "
                "table.insert(all, cjson.encode(r('lrange', p .. k, 0, -1))) end "
                "for _, t in ipairs{r('hgetall', p .. 'hash'), r('smembers', p .. 'set')} do "
                "table.sort(t) table.insert(all, cjson.encode(t)) end "
                "return redis.sha1hex(table.concat(all) .. r('xlen', p .. 'stream'))",
                100 * kMs);
        EXPECT_THAT(digest, testing::StartsWith("$40"));
        return digest;
    }
    uint64_t pages() { return cluster_.machine(asked_).process->node().core().store->db_size(pages_of(0)); }

    unsigned asked_ = 0;
    std::string tag_;
};

TEST_F(PagedScript, ItRunsOnceOnAllReplicas) {
    fill("a");
    fill("b");
    ASSERT_EQ(run(asked_, "W all", "a", change_and_count(tag_)), ":1\r\n");
    ASSERT_TRUE(core(asked_).topology()->ring->traits().may_switch);
    ASSERT_EQ(run(asked_, "W all", "b", change_and_count("other"), 3 * kS), ":1\r\n");
    const std::string expected = contents(asked_, "a");
    for (const unsigned machine : {0U, 1U, 2U}) {
        EXPECT_EQ(contents(machine, "a"), expected) << machine;
        EXPECT_EQ(contents(machine, "b"), expected) << machine;
    }
}

TEST_F(PagedScript, WithoutASwitchItLeavesNoTrace) {
    fill("a");
    const std::string expected = contents(asked_, "a");
    const uint64_t pages_before = pages();
    for (const unsigned other : {1U, 2U}) cluster_.freeze((asked_ + other) % 3);
    ASSERT_THAT(run(asked_, "W one", "a", change_and_count("other"), 12 * kS),
                testing::StartsWith("-TRYAGAIN"));
    EXPECT_EQ(contents(asked_, "a"), expected);
    EXPECT_LE(pages(), pages_before);
    for (const unsigned other : {1U, 2U}) cluster_.thaw((asked_ + other) % 3);
    cluster_.run_for(5 * kS);
    cluster_.crash(asked_);
    ASSERT_TRUE(cluster_.start(asked_));
    cluster_.run_for(10 * kS);
    for (const unsigned machine : {0U, 1U, 2U}) EXPECT_EQ(contents(machine, "a"), expected) << machine;
}

/// The parameter: the milliseconds from the command to the crash of another node.
class CrashInSwitch : public AutoSwitch, public testing::WithParamInterface<int> {};

TEST_P(CrashInSwitch, TheScriptRunsWholeOrNotAtAll) {
    const unsigned crashed = first_owner();
    const unsigned asked = (crashed + 1) % 3;
    const std::string declared = keys_of({asked}, 1).front(), undeclared = keys_of({crashed}, 1).front();
    const Reply reply = send(asked, 1, count_both(declared, undeclared));
    cluster_.run_for(GetParam() * kMs);
    cluster_.crash(crashed);
    cluster_.run_for(11 * kS);
    ASSERT_THAT(*reply, testing::AnyOf(":1\r\n", testing::StartsWith("-INDOUBT")));
    ASSERT_TRUE(cluster_.start(crashed));
    cluster_.run_for(10 * kS);
    const std::string count = call(crashed, "GET " + declared);
    EXPECT_EQ(count, call(crashed, "GET " + undeclared));
    if (*reply == ":1\r\n") {
        EXPECT_EQ(count, "$1\r\n1\r\n");
    }
}

INSTANTIATE_TEST_SUITE_P(Moments, CrashInSwitch, testing::Values(0, 30, 80, 200));

}  // namespace
}  // namespace torc
