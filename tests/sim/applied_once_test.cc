// Two leaderless coordinators both apply a transaction's change, and their copies merge.
#include "tests/sim/cross_shard_fixture.h"

namespace torc {
namespace {

/// `@` stands for the key, and `#` for each number up to 300.
struct Story {
    std::vector<std::string> before, change;
    std::string read;
};

const Story kStories[] = {
    {{}, {"DECR @"}, "GET @"},
    {{"INCRBY @ 5"}, {"INCR @", "INCRBYFLOAT @ 0.5"}, "GET @"},
    {{"INCR @", "DEL @"}, {"INCR @"}, "GET @"},
    {{"SET @ 7 PX 1"}, {"INCR @", "PEXPIREAT @ 4000000000000"}, "GET @"},
    {{"SET @ a"}, {"APPEND @ b", "SETRANGE @ 0 c"}, "GET @"},
    {{"SETRANGE @ 90000 a"}, {"APPEND @ b", "SETBIT @ 9 1"}, "BITCOUNT @"},
    {{}, {"RPUSH @ a b", "LPUSH @ c"}, "LRANGE @ 0 -1"},
    {{"RPUSH @ a b c"}, {"LPOP @", "LINSERT @ BEFORE c d", "LPUSH @ e"}, "LRANGE @ 0 -1"},
    {{"RPUSH @ e#"}, {"LPUSH @ a", "LINSERT @ AFTER e7 b", "RPOP @"}, "LRANGE @ 0 -1"},
    {{"HSET @ f 1"}, {"HINCRBY @ f 2", "HSET @ g 1", "HPEXPIREAT @ 4000000000000 FIELDS 1 g"}, "HMGET @ f g"},
    {{"HSET @ f# 1"}, {"HINCRBY @ f7 2", "HDEL @ f8"}, "HMGET @ f7 f8 f9"},
    {{"SADD @ a b"}, {"SREM @ a", "SADD @ c"}, "SMISMEMBER @ a b c"},
    {{"ZADD @ 1 a"}, {"ZINCRBY @ 2 a", "ZADD @ 5 b"}, "ZRANGE @ 0 -1 WITHSCORES"},
    {{"ZADD @ # m#"}, {"ZINCRBY @ 2 m7", "ZREM @ m1"}, "ZRANGE @ 0 -1 WITHSCORES"},
    {{"XADD @ 1 f v", "XGROUP CREATE @ g 0"},
     {"XADD @ * f w", "XREADGROUP GROUP g c COUNT 1 STREAMS @ >"},
     "XLEN @"},
    {{"PFADD @ a"}, {"PFADD @ b"}, "PFCOUNT @"},
    {{"BF.ADD @ a"}, {"BF.ADD @ b"}, "BF.CARD @"},
    {{"JSON.SET @ . [1]"}, {"JSON.ARRAPPEND @ . 2"}, "JSON.GET @"},
};

std::string replaced(std::string text, char mark, const std::string& by) {
    for (size_t at = text.find(mark); at != std::string::npos; at = text.find(mark, at + by.size()))
        text.replace(at, 1, by);
    return text;
}

class AppliedOnce : public CrossShardFixture {
  protected:
    /// Each story has a key in the slot of `tag`.
    static std::vector<std::string> lines_of(std::vector<std::string> Story::* part, const std::string& tag) {
        std::vector<std::string> lines;
        for (int story = 0; const Story& one : kStories) {
            const std::string key = fmt::format("{{{}}}{}", tag, story++);
            for (const std::string& line : one.*part)
                for (int i = 0; i < (line.contains('#') ? 300 : 1); ++i)
                    lines.push_back(replaced(replaced(line, '@', key), '#', std::to_string(i)));
        }
        return lines;
    }
    std::string read_story(unsigned machine, const std::string& tag, size_t story) {
        return ask(machine, replaced(kStories[story].read, '@', fmt::format("{{{}}}{}", tag, story)));
    }

