#include "http/site.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/commands/fake_cluster.h"
#include "tests/commands/measured_node.h"

namespace torc::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class HttpSiteTest : public ::testing::Test {
  protected:
    HttpSiteTest() {
        client.local = true;
        request.host = "127.0.0.1:9121";
    }

    HttpResponse get(std::string target, std::string authorization = "") {
        request.method = method;
        request.target = std::move(target);
        request.authorization = std::move(authorization);
        HttpOutcome outcome = site.answer(request, client);
        if (auto* response = std::get_if<HttpResponse>(&outcome)) return *response;
        asked = std::get<HttpCommands>(outcome);
        return plain_answer(0, "commands are asked for");
    }

    HttpRequest request;
    HttpCommands asked;
    MeasuredNode node;
    std::string why_not;
    ClientState client;
    std::string method = "GET";
    HttpSite site{node, [this] { return why_not; }, "t0ken"};
};

TEST_F(HttpSiteTest, ProbesTellAliveFromReady) {
    why_not = "loading";
    EXPECT_EQ(get("/health").status, 200u);
    EXPECT_EQ(get("/ready").status, 503u);
    EXPECT_EQ(get("/ready").body, "loading\n");
    why_not = "";
    EXPECT_EQ(get("/ready?verbose=1").status, 200u);
}

TEST_F(HttpSiteTest, NonsenseGetsAProperStatus) {
    EXPECT_EQ(get("/nowhere").status, 404u);
    EXPECT_EQ(get("").status, 404u);
    method = "DELETE";
    const HttpResponse refused = get("/metrics");
    EXPECT_EQ(refused.status, 405u);
    EXPECT_THAT(refused.headers, ::testing::Contains(::testing::Pair("Allow", "GET, HEAD")));
}

