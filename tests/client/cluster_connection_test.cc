#include "client/cluster_connection.h"

#include <gmock/gmock.h>

#include <deque>

#include "tests/client/canned_server.h"

namespace torc {
namespace {

using testing::ElementsAre;

/// The clock advances by a second whenever it is read.
class ClusterConnectionTest : public testing::Test, public Clock {
  protected:
    ClusterConnectionTest() {
        access_.retry.timeout = std::chrono::seconds(10);
        access_.retry.pause = {};
        access_.retry.clock = this;
        access_.retry.warn = [this](const std::string& text) { warnings_.push_back(text); };
    }

    int64_t wall_us() const override { return 0; }
    int64_t monotonic_ns() const override { return now_ns_ += 1'000'000'000; }

    Result<ServerSocket> connect(const std::string& node) {
        std::deque<std::string>& replies = replies_[node];
        if (replies.empty()) return fail(ErrorKind::refused, "down");
        ServerSocket socket = nodes_[node].connect(replies.front());
        replies.pop_front();
        return socket;
    }
    static std::string often(std::string_view reply) {
        std::string replies;
        for (int i = 0; i < 100; ++i) replies += reply;
        return replies;
    }

    std::map<std::string, std::deque<std::string>> replies_;  // for each of a node's connections
    std::map<std::string, CannedServer> nodes_;
    ServerAccess access_{
        .name = "a:1", .connect = [this](const std::string& node) { return connect(node); }, .timeout = {}};
    const std::vector<CommandPipe::Words> gets_ = {{"GET", "x"}, {"GET", "y"}, {"GET", "z"}};
    std::vector<std::string> warnings_;
    mutable int64_t now_ns_ = 0;
};

TEST_F(ClusterConnectionTest, RedirectsAndRepeatsOnlyTheCommandsThatNeedIt) {
    access_.login = [] { return Login{"", "pw"}; };
    replies_["a:1"] = {"+OK\r\n+OK\r\n-MOVED 7 b:2\r\n-BUSYKEY no\r\n-LOADING\r\n:3\r\n"};
    replies_["b:2"] = {"+OK\r\n+OK\r\n:1\r\n"};
    EXPECT_THAT(ClusterConnection(access_).ask_all(5, gets_).value(),
                ElementsAre(":1\r\n", "-BUSYKEY no\r\n", ":3\r\n"));
    EXPECT_EQ(nodes_["a:1"].commands(), "AUTH pw;SELECT 5;GET x;GET y;GET z;GET z;");
    EXPECT_EQ(nodes_["b:2"].commands(), "AUTH pw;SELECT 5;GET x;");
}

TEST_F(ClusterConnectionTest, CommandsThatReturnFromSeveralNodesKeepTheirReplies) {
    replies_["a:1"] = {"-MOVED 7 b:2\r\n-OOM\r\n-OOM\r\n-OOM\r\n-OOM\r\n:1\r\n:2\r\n:3\r\n"};
    replies_["b:2"] = {"-TRYAGAIN\r\n"};
    EXPECT_THAT(ClusterConnection(access_).ask_all(0, gets_).value(),
                ElementsAre(":1\r\n", ":2\r\n", ":3\r\n"));
}

TEST_F(ClusterConnectionTest, RetriesEndAtTheTimeoutAndWarnOnce) {
    for (const std::string error : {"LOADING", "MOVED 7 a:1"}) {
        replies_["a:1"] = {often('-' + error + "\r\n")};
        EXPECT_EQ(CannedServer::error_of(ClusterConnection(access_).ask(0, {"PING"})),
                  "a:1 keeps answering: " + error);
        EXPECT_THAT(std::exchange(warnings_, {}), ElementsAre("waiting for a:1: " + error));
    }
}

TEST_F(ClusterConnectionTest, WithoutRetriesOneRedirectIsStillFollowed) {
    access_.retry.timeout = {};
    replies_["a:1"] = {"-MOVED 7 b:2\r\n", "-MOVED 7 b:2\r\n"};
    replies_["b:2"] = {"-LOADING\r\n"};
    EXPECT_EQ(CannedServer::error_of(ClusterConnection(access_).call(0, {"GET", "x"})), "GET: LOADING");
    access_.retry.follows_moved = false;
    EXPECT_EQ(ClusterConnection(access_).ask(0, {"GET", "x"}).value(), "-MOVED 7 b:2\r\n");
}

TEST_F(ClusterConnectionTest, ReconnectsWhereverTheConnectionIsLost) {
    access_.login = [] { return Login{"", "pw"}; };
    const std::string replies = "+OK\r\n+OK\r\n:1\r\n";
    for (size_t cut = 0; cut < replies.size(); ++cut) {
        for (const bool reconnects : {false, true}) {
            access_.retry.reconnects = reconnects;
            replies_["a:1"] = {replies.substr(0, cut), replies};
            EXPECT_EQ(ClusterConnection(access_).ask(5, {"GET", "x"}).has_value(), reconnects) << cut;
        }
        EXPECT_EQ(nodes_["a:1"].commands(), "AUTH pw;SELECT 5;GET x;");
    }
}

TEST_F(ClusterConnectionTest, ACommandThatMustRunOnceIsRepeatedOnlyIfItDidNotRun) {
    access_.retry.reconnects = true;
    replies_["a:1"] = {"-NOREPLICAS\r\n-INDOUBT\r\n-LOADING\r\n", often(":1\r\n")};
    ClusterConnection cluster(access_);
    EXPECT_EQ(CannedServer::error_of(cluster.run_once(0, {"INCR", "x"})), "INCR: INDOUBT");
    EXPECT_TRUE(cluster.ask_once(0, {gets_[0]}).value()[0].is_error("LOADING"));
    EXPECT_FALSE(cluster.run_once(0, {"INCR", "y"}));
    EXPECT_EQ(nodes_["a:1"].commands(), "INCR x;INCR x;GET x;INCR y;");
}

TEST_F(ClusterConnectionTest, AStopEndsEndlessRetries) {
    const std::atomic<bool> stop{true};
    ServerAccess access = access_;
    access.retry.timeout = ServerSocket::kNoTimeout;
    access.retry.reconnects = true;
    access.retry.stop = &stop;
    EXPECT_EQ(CannedServer::error_of(ClusterConnection(access).pipe(0)), "down");
}

TEST_F(ClusterConnectionTest, ALostConnectionIsNotTheLastDatabase) {
    replies_["a:1"] = {"+OK\r\n-ERR DB index is out of range\r\n", "+OK\r\n"};
    EXPECT_EQ(ClusterConnection(access_).databases().value(), 2u);
    EXPECT_FALSE(ClusterConnection(access_).databases());
}

}  // namespace
}  // namespace torc