    /// Machine 2 applies y's change, and is cut off before any other node has heard of that.
    void cut_off_after_apply(const Connection& client) {
        write(client, {"EXEC"});
        run_steps(3);
        for (const unsigned other : {0U, 1U, 3U, 4U}) cluster_.net.cut(2, other, true);
        run_steps(1);
        isolate(2);
    }
};

TEST_P(AppliedOnce, EachTypeEndsAsIfOneCoordinatorHadAppliedIt) {
    ask(connect(0), lines_of(&Story::before, "plain"));
    ask(connect(0), lines_of(&Story::change, "plain"));
    ask(connect(0), lines_of(&Story::before, y_));
    std::vector<std::string> commands = lines_of(&Story::change, y_);
    commands.push_back("INCR " + x_);
    const Connection client = queue(0, commands);
    cut_off_after_apply(client);
    EXPECT_THAT(read(client), testing::StartsWith("-INDOUBT"));
    EXPECT_EQ(read_story(4, y_, 0), bulk("-1"));  // another coordinator has applied it
    cluster_.net.heal();
    settle();
    EXPECT_EQ(ask(4, "GET " + x_), bulk("1"));
    for (size_t story = 0; story < std::size(kStories); ++story) {
        EXPECT_EQ(read_story(2, y_, story), read_story(2, "plain", story)) << kStories[story].change.front();
        EXPECT_THAT(ask(2, fmt::format("TORC.WITH R all TYPE {{{}}}{}", y_, story)),
                    testing::StartsWith("+"));
    }
    EXPECT_EQ(unequal_shards(cluster_, kAllOwners), "");
}

TEST_P(AppliedOnce, WritesOnBothSidesKeepTheChange) {
    ask(0, "RPUSH " + y_ + " old");
    const Connection client = queue(0, {"INCR " + x_, "RPUSH " + y_ + " moved"});
    cut_off_after_apply(client);
    EXPECT_THAT(read(client), testing::StartsWith("-INDOUBT"));
    EXPECT_EQ(ask(4, "RPUSH " + y_ + " here"), ":3\r\n");
    EXPECT_EQ(ask(2, "TORC.WITH W one RPUSH " + y_ + " there"), ":3\r\n");
    cluster_.net.heal();
    settle();
    EXPECT_EQ(ask(2, "SORT_RO " + y_ + " ALPHA"),
              "*4\r\n" + bulk("here") + bulk("moved") + bulk("old") + bulk("there"));
}

TEST_P(AppliedOnce, AGrantorThatWritesWithoutTheChangeDoesNotReplaceIt) {
    ask(0, "RPUSH " + y_ + " old");
    const Connection client = queue(0, {"INCR " + x_, "RPUSH " + y_ + " moved"});
    write(client, {"EXEC"});
    run_steps(3);
    isolate(2);
    EXPECT_EQ(ask(4, "LLEN " + y_), ":2\r\n");
    cluster_.run_for(4 * kS);  // the lock lapses
    EXPECT_EQ(ask(2, "TORC.WITH W one RPUSH " + y_ + " there"), ":2\r\n");
    cluster_.net.heal();
    settle();
    EXPECT_EQ(ask(2, "SORT_RO " + y_ + " ALPHA"), "*3\r\n" + bulk("moved") + bulk("old") + bulk("there"));
}

TEST_P(AppliedOnce, TransactionsAddNoEntryToAContext) {
    const auto token_size = [this] { return ask(2, "TORC.GET " + y_).size(); };
    ask(0, "SET " + y_ + " v");
    const size_t plain = token_size();
    for (int i = 0; i < 5; ++i) {
        ask(queue(0, {"INCR " + x_, "SET " + y_ + " v"}), {"EXEC"});
        ask(queue(0, {"INCR " + x_, "SETNX " + y_ + " w"}), {"EXEC"});  // only locks y
        ask(0, "SET " + y_ + " v");
    }
    EXPECT_LE(token_size(), plain + 8);  // for the distance between a birth and a stamp
}

INSTANTIATE_TEST_SUITE_P(Leaderless, AppliedOnce, testing::Values(false));

}  // namespace
}  // namespace torc