TEST_F(HttpSiteTest, MetricsTellWhatInfoTells) {
    node.told.traffic.commands = 1234;
    node.told.persistence.disk_free_bytes = 5'000'000'000;
    node.told_databases = {{3, 70, 7, 0}};
    node.fake_commands.uses = {{"get", 10, 2'000'000'000, 1, 2}};
    node.fake_commands.histograms = {{"get", 10, {{900, 4}, {40'000, 5}, {2'000'000'000, 1}}}};
    node.fake_errors.codes = {{"WRONG\"TYPE", 2}};
    const HttpResponse metrics = get("/metrics");
    EXPECT_EQ(metrics.status, 200u);
    EXPECT_EQ(metrics.type, "text/plain; version=0.0.4; charset=utf-8");
    for (const char* line :
         {"\ntorc_commands_total 1234\n", "\ntorc_disk_free_bytes 5000000000\n", "\ntorc_keys{db=\"3\"} 70\n",
          "\ntorc_expiring_keys{db=\"3\"} 7\n", "\ntorc_command_seconds_total{command=\"get\"} 2\n",
          "\ntorc_command_duration_seconds_bucket{command=\"get\",le=\"2.5e-05\"} 4\n",
          "\ntorc_command_duration_seconds_bucket{command=\"get\",le=\"0.0001\"} 9\n",
          "\ntorc_command_duration_seconds_bucket{command=\"get\",le=\"1\"} 9\n",
          "\ntorc_command_duration_seconds_bucket{command=\"get\",le=\"+Inf\"} 10\n",
          "\ntorc_error_replies_total{code=\"WRONG\\\"TYPE\"} 2\n", "\ntorc_ready 1\n"})
        EXPECT_THAT(metrics.body, HasSubstr(line));
    EXPECT_THAT(metrics.body, Not(HasSubstr("torc_members")));
}

TEST_F(HttpSiteTest, OnAClusterMetricsTellOfItToo) {
    FakeCluster cluster;
    fill_with_three_nodes(cluster);
    cluster.node(3).liveness = Liveness::down;
    cluster.counted.hints_pending = 12;
    node.cluster_view = &cluster;
    const std::string body = get("/metrics").body;
    EXPECT_THAT(body, HasSubstr("\ntorc_members_alive 2\n"));
    EXPECT_THAT(body, HasSubstr("\ntorc_members_down 1\n"));
    EXPECT_THAT(body, HasSubstr("\ntorc_hints_pending 12\n"));
}

TEST_F(HttpSiteTest, ManyGroupsHaveSeriesOfTheirOwnOnlyOnRequest) {
    FakeCluster cluster;
    fill_with_three_nodes(cluster);
    node.cluster_view = &cluster;
    EXPECT_THAT(get("/metrics").body, Not(HasSubstr("torc_group")));
    ConsensusFigures& figures = cluster.groups;
    figures.max_lag = 5;
    GroupFacts& group = figures.groups.emplace_back();
    group.name = "7";
    group.leader = 2;
    group.lag = 5;
    const std::string lag = "\ntorc_group_lag_entries{group=\"7\"} 5\n";
    EXPECT_THAT(get("/metrics").body, HasSubstr(lag));
    figures.groups.emplace_back().name = "8";
    EXPECT_THAT(get("/metrics").body, HasSubstr("\ntorc_groups_max_lag_entries 5\n"));
    EXPECT_THAT(get("/metrics").body, Not(HasSubstr("torc_group_")));
    const std::string all = get("/metrics?groups=all").body;
    EXPECT_THAT(all, HasSubstr(lag));
    EXPECT_THAT(all, HasSubstr("torc_group_leader{group=\"7\",leader=\"" + node_name(2) + "\"} 1\n"));
    EXPECT_THAT(all, HasSubstr("torc_group_leader{group=\"8\",leader=\"\"} 0\n"));
}

TEST_F(HttpSiteTest, AsSoonAsClientsNeedAPasswordSoDoesWhoAsks) {
    EXPECT_EQ(get("/metrics").status, 200u);
    node.user_table.set_default_password("pw");
    const HttpResponse refused = get("/metrics");
    EXPECT_EQ(refused.status, 401u);
    EXPECT_THAT(refused.headers,
                ::testing::Contains(::testing::Pair("WWW-Authenticate", HasSubstr("Basic"))));
    EXPECT_THAT(refused.body, Not(HasSubstr("torc_")));
    EXPECT_EQ(get("/metrics", "Basic OnB3").status, 200u);              // :pw
    EXPECT_EQ(get("/metrics", "Basic ZGVmYXVsdDpwdw==").status, 200u);  // default:pw
    EXPECT_EQ(get("/metrics").status, 401u) << "the connection remembers nobody";
    EXPECT_EQ(get("/metrics", "Basic OnB4").status, 401u);  // :px
    ASSERT_EQ(node.user_table.refusals(10).size(), 1u);
    EXPECT_EQ(node.user_table.refusals(10)[0].object, "HTTP");
    EXPECT_EQ(get("/health").status, 200u) << "probes have no password";
    EXPECT_EQ(get("/ready").status, 200u);
}

TEST_F(HttpSiteTest, WhoMayNotRunInfoSeesNoMetrics) {
    ASSERT_FALSE(node.user_table.set("bob", {"on", "nopass", "+get"}));
    EXPECT_EQ(get("/metrics", "Basic Ym9iOng=").status, 403u);
    ASSERT_FALSE(node.user_table.set("bob", {"+info"}));
    EXPECT_EQ(get("/metrics", "Basic Ym9iOng=").status, 200u);
}

TEST_F(HttpSiteTest, InProtectedModeOtherMachinesSeeProbesOnly) {
    client.local = false;
    EXPECT_EQ(get("/metrics").status, 403u);
    EXPECT_EQ(get("/ready").status, 200u);
    node.user_table.set_default_password("pw");
    EXPECT_EQ(get("/metrics", "Basic OnB3").status, 200u);
}

TEST_F(HttpSiteTest, ThePageComesWithItsTokenAndAStrictPolicy) {
    const HttpResponse page = get("/");
    EXPECT_EQ(page.status, 200u);
    EXPECT_EQ(page.type, "text/html; charset=utf-8");
    EXPECT_THAT(page.body, HasSubstr("content=\"t0ken\""));
    EXPECT_THAT(page.headers, ::testing::Contains(::testing::Pair(
                                  "Content-Security-Policy", ::testing::StartsWith("default-src 'none';"))));
    EXPECT_EQ(get("/page.js").type, "text/javascript; charset=utf-8");
    EXPECT_EQ(get("/page.css").status, 200u);
    node.user_table.set_default_password("pw");
    EXPECT_EQ(get("/").status, 401u);
}

TEST_F(HttpSiteTest, WithoutAPasswordThePageHasNoNameThatCouldBeAnotherSites) {
    request.host = "evil.example:9121";
    EXPECT_EQ(get("/").status, 403u);
    EXPECT_EQ(get("/api/overview").status, 403u);
    EXPECT_EQ(get("/metrics").status, 200u);
    node.user_table.set_default_password("pw");
    EXPECT_EQ(get("/", "Basic OnB3").status, 200u);
}

TEST_F(HttpSiteTest, OnlyAPasswordThatWasCheckedLiftsTheHostCheck) {
    request.host = "evil.example:9121";
    ASSERT_FALSE(node.user_table.set("bob", {"on", "nopass", "+@all"}));
    for (const char* header : {"x", "Bearer x", "Basic OnB3", "Basic Ym9iOng="})  // :pw and bob:x
        EXPECT_EQ(get("/", header).status, 403u) << header;
    node.user_table.set_default_password("pw");
    EXPECT_EQ(get("/", "Basic Ym9iOng=").status, 403u) << "bob still takes any password";
    ASSERT_FALSE(node.user_table.set("bob", {">x"}));
    EXPECT_EQ(get("/", "Basic Ym9iOng=").status, 200u);
}

TEST_F(HttpSiteTest, ChangesAreForThePageItselfAndByPostOnly) {
    request.body = "node=ab%0d%0ac";
    EXPECT_EQ(get("/api/drain?node=ab").status, 405u);
    method = "POST";
    EXPECT_EQ(get("/api/drain").status, 403u);
    request.origin = "http://127.0.0.1:9121";
    EXPECT_EQ(get("/api/drain").status, 403u);
    request.token = "t0ken";
    EXPECT_EQ(get("/api/drain").status, 0u);
    ASSERT_EQ(asked.commands.size(), 1u);
    EXPECT_EQ(asked.commands[0], (std::vector<std::string>{"TORC.ON", "ab\r\nc", "TORC.DRAIN"}));
    const auto told = std::get<HttpResponse>(asked.finish({"-ERR Unknown node\r\n"}));
    EXPECT_EQ(told.status, 409u);
    EXPECT_EQ(told.body, R"({"error":"ERR Unknown node"})");
    EXPECT_EQ(std::get<HttpResponse>(asked.finish({"-NOPERM no\r\n"})).status, 403u);
    EXPECT_EQ(std::get<HttpResponse>(asked.finish({"+OK\r\n"})).body, R"("OK")");
    request.origin = "http://evil.example";
    EXPECT_EQ(get("/api/drain").status, 403u);
}

TEST_F(HttpSiteTest, CommandsRunAsWhoeverAsks) {
    using Words = std::vector<std::string>;
    EXPECT_EQ(HttpSite::sign_in(request), (Words{"HELLO", "3", "SETNAME", "admin-page"}));
    request.authorization = "Basic YWxpY2U6cHc=";
    EXPECT_EQ(HttpSite::sign_in(request),
              (Words{"HELLO", "3", "AUTH", "alice", "pw", "SETNAME", "admin-page"}));
}

TEST_F(HttpSiteTest, TheLargestKeysAreFoundStepByStep) {
    EXPECT_EQ(get("/api/keys?db=2&cursor=17").status, 0u);
    EXPECT_EQ(asked.commands[1], (std::vector<std::string>{"SCAN", "17", "COUNT", "500"}));
    HttpOutcome next =
        asked.finish({"+OK\r\n", "*2\r\n$2\r\n99\r\n*3\r\n$1\r\na\r\n$2\r\n\"\n\r\n$1\r\nc\r\n"});
    asked = std::get<HttpCommands>(next);
    ASSERT_EQ(asked.commands.size(), 4u);
    EXPECT_EQ(asked.commands[2], (std::vector<std::string>{"MEMORY", "USAGE", "\"\n"}));
    next = asked.finish({"+OK\r\n", ":5\r\n", ":70\r\n", "_\r\n"});  // the third has gone
    asked = std::get<HttpCommands>(next);
    ASSERT_EQ(asked.commands.size(), 3u);
    next = asked.finish({"+OK\r\n", "+string\r\n", "+hash\r\n"});
    EXPECT_EQ(
        std::get<HttpResponse>(next).body,
        R"({"cursor":"99","keys-seen":3,"largest":[)"
        R"({"key":"\"\\x0a","db":"2","bytes":70,"type":"string"},{"key":"a","db":"2","bytes":5,"type":"hash"}]})");
}

}  // namespace
}  // namespace torc::testing
