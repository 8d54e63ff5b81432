// Scripts on a cluster run where their keys are decided about.
#include <fmt/format.h>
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

TEST_F(ClusterScripts, TheTextIsSentOnceOnEachLinkAheadOfItsCommands) {
    Connection& client = connect();
    const std::string name = sha1_hex(set_);
    client.send_only(fmt::format("EVAL \"{}\" 1 {} v\r\n", set_, there_));
    (void)sent_to(kB);
    const std::string by_name = fmt::format("EVALSHA {} 1 {} v\r\n", name, there_);
    client.send_only(by_name);
    const std::vector<Sent> first = sent_to(kB);
    ASSERT_THAT(first, SizeIs(2));
    ASSERT_EQ(first[0].kind, BusKind::script);
    EXPECT_EQ(decode_script(first[0].body)->text, set_);
    EXPECT_THAT(sent_to(kC, BusKind::script), SizeIs(1)) << "C may coordinate the next attempt";

    client.send_only(by_name);
    EXPECT_THAT(forwarded(), ElementsAre("EVALSHA", name, "1", there_, "v"));
    EXPECT_THAT(sent_to(kC, BusKind::script), IsEmpty());
    link(kC);
    settle();
    EXPECT_THAT(sent_to(kC, BusKind::script), SizeIs(1));
}

TEST_F(ClusterScripts, AFlushedOrIdleScriptIsWithdrawn) {
    for (const bool flushes : {true, false}) {
        const std::string by_name = fmt::format("EVALSHA {} 1 {} v\r\n", sha1_hex(set_), there_);
        connect().send_only(fmt::format("EVAL \"{}\" 1 {} v\r\n{}", set_, there_, by_name));
        ASSERT_THAT(sent_to(kC, BusKind::script), SizeIs(1));
        if (flushes) {
            ASSERT_EQ(connect()("SCRIPT FLUSH"), "+OK\r\n");
            connect().send_only(by_name);
        } else {
            pass_ms(ScriptRelay::kIdleMs);
        }
        const std::vector<Sent> sent = sent_to(kC, BusKind::script);
        ASSERT_THAT(sent, SizeIs(1));
        EXPECT_TRUE(decode_script(sent[0].body)->is_withdrawn);
    }
}

TEST_F(ClusterScripts, APeersTextOutlastsAFlushButNotItsWithdrawalOrLink) {
    const std::string name = sha1_hex("return 7");
    const auto after_flush = [&] {
        EXPECT_EQ(connect()("SCRIPT FLUSH"), "+OK\r\n");
        return serve({"evalsha", name, "1", here_});
    };
    feed(*link_of(kC, false), frame_of(ScriptMessage{false, "return 7"}));
    EXPECT_THAT(after_flush(), HasSubstr("NOSCRIPT")) << "only C has sent it";
    feed(*link_of(kB, false), frame_of(ScriptMessage{false, "return 7"}));
    EXPECT_EQ(after_flush(), ":7\r\n");
    feed(*link_of(kB, false), frame_of(ScriptMessage{true, name}));
    EXPECT_THAT(after_flush(), HasSubstr("NOSCRIPT"));
    feed(*link_of(kB, false), frame_of(ScriptMessage{false, "return 7"}));
    link(kB, false);
    EXPECT_THAT(after_flush(), HasSubstr("NOSCRIPT"));
}

TEST_F(ClusterScripts, AMemberOfAnOlderReleaseGetsTheTextWithEachCommand) {
    link(kB, true, 0, bus_since::kScripts - 1);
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
    for (const std::string walk : {"FLUSHALL", "DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY"}) {
        EXPECT_THAT(client("EVAL \"return redis.call(unpack(ARGV))\" 0 " + walk), HasSubstr("CLUSTERDOWN"))
            << walk;
        EXPECT_THAT(client("MULTI\r\n" + walk + "\r\nEXEC"), HasSubstr("CLUSTERDOWN")) << walk;
    }
}

}  // namespace
}  // namespace torc
