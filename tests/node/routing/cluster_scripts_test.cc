// Scripts on a cluster run where their keys are decided about.
#include <gmock/gmock.h>

#include "base/hashing/sha.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class ClusterScripts : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC});
        here_ = key_with_owners({self});
        there_ = key_with_owners({kB});
    }
    /// The words of the command that was sent to B.
    std::vector<std::string> forwarded() {
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward);
        EXPECT_THAT(sent, SizeIs(1));
        if (sent.empty()) return {};
        const auto message = decode_forward(sent.front().body);
        return {message->commands.front().begin(), message->commands.front().end()};
    }
    std::string serve(std::vector<std::string_view> words) {
        ForwardMessage message;
        message.op = 256;
        message.session = 3;
        message.deadline_ms = clock.wall_ms() + 2000;
        message.commands = {std::move(words)};
        feed(*link_of(kB, false), frame_of(message));
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward_reply, false);
        return sent.empty() ? "" : std::string(decode_forward_reply(sent.front().body)->bytes);
    }

    std::string here_, there_;
    const std::string set_ = "return redis.call('set', KEYS[1], ARGV[1])";
};

TEST_F(ClusterScripts, WhatOneChangesGoesToTheOtherReplicas) {
    Connection& client = connect();
    EXPECT_EQ(client("EVAL \"" + set_ + "\" 1 " + here_ + " v"), "") << "a quorum has to have it";
    const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(1));
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(1));
    ack(kB, merges[0].op());
    EXPECT_EQ(client.take(), "+OK\r\n");
}

TEST_F(ClusterScripts, OneGoesWhereItsKeysAreDecidedAboutWithItsText) {
    Connection& client = connect();
    const std::string name = serve({"script", "load", set_}).substr(5, 40);
    EXPECT_EQ(client("EVALSHA " + name + " 1 " + there_ + " v"), "");
    EXPECT_THAT(forwarded(), ElementsAre("evAL", set_, "1", there_, "v"));
}

TEST_F(ClusterScripts, ForwardingAScriptKeepsItFromEviction) {
    const auto fill_most_of_the_cache = [&](const std::string& prefix) {
        Connection& client = connect();
        for (int i = 0; i < 400; ++i) client("EVAL \"return '" + prefix + std::to_string(i) + "'\" 0");
    };
    const std::string name = sha1_hex(set_);
    connect()("EVAL \"" + set_ + "\" 1 " + there_ + " v");
    fill_most_of_the_cache("a");
    connect()("EVALSHA " + name + " 1 " + there_ + " v");
    fill_most_of_the_cache("b");
    EXPECT_EQ(connect()("SCRIPT EXISTS " + name), "*1\r\n:1\r\n");
    fill_most_of_the_cache("c");
    EXPECT_EQ(connect()("SCRIPT EXISTS " + name), "*1\r\n:0\r\n");
}

TEST_F(ClusterScripts, ItsCommandsMayDoWhatItsUserMay) {
    Connection& client = connect();
    client("ACL SETUSER ann on nopass ~* +eval +get");
    client("AUTH ann x");
    EXPECT_EQ(client("EVAL \"" + set_ + "\" 1 " + there_ + " v"), "");
    EXPECT_THAT(forwarded(), ElementsAre("torc.as", "ann", "EVAL", set_, "1", there_, "v"));

    EXPECT_THAT(serve({"torc.as", "ann", "eval", set_, "1", here_, "v"}), HasSubstr("ACL failure in script"));
    EXPECT_EQ(serve({"eval", set_, "1", here_, "v"}), "");
    EXPECT_THAT(sent_to(kB, BusKind::merge), SizeIs(1)) << "of somebody who may do everything";
}

TEST_F(ClusterScripts, ItUsesTheKeysThatItNames) {
    Connection& client = connect();
    EXPECT_THAT(client("EVAL \"return redis.call('get', 'other')\" 1 " + here_), HasSubstr("given as KEYS"));
    EXPECT_THAT(client("EVAL \"return redis.call('keys', '*')\" 1 " + here_),
                HasSubstr("walk the whole keyspace"));
    EXPECT_THAT(client("EVAL \"return 1\" 2 " + here_ + " " + there_), HasSubstr("CROSSSLOT"));
    EXPECT_EQ(client("EVAL \"return 1\" 0"), ":1\r\n");
    EXPECT_THAT(sent_to(kB, BusKind::merge), IsEmpty());
}

class ScriptsOutsideOfARing : public ClusterFixture {};

TEST_F(ScriptsOutsideOfARing, TouchNoKeys) {
    start_node();
    publish();
    Connection& client = connect();
    EXPECT_EQ(client("EVAL \"return 1\" 0"), ":1\r\n");
    EXPECT_THAT(client("EVAL \"return redis.call('set', 'k', 'v')\" 0"), HasSubstr("CLUSTERDOWN"));
}

}  // namespace
}  // namespace torc
