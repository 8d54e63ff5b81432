// A write to large values takes effect wholly or not at all, whichever read of the disk fails.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "tests/keyspace/walks/failed_reads.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// The parameter makes the server the only node of a cluster. In commands, `{0}` and `{1}` stand for two
/// keys.
class FailedPageReads : public ClusterFixture, public testing::WithParamInterface<bool> {
  protected:
    void SetUp() override {
        const std::vector<std::string> directives = {"--tables", "yes", "--enable-debug-command", "yes"};
        GetParam() ? start_cluster({}, directives, 1) : start(directives);
        client_ = &connect();
    }
    std::string ask(std::string_view line) {
        return (*client_)(fmt::format(fmt::runtime(line), "{t}a", "{t}b"));
    }

    /// `fill` is Lua that makes the value of the key `k`, and may use the long string `v`. `show` reads both
    /// keys.
    void expect_atomic(std::string_view fill, std::string_view show, const std::vector<std::string>& writes) {
        refill_ = fmt::format(
            "EVAL \"local v = ('v'):rep(100) for _, k in ipairs(KEYS) do "
            "redis.call('DEL', k) {} end\" 2 {{0}} {{1}}",
            fill);
        for (const std::string& write : writes) {
            fail_each_read(write, show);
            // A transaction with CONFIG can't be undone as a whole.
            fail_each_read("MULTI\r\nCONFIG GET port\r\n" + write + "\r\nEXEC", show);
        }
    }

  private:
    void fail_each_read(const std::string& write, std::string_view show) {
        SCOPED_TRACE(write);
        ASSERT_EQ(ask(refill_), "$-1\r\n");
        const std::string before = ask(show), right = ask(write), after = ask(show);
        ASSERT_TRUE(before != after) << right;
        ask(refill_);
        for (uint64_t n = 1;; ++n) {
            ASSERT_EQ(ask("DEBUG MERGE-TABLES"), "+OK\r\n");
            std::optional<FailingRead> read(std::in_place, *disk, n, true);
            const std::string reply = ask(write);
            const bool has_failed = read->has_failed();
            read.reset();
            ASSERT_TRUE(ask(show) == (reply == right ? after : before)) << "read " << n << ": " << reply;
            if (reply != right) {
                ASSERT_TRUE(has_failed) << reply;
                continue;
            }
            EXPECT_GT(n, 2U);
            return;
        }
    }

    Connection* client_ = nullptr;
    std::string refill_;
};

TEST_P(FailedPageReads, Lists) {
    expect_atomic("for i = 1, 300 do redis.call('RPUSH', k, i .. v) end",
                  "LRANGE {0} 0 -1\r\nLRANGE {1} 0 -1",
                  {"LMOVE {0} {1} LEFT RIGHT", "RPOPLPUSH {0} {1}", "LMPOP 2 {0} {1} LEFT COUNT 299",
                   "LTRIM {0} 150 151"});
}

TEST_P(FailedPageReads, Sets) {
    expect_atomic("for i = 1, 300 do redis.call('SADD', k, i .. v) end redis.call('SADD', k, k)",
                  "SORT_RO {0} ALPHA\r\nSORT_RO {1} ALPHA", {"SMOVE {0} {1} {0}", "SREM {0} {0}"});
}

TEST_P(FailedPageReads, AMemberThatIsTooLargeForItsTargetStaysInTheSource) {
    ask("EVAL \"redis.call('SADD', KEYS[1], 'a', 'b', ('v'):rep(2^20))\" 1 {0}");
    ASSERT_EQ(ask("CONFIG SET proto-max-bulk-len 1mb"), "+OK\r\n");
    EXPECT_THAT(ask("EVAL \"return redis.pcall('SMOVE', KEYS[1], KEYS[2], ('v'):rep(2^20))\" 2 {0} {1}"),
                testing::StartsWith("-ERR value exceeds"));
    EXPECT_EQ(ask("EVAL \"return redis.call('SISMEMBER', KEYS[1], ('v'):rep(2^20))\" 1 {0}"), ":1\r\n");
}

/// The first stream has its group in its record, and the second in pages.
TEST_P(FailedPageReads, Streams) {
    expect_atomic(
        "for i = 1, 300 do redis.call('XADD', k, i .. '-1', 'f', v) end "
        "redis.call('XGROUP', 'CREATE', k, 'g', 0) "
        "redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', k == KEYS[1] and 2 or 200, 'STREAMS', k, '>')",
        "XINFO STREAM {0} FULL COUNT 0\r\nXINFO STREAM {1} FULL COUNT 0",
        {"XREADGROUP GROUP g c COUNT 3 STREAMS {0} {1} > >",
         "XREADGROUP GROUP g c COUNT 3 STREAMS {1} {0} {1} 0 > >", "XAUTOCLAIM {1} g other 0 0 COUNT 50",
         "XCLAIM {1} g other 0 1-1 150-1", "XADD {0} MAXLEN 5 400-1 f v"});
}

TEST_P(FailedPageReads, JsonDocuments) {
    const std::string text = "'\"" + std::string(20'000, 'w') + "\"'";
    expect_atomic(
        "redis.call('JSON.SET', k, '$', '[]') "
        "for i = 1, 600 do redis.call('JSON.ARRAPPEND', k, '$', cjson.encode(i .. v)) end "
        "redis.call('JSON.SET', k, '$[599]', cjson.encode(v:rep(300)))",
        "JSON.GET {0}\r\nJSON.GET {1}", {"JSON.MSET {0} $[7] " + text + " {1} $[300] " + text});
}

INSTANTIATE_TEST_SUITE_P(Servers, FailedPageReads, testing::Bool(),
                         [](const auto& info) { return info.param ? "Cluster" : "Single"; });

}  // namespace
}  // namespace torc
