// Two of five nodes are cut off. They have a quorum for one key, but only the coordinator's copy of another.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class MinorityReads : public SimClusterFixture {
  protected:
    MinorityReads() : SimClusterFixture({.sloppy_quorum = false, .anti_entropy_seconds = 600}) {}

    void SetUp() override {
        form(5);
        for (const std::string& key : keys_of({0}, 100)) {
            const bool is_near = core(0).topology()->ring->owns(core(1).self, shard_of(key_slot(key)));
            (is_near ? near_ : far_) = "{" + key + "}";
        }
        ASSERT_FALSE(near_.empty() || far_.empty());
        ASSERT_EQ(ask(0, "SADD {near}ids string"), ":1\r\n");
        write_far_keys("old");
        for (const unsigned few : {0U, 1U}) {
            for (const unsigned many : {2U, 3U, 4U}) {
                cluster_.net.cut(few, many, true);
                cluster_.net.cut(many, few, true);
            }
        }
        cluster_.run_for(10 * kS);
        write_far_keys("new");
    }
    /// `{near}` and `{far}` in the lines stand for the two hash tags.
    std::string ask(unsigned machine, const std::string& lines) {
        const Reply reply = send(
            machine, 1, fmt::format(fmt::runtime(lines), fmt::arg("near", near_), fmt::arg("far", far_)));
        for (int step = 0; step < 200 && (reply->empty() || reply->ends_with("+QUEUED\r\n")); ++step)
            cluster_.run_for(100 * kMs);
        return *reply;
    }
    void write_far_keys(const std::string& value) {
        EXPECT_EQ(ask(2, "SET {far}string " + value), "+OK\r\n");
        EXPECT_EQ(ask(2, "SADD {far}set " + value), ":1\r\n");
        EXPECT_THAT(ask(2, "XADD {far}stream * field " + value), testing::StartsWith("$"));
    }

    std::string near_, far_;
};

TEST_F(MinorityReads, EveryKeyOfACommandNeedsItsQuorum) {
    const std::vector<std::string> reads = {
        "GET {far}string",
        "MGET {near}string {far}string",
        "SUNION {near}set {far}set",
        "XREAD STREAMS {near}stream {far}stream 0 0",
        "XREAD BLOCK 100 STREAMS {near}stream {far}stream 0 0",
        "SORT_RO {near}ids BY nosort GET {far}*",
        "SSCAN {far}set 0",
        "MULTI\r\nGET {far}string\r\nEXEC",
        "MULTI\r\nGET {near}string\r\nGET {far}string\r\nEXEC",
        "MULTI\r\nSET {near}other v\r\nGET {far}string\r\nEXEC",
        "EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 {far}string",
        "EVAL_RO \"return redis.call('GET', KEYS[2])\" 2 {near}string {far}string",
        "EVAL_RO \"return redis.call('GET', ARGV[1])\" 1 {near}string {far}string",
        "EVAL_RO \"return redis.call('GET', ARGV[1])\" 0 {far}string",
    };
    const std::string store = "SUNIONSTORE {near}copy {far}set";
    const auto is_refused = testing::HasSubstr("NOREPLICAS");
    EXPECT_EQ(ask(0, "SCARD {near}ids"), ":1\r\n");
    for (const std::string& read : reads) EXPECT_THAT(ask(0, read), is_refused) << read;
    EXPECT_THAT(ask(0, store), is_refused);

    cluster_.net.heal();
    cluster_.run_for(15 * kS);
    for (const std::string& read : reads) EXPECT_THAT(ask(0, read), testing::HasSubstr("new")) << read;
    EXPECT_EQ(ask(0, store), ":2\r\n");
}

}  // namespace
}  // namespace torc
