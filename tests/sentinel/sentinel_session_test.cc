#include "sentinel/sentinel_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <utility>

#include "tests/sentinel/fake_sentinel_host.h"

namespace torc {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class SentinelSessionTest : public ::testing::Test {
  protected:
    void SetUp() override { connect(); }

    void connect(bool is_local = false) {
        SentinelClient client;
        client.own_host = "10.9.9.9";
        client.is_local = is_local;
        input_.clear();
        session_.emplace(host_, std::move(client));
    }
    std::string take_output() {
        std::string text(session_->output().view());
        session_->output().clear();
        return text;
    }
    std::string feed(std::string_view bytes) {
        input_.append(bytes);
        session_->receive(input_);
        return take_output();
    }
    std::string ask(const std::string& line) { return feed(line + "\r\n"); }

    FakeSentinelHost host_;
    Buffer input_;
    std::optional<SentinelSession> session_;
};

TEST_F(SentinelSessionTest, RequestsMayArriveInPieces) {
    std::string replies;
    for (const char byte :
         std::string_view("*3\r\n$8\r\nsentinel\r\n$23\r\nGet-Master-Addr-By-Name\r\n$4\r\njobs\r\nPING\r\n"))
        replies += feed({&byte, 1});
    EXPECT_EQ(replies, "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n7001\r\n+PONG\r\n");
}

TEST_F(SentinelSessionTest, ANodeThatLacksItsAddressGivesTheOneThatWasCalled) {
    host_.shown.primary.host.clear();
    EXPECT_THAT(ask("SENTINEL GET-MASTER-ADDR-BY-NAME jobs"), HasSubstr("10.9.9.9"));
}

TEST_F(SentinelSessionTest, AKilledPrimaryIsFlaggedBeforeItIsDeclaredDown) {
    EXPECT_THAT(ask("SENTINEL MASTER jobs"), HasSubstr("flags\r\n$6\r\nmaster\r\n"));
    host_.shown.primary.is_linked = false;
    EXPECT_THAT(ask("SENTINEL MASTER jobs"), HasSubstr("\r\nmaster,disconnected\r\n"));
}

TEST_F(SentinelSessionTest, WithoutAQuorumThePrimaryIsNamedButFlagged) {
    host_.shown = cut_off_sentinel_node();
    EXPECT_EQ(ask("SENTINEL GET-MASTER-ADDR-BY-NAME jobs"), "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n7001\r\n");
    EXPECT_THAT(ask("SENTINEL MASTERS"), HasSubstr("s_down,master"));
    EXPECT_THAT(ask("SENTINEL REPLICAS jobs"), HasSubstr("s_down,slave"));
    for (const std::string word : {"MASTER", "CKQUORUM", "FAILOVER"})
        EXPECT_THAT(ask("SENTINEL " + word + " jobs"), StartsWith("-NOQUORUM"));
    EXPECT_THAT(ask("INFO"), HasSubstr("status=sdown"));
    EXPECT_EQ(host_.failovers, 0);
    host_.shown.names_primary = false;
    EXPECT_EQ(ask("SENTINEL GET-MASTER-ADDR-BY-NAME jobs"), "*-1\r\n");
}

TEST_F(SentinelSessionTest, ThePasswordGuardsAllButTheLogin) {
    host_.sentinel_password = "secret";
    for (const char* login :
         {"AUTH secret", "AUTH default secret", "HELLO 2 SETNAME a AUTH default secret"}) {
        connect();
        for (const char* wrong : {"AUTH secre", "AUTH other secret", "HELLO 3 AUTH default x"})
            EXPECT_THAT(ask(wrong), StartsWith("-WRONGPASS"));
        for (const char* command :
             {"PING", "HELLO 3", "SENTINEL MASTERS", "SENTINEL FAILOVER jobs", "SUBSCRIBE a"})
            EXPECT_THAT(ask(command), StartsWith("-NOAUTH"));
        ask(login);
        EXPECT_THAT(ask("SENTINEL MASTER jobs"), StartsWith("*40\r\n")) << login;
    }
    EXPECT_EQ(host_.failovers, 0);
}

TEST_F(SentinelSessionTest, StrangersCannotFailOverAClusterThatHasAPassword) {
    host_.has_data_password = true;
    EXPECT_THAT(ask("SENTINEL FAILOVER jobs"), StartsWith("-NOPERM"));
    EXPECT_EQ(host_.failovers, 0);
    connect(true);
    EXPECT_EQ(ask("SENTINEL FAILOVER jobs"), "+OK\r\n");
    host_.sentinel_password = "secret";
    connect();
    EXPECT_EQ(ask("AUTH secret\r\nSENTINEL FAILOVER jobs"), "+OK\r\n+OK\r\n");
    EXPECT_EQ(host_.failovers, 2);
}

TEST_F(SentinelSessionTest, SubscribersGetTheEventsThatMatch) {
    ask("SUBSCRIBE +switch-master\r\nPSUBSCRIBE [-+]sdown");
    for (const char* channel : {"+slave", "+switch-master", "-sdown"}) session_->publish({channel, "m"});
    EXPECT_EQ(take_output(),
              "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$1\r\nm\r\n"
              "*4\r\n$8\r\npmessage\r\n$9\r\n[-+]sdown\r\n$6\r\n-sdown\r\n$1\r\nm\r\n");
    ask("PUNSUBSCRIBE\r\nUNSUBSCRIBE\r\nHELLO 3\r\nSUBSCRIBE +slave");
    for (const char* channel : {"+slave", "+switch-master", "-sdown"}) session_->publish({channel, "m"});
    EXPECT_EQ(take_output(), ">3\r\n$7\r\nmessage\r\n$6\r\n+slave\r\n$1\r\nm\r\n");
}

TEST_F(SentinelSessionTest, BadCommandsGetAnErrorAndChangeNothing) {
    std::string many = "SUBSCRIBE";
    for (int i = 0; i < 129; ++i) many += " c" + std::to_string(i);
    for (const std::string& command :
         std::vector<std::string>{many, "PSUBSCRIBE " + std::string(257, '*'), "SENTINEL", "SENTINEL MASTER",
                                  "sentinel|masters a", "SENTINEL SET jobs quorum 1",
                                  "CLIENT SETNAME \"a b\"", "HELLO 3 AUTH a", "SET a b", "CLIENT KILL a"})
        EXPECT_THAT(ask(command), StartsWith("-ERR")) << command;
    EXPECT_EQ(ask("CLIENT GETNAME"), "$-1\r\n");
}

TEST_F(SentinelSessionTest, SomeInputEndsTheConnection) {
    std::string endless = "*1000000\r\n";
    while (endless.size() <= SentinelSession::kMaxRequestBytes) endless += "$1\r\na\r\n";
    for (const std::string& bytes : std::vector<std::string>{endless, "*1\r\n$100000\r\n", "*x\r\n",
                                                             "POST / HTTP/1.1\r\nSENTINEL FAILOVER jobs\r\n",
                                                             "QUIT\r\nSENTINEL FAILOVER jobs\r\n"}) {
        connect();
        EXPECT_NE(feed(bytes), "");
        EXPECT_TRUE(session_->is_closing()) << bytes.substr(0, 20);
    }
    EXPECT_EQ(host_.failovers, 0);
}

}  // namespace
}  // namespace torc
