// Which forwarded transactions count as local. tests/integration/cluster/forwarded_rights_test.py has the
// other rights.
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class ForwardedRights : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC}, {"--enable-debug-command", "local", "--enable-protected-configs", "local"});
    }
    /// The reply to a transaction that B forwards from `host`, for a client that is on B's machine or not.
    std::string run(std::vector<std::string_view> words, const std::string& host, bool is_local_at_b) {
        ForwardMessage message;
        message.op = 256;
        message.deadline_ms = clock.wall_ms() + 2000;
        message.transaction = true;
        message.local = is_local_at_b;
        message.commands = {std::move(words)};
        link_of(kB, false)->host = host;
        feed(*link_of(kB, false), frame_of(message));
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward_reply, false);
        return std::string(decode_forward_reply(sent.at(0).body)->bytes);
    }
};

TEST_F(ForwardedRights, OnlyAClientOnThisMachineIsLocal) {
    using ::testing::StartsWith;
    using Words = std::vector<std::string_view>;
    for (const Words& words :
         {Words{"debug", "sleep", "0"}, Words{"config", "set", "dbfilename", "other.rdb"}}) {
        EXPECT_THAT(run(words, "127.0.0.1", false), StartsWith("*1\r\n-ERR")) << words[0];
        EXPECT_THAT(run(words, "192.0.2.1", true), StartsWith("*1\r\n-ERR")) << words[0];
        EXPECT_EQ(run(words, "127.0.0.1", true), "*1\r\n+OK\r\n") << words[0];
    }
}

TEST_F(ForwardedRights, TheSenderSaysWhetherItsClientIsLocal) {
    Connection& client = connect();
    const std::string key = key_with_owners({kB});
    for (const bool local : {false, true}) {
        client.client->state().local = local;
        client("MULTI"), client("SET " + key + " v"), client("EXEC");
        const Sent sent = sent_to(kB, BusKind::forward).at(0);
        EXPECT_EQ(decode_forward(sent.body)->local, local);
        answer(kB, ForwardReply{sent.op(), BusStatus::done, "*1\r\n+OK\r\n"});
    }
}

}  // namespace
}  // namespace torc
