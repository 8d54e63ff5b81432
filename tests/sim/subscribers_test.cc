// Subscribers and caching clients on different nodes see what those of one Redis would.
#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

class SubscribersFixture : public LeaderClientsFixture {
  protected:
    SubscribersFixture(unsigned nodes, const std::vector<std::string>& directives)
        : LeaderClientsFixture(with_events(directives), nodes) {}

    Connection connect_to(unsigned machine, PortView view) {
        Connection connection = connect(machine);
        connection.process->loop(kLane).post(
            [connection, view] { connection.session->lock()->state().port_view = view; });
        return connection;
    }
    std::vector<Connection> on_each_node(const std::string& command, PortView view = PortView::mixed) {
        std::vector<Connection> all;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            ask(all.emplace_back(connect_to(machine, view)), {command});
        return all;
    }
    static size_t take_messages(const std::vector<Connection>& connections) {
        size_t count = 0;
        for (const Connection& connection : connections) {
            const std::string bytes = std::exchange(*connection.received, {});
            for (size_t at = 0; (at = bytes.find("message\r\n", at + 1)) != std::string::npos;) ++count;
        }
        return count;
    }
    static std::string numsub(int count) {
        return "*2\r\n" + bulk("news") + ":" + std::to_string(count) + "\r\n";
    }

  private:
    static SimCluster::Options with_events(const std::vector<std::string>& directives) {
        SimCluster::Options options = all_keys_linearizable();
        options.founder_directives.clear();
        options.directives = directives;
        options.directives.insert(options.directives.end(), {"--notify-keyspace-events", "KE$"});
        return options;
    }
};

class SubscribersOfOnePort : public SubscribersFixture {
  protected:
    SubscribersOfOnePort() : SubscribersFixture(3, {"--cluster-coordinators", "auto"}) {}

    void switch_to_one_coordinator() {
        ASSERT_EQ(ask(0, "RPOPLPUSH a b"), "$-1\r\n");
        cluster_.run_for(3 * kS);
    }
};

TEST_F(SubscribersOfOnePort, TheSwitchCountsAllNodesAndRepeatsNoEvent) {
    ask(1, "CLUSTER SLOTS");
    on_each_node("SUBSCRIBE news");
    on_each_node("PSUBSCRIBE n*");
    on_each_node("SSUBSCRIBE news");
    const auto cluster_client = on_each_node("SUBSCRIBE __keyevent@0__:set");
    const std::vector<Connection> plain_clients = {connect(0), connect(1)};
    for (const Connection& client : plain_clients) ask(client, {"SUBSCRIBE __keyspace@0__:k"});
    EXPECT_EQ(ask(0, "PUBSUB NUMSUB news"), numsub(1));

    switch_to_one_coordinator();
    const auto later_clients = on_each_node("SUBSCRIBE __keyevent@0__:set");
    ask(0, "SET k v");
    EXPECT_EQ(take_messages(cluster_client), 1U);
    EXPECT_EQ(take_messages(plain_clients), 2U);
    EXPECT_EQ(take_messages(later_clients), 3U);

    std::vector<std::string> after_readonly;
    for (unsigned machine = 0; machine < 3; ++machine) {
        const Connection client = connect(machine);
        EXPECT_EQ(ask(client, {"PUBLISH news 1", "SPUBLISH news 1", "PUBSUB NUMPAT"}), ":6\r\n:3\r\n:1\r\n");
        EXPECT_EQ(ask(client, {"PUBSUB NUMSUB news", "PUBSUB SHARDNUMSUB news"}), numsub(3) + numsub(3));
        EXPECT_EQ(ask(client, {"PUBSUB CHANNELS *:k"}), "*1\r\n" + bulk("__keyspace@0__:k"));
        EXPECT_EQ(ask(client, {"EVAL \"return redis.call('publish','news',1)\" 1 k"}), ":6\r\n");
        EXPECT_THAT(ask(client, {"MULTI", "DEL k", "PUBLISH news 1", "EXEC"}), testing::EndsWith(":6\r\n"));
        ask(client, {"READONLY"});
        after_readonly.push_back(ask(client, {"PUBSUB NUMSUB news"}));
    }
    EXPECT_THAT(after_readonly, testing::UnorderedElementsAre(numsub(3), numsub(0), numsub(0)));

    for (const Connection& client : on_each_node("CONFIG SET cluster-keyspace-scope node"))
        EXPECT_EQ(ask(client, {"PUBSUB NUMSUB news", "READONLY", "PUBSUB NUMSUB news"}),
                  numsub(1) + "+OK\r\n" + numsub(1));
}

TEST_F(SubscribersOfOnePort, PlainClientsOnEveryNodeSeeOneServerAfterTheSwitch) {
    ask(connect(0), {"CLUSTER NODES", "CLIENT SETNAME torc-tool", "CLUSTER SLOTS"});
    const auto listeners = on_each_node("SUBSCRIBE news __keyevent@0__:set");
    const auto askers = on_each_node("PUBSUB NUMSUB news");
    switch_to_one_coordinator();
    ask(0, "SET k v");
    EXPECT_EQ(take_messages(listeners), 3U);
    for (const Connection& client : askers) EXPECT_EQ(ask(client, {"PUBSUB NUMSUB news"}), numsub(3));
}

TEST_F(SubscribersOfOnePort, AClientWithTheOldSlotMapStillAddsUpItsPrimaries) {
    on_each_node("SUBSCRIBE news");
    ask(1, "CLUSTER SLOTS");
    const auto primaries = on_each_node("PING");
    switch_to_one_coordinator();
    for (const Connection& primary : primaries) EXPECT_EQ(ask(primary, {"PUBSUB NUMSUB news"}), numsub(1));
}

TEST_F(SubscribersOfOnePort, CountsFollowConnectionsLinksAndNodes) {
    switch_to_one_coordinator();
    const Connection first = connect(1), second = connect(1), third = connect(1);
    cluster_.freeze(2);
    write(first, {"SUBSCRIBE news"});
    cluster_.run_for(50 * kMs);
    EXPECT_EQ(ask(0, "PUBLISH news early"), ":1\r\n");
    EXPECT_EQ(*first.received, "") << "one node doesn't count it yet";
    EXPECT_EQ(read(first, 2 * kS), "*3\r\n" + bulk("subscribe") + bulk("news") + ":1\r\n*3\r\n" +
                                       bulk("message") + bulk("news") + bulk("early"));
    write(second, {"SUBSCRIBE news"});
    EXPECT_NE(read(second, 50 * kMs), "") << "that node is waited for only once";
    cluster_.thaw(2);
    ask(third, {"SUBSCRIBE news"});
    break_client_links(1);
    cluster_.run_for(2 * kS);
    EXPECT_EQ(ask(2, "PUBSUB NUMSUB news"), numsub(3));

    ask(first, {"UNSUBSCRIBE"});
    disconnect(second);
    cluster_.run_for(20 * kMs);
    EXPECT_EQ(ask(2, "PUBSUB NUMSUB news"), numsub(1));
    cluster_.freeze(1);
    cluster_.run_for(10 * kS);
    EXPECT_EQ(ask(2, "PUBSUB CHANNELS"), "*0\r\n");
    cluster_.thaw(1);
    cluster_.run_for(4 * kS);
    EXPECT_EQ(ask(2, "PUBSUB NUMSUB news"), numsub(1));
}

TEST_F(SubscribersOfOnePort, ATransactionThatWritesWaitsUntilAllNodesCountIt) {
    switch_to_one_coordinator();
    for (unsigned machine = 0; machine < 3; ++machine) {
        const unsigned slow = (machine + 1) % 3;
        const Connection client = connect(machine);
        cluster_.net.set_clog(machine, slow, 60 * kMs);
        write(client, {"MULTI", "SET k v", "SUBSCRIBE news", "EXEC"});
        ASSERT_TRUE(run_until(kS, [&] { return client.received->contains("news"); })) << *client.received;
        EXPECT_EQ(ask(slow, "PUBSUB NUMSUB news"), numsub(static_cast<int>(machine) + 1));
        cluster_.net.set_clog(machine, slow, 0);
    }
}

TEST_F(SubscribersOfOnePort, AllNodesHearTheMessagesOfOneNodeInOrder) {
    const auto listeners = on_each_node("SUBSCRIBE news");
    const std::vector<Connection> publishers = {connect(0), connect(0)};
    cluster_.run_for(10 * kMs);
    for (size_t i = 0; i < 40; ++i) write(publishers[i % 2], {"PUBLISH news " + std::to_string(i)});
    const std::string heard_locally = read(listeners[0]);
    EXPECT_THAT(heard_locally, testing::HasSubstr(bulk("39")));
    EXPECT_EQ(read(listeners[1]), heard_locally);
    EXPECT_EQ(read(listeners[2]), heard_locally);
}

class EventsOfAShardedRing : public SubscribersFixture {
  protected:
    static constexpr size_t kKeys = 200;

    EventsOfAShardedRing() : SubscribersFixture(5, {}) {}

    void write_keys(const std::string& options = "") {
        std::vector<std::string> commands;
        for (size_t key = 0; key < kKeys; ++key)
            commands.push_back("SET k" + std::to_string(key) + " v " + options);
        ask(connect(0), commands);
        cluster_.run_for(2 * kS);
    }

    const std::string subscribe_ = "SUBSCRIBE __keyevent@0__:set";
};

TEST_F(EventsOfAShardedRing, ALoneSubscriberHearsEachExpiryOnce) {
    for (unsigned machine = 0; machine < 5; ++machine) {
        const Connection client = connect(machine);
        ask(client, {"CONFIG SET notify-keyspace-events Ex", "PSUBSCRIBE __keyevent@*__:expired"});
        write_keys("PX 100");
        EXPECT_EQ(take_messages({client}), kKeys);
        disconnect(client);
    }
}

TEST_F(EventsOfAShardedRing, SubscribersOnSomeNodesEachHearAllEvents) {
    const std::vector<Connection> clients = {connect(0), connect(1), connect(1), connect(2), connect(3)};
    for (const Connection& client : clients) ask(client, {subscribe_});
    write_keys();
    for (const Connection& client : clients) EXPECT_EQ(take_messages({client}), kKeys);
}

TEST_F(EventsOfAShardedRing, ClusterClientsHearEachEventOnce) {
    const auto first = on_each_node(subscribe_), second = on_each_node(subscribe_);
    const Connection plain = connect(3);
    ask(plain, {"PSUBSCRIBE __keyspace@0__:*"});
    write_keys();
    EXPECT_EQ(take_messages(first), kKeys);
    EXPECT_EQ(take_messages(second), kKeys);
    EXPECT_EQ(take_messages({plain}), kKeys);
    EXPECT_EQ(ask(0, "PUBSUB NUMSUB __keyevent@0__:set"), "*2\r\n" + bulk("__keyevent@0__:set") + ":2\r\n");
}

TEST_F(EventsOfAShardedRing, AClusterClientHearsEachEventOnceWhileItLacksConnections) {
    std::vector<Connection> client = on_each_node(subscribe_);
    form(6);
    for (; !client.empty(); client.pop_back()) {
        write_keys();
        EXPECT_EQ(take_messages(client), kKeys) << "with " << client.size() << " connections";
        disconnect(client.back());
        cluster_.run_for(20 * kMs);
    }
}

TEST_F(EventsOfAShardedRing, SubscribersOnAllLiveNodesShareTheEventsOnlyUntilTheLastNodeReturns) {
    cluster_.crash(4);
    std::vector<Connection> client;
    for (unsigned machine = 0; machine < 4; ++machine)
        ask(client.emplace_back(connect(machine)), {subscribe_});
    cluster_.run_for(10 * kS);
    write_keys();
    EXPECT_EQ(take_messages(client), kKeys);

    ASSERT_TRUE(cluster_.start(4));
    cluster_.run_for(15 * kS);
    write_keys();
    EXPECT_EQ(take_messages(client), 4 * kKeys);
}

TEST_F(EventsOfAShardedRing, AClusterClientThatSubscribedDuringAnOutageHearsEachEventOnce) {
    cluster_.crash(4);
    cluster_.run_for(5 * kS);
    ask(2, "CLUSTER SLOTS");
    std::vector<Connection> client;
    for (unsigned machine = 0; machine < 4; ++machine)
        ask(client.emplace_back(connect(machine)), {subscribe_});
    ASSERT_TRUE(cluster_.start(4));
    cluster_.run_for(15 * kS);
    write_keys();
    EXPECT_EQ(take_messages(client), kKeys);
}

TEST_F(EventsOfAShardedRing, TheScopeNodeKeepsEventsOnTheirNode) {
    on_each_node("CONFIG SET cluster-keyspace-scope node");
    cluster_.run_for(300 * kMs);
    const Connection client = connect(0);
    ask(client, {subscribe_});
    ask(2, "SET " + keys_of({1}, 1).at(0) + " v");
    EXPECT_EQ(take_messages({client}), 0U);
    ask(2, "SET " + keys_of({0}, 1).at(0) + " v");
    EXPECT_EQ(take_messages({client}), 1U);
}

TEST_F(EventsOfAShardedRing, NoEventTravelsToANodeWithoutASubscriber) {
    const std::string key = keys_of({0, 1, 2}, 1).at(0);
    const uint64_t before = core(4).counters.bytes_received;
    ask(connect(0), std::vector<std::string>(1000, "SET " + key + " v"));
    EXPECT_LT(core(4).counters.bytes_received - before, 10'000U);
}

class SubscribersOfTwoPorts : public SubscribersFixture {
  protected:
    SubscribersOfTwoPorts() : SubscribersFixture(5, {"--cluster-client-port", "7000"}) {}
};

TEST_F(SubscribersOfTwoPorts, ThePortDecidesBetweenAllNodesAndOne) {
    const auto plain = on_each_node("SUBSCRIBE news __keyevent@0__:set", PortView::standalone);
    const auto shares = on_each_node("SUBSCRIBE news __keyevent@0__:set", PortView::cluster_node);
    ask(0, "MSET a 1 b 1 c 1 d 1 e 1 f 1");
    for (const Connection& client : plain) EXPECT_EQ(take_messages({client}), 6U);
    EXPECT_EQ(take_messages(shares), 6U);
    EXPECT_EQ(ask(connect_to(0, PortView::standalone), {"PUBSUB NUMSUB news"}), numsub(10));
    EXPECT_EQ(ask(connect_to(0, PortView::cluster_node), {"PUBLISH __keyevent@0__:set a"}), ":2\r\n");
    EXPECT_EQ(take_messages(shares), 5U) << "a client's message is no event";

    const std::string sha = ask(1, "SCRIPT LOAD \"return 1\"").substr(5, 40);
    EXPECT_EQ(ask(connect_to(0, PortView::standalone), {"SCRIPT FLUSH"}), "+OK\r\n");
    EXPECT_EQ(ask(1, "SCRIPT EXISTS " + sha), "*1\r\n:0\r\n");

    // Cluster clients that haven't moved to their port yet.
    on_each_node("CONFIG SET cluster-keyspace-scope node");
    cluster_.run_for(300 * kMs);
    const auto on_usual_port = on_each_node("SUBSCRIBE __keyspace@0__:a");
    ask(0, "SET a 2");
    EXPECT_EQ(take_messages(on_usual_port), 1U);
    EXPECT_EQ(ask(0, "PUBLISH news 1"), ":2\r\n");
}

TEST_F(SubscribersOfTwoPorts, FetchingTheSourceOfACopyInvalidatesNothing) {
    const auto ring = core(0).topology()->ring;
    const ShardSet& held = ring->owned(ring->owners(shard_of(key_slot("copy")))[0]);
    std::string source = "s";
    while (held[shard_of(key_slot(source))] && source.size() < 100) source += 's';
    ASSERT_LT(source.size(), 100U);
    const Connection client = connect(0);
    ask(client, {"HELLO 3", "CLIENT TRACKING ON BCAST NOLOOP"});
    for (int round = 0; round < 2; ++round) {
        EXPECT_EQ(ask(client, {"APPEND " + source + " v"}), ":" + std::to_string(round + 1) + "\r\n");
        EXPECT_EQ(ask(client, {"COPY " + source + " copy REPLACE"}), ":1\r\n");
    }
}

class MessageOrder : public ClusterModesFixture {};

TEST_P(MessageOrder, ScriptsAndPublishOfOneConnectionStayInOrder) {
    const std::vector<Connection> listeners = {connect(a_), connect(b_), connect(c_)};
    for (const Connection& listener : listeners) ask(listener, {"SUBSCRIBE news"});
    for (const unsigned machine : {a_, b_}) {
        std::vector<std::string> commands;
        std::string messages;
        for (int i = 0; i < 40; ++i) {
            const std::string text = std::to_string(i);
            commands.push_back(
                (i % 2 == 0 ? "PUBLISH news " : "EVAL \"redis.call('publish', 'news', ARGV[1])\" 1 k ") +
                text);
            messages += "*3\r\n" + bulk("message") + bulk("news") + bulk(text);
        }
        write(connect(machine), commands);
        cluster_.run_for(500 * kMs);
        for (const Connection& listener : listeners) EXPECT_EQ(read(listener), messages);
    }
}

TEST_P(MessageOrder, MessagesOfTransactionsAndScriptsKeepTheirPlaceAmongEvents) {
    const std::vector<Connection> listeners = {connect(a_), connect(b_)};
    for (const Connection& listener : listeners)
        ask(listener, {"CONFIG SET notify-keyspace-events E$", "SUBSCRIBE news __keyevent@0__:set"});
    ask(connect(c_), {"MULTI", "SET {t}a 1", "PUBLISH news one", "SET {t}b 1", "EXEC",
                      "EVAL \"redis.call('set','{t}c',1) redis.call('publish','news','two')\" 1 {t}c"});
    for (const Connection& listener : listeners)
        EXPECT_THAT(read(listener), testing::ContainsRegex("\\}a.*one.*\\}b.*\\}c.*two"));
}

INSTANTIATE_TEST_SUITE_P(Common, MessageOrder,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());

class CachingClients : public ClusterModesFixture {
  protected:
    Connection caching(unsigned machine, const std::string& options) {
        Connection client = connect(machine);
        ask(client, {"HELLO 3"});
        EXPECT_EQ(ask(client, {"CLIENT TRACKING ON " + options}), ok_);
        return client;
    }
    /// Returns what the client is sent when another one writes {t}k.
    std::string after_write(const Connection& client) {
        ask(c_, "SET {t}k v");
        return std::exchange(*client.received, {});
    }

    void expect_broadcasts(unsigned machine) {
        const Connection all = caching(machine, "BCAST"), others = caching(machine, "BCAST NOLOOP");
        EXPECT_EQ(ask(all, {"SET {t}k v"}), ok_ + invalidation_);
        EXPECT_EQ(read(others), invalidation_);
        EXPECT_EQ(ask(others, {"GET {t}k", "MSET {t}k v a 1 b 2"}), bulk("v") + ok_);
        EXPECT_EQ(after_write(others), invalidation_);
    }
    void expect_no_loop(unsigned machine) {
        const Connection client = caching(machine, "NOLOOP");
        ask(client, {"GET {t}k"});
        EXPECT_EQ(ask(client, {"SET {t}k v"}), ok_);
        EXPECT_EQ(after_write(client), "");
        EXPECT_EQ(ask(client, {"SET {t}k v", "GET {t}k", "SETNX {t}k w"}), ok_ + bulk("v") + ":0\r\n");
        EXPECT_EQ(after_write(client), invalidation_);
    }
    void expect_reads_of_scripts(unsigned machine) {
        const Connection client = caching(machine, "");
        const std::string script = "EVAL \"return redis.call('get','{t}k')\" 1 ";
        EXPECT_EQ(ask(client, {script + "{t}k"}), bulk("v"));
        EXPECT_EQ(after_write(client), invalidation_);
        const std::string undeclared = ask(client, {script + "{t}other"});
        EXPECT_EQ(undeclared + after_write(client), bulk("v") + invalidation_);
    }
    void expect_a_move_to_reply_before_its_invalidation(unsigned machine) {
        const Connection client = caching(machine, "");
        const std::string move = "BLMOVE {t}from {t}k LEFT LEFT 0";
        ask(c_, "DEL {t}k");
        ask(c_, "RPUSH {t}from job");
        ask(client, {"LLEN {t}k"});
        cluster_.net.set_clog(machine == a_ ? b_ : c_, a_, 10 * kMs);
        EXPECT_EQ(ask(client, {move}), bulk("job") + invalidation_);

        ask(client, {"LLEN {t}k"});
        write(client, {move});
        cluster_.run_for(100 * kMs);
        ask(c_, "RPUSH {t}from next");
        EXPECT_EQ(read(client), bulk("next") + invalidation_);
        cluster_.net.set_clog(machine == a_ ? b_ : c_, a_, 0);
    }
    void expect_invalidations_while_blocked(unsigned machine) {
        const Connection client = caching(machine, "");
        ask(client, {"EXISTS {t}k", "BLPOP {t}never 0", "PING"});
        EXPECT_EQ(after_write(client), invalidation_);
    }
    void expect_a_read_before_a_pop_to_precede_its_invalidation() {
        const Connection client = caching(a_, ""), writer = connect(a_);
        for (const unsigned replica : {b_, c_}) cluster_.net.set_clog(replica, a_, 20 * kMs);
        write(client, {"SET {t}other 1", "GET {t}k", "BLPOP {t}never 0"});
        cluster_.run_for(5 * kMs);
        write(writer, {"SET {t}k v"});
        EXPECT_EQ(read(client), ok_ + bulk("v") + invalidation_);
        for (const unsigned replica : {b_, c_}) cluster_.net.set_clog(replica, a_, 0);
    }
    void expect_opt_in_with_redirect(unsigned machine) {
        const Connection target = connect(machine);
        const std::string id = std::to_string(std::stoull(ask(target, {"CLIENT ID"}).substr(1)));
        ask(target, {"SUBSCRIBE __redis__:invalidate"});
        const Connection client = caching(machine, "OPTIN REDIRECT " + id);
        ask(client, {"CLIENT CACHING YES", "GET {t}other", "GET {t}k"});
        EXPECT_EQ(after_write(target), "");
        ask(client, {"CLIENT CACHING YES", "MULTI", "GET {t}k", "EXEC"});
        EXPECT_EQ(after_write(target),
                  "*3\r\n" + bulk("message") + bulk("__redis__:invalidate") + "*1\r\n" + bulk("{t}k"));
    }

    const std::string ok_ = "+OK\r\n";
    const std::string invalidation_ = ">2\r\n" + bulk("invalidate") + "*1\r\n" + bulk("{t}k");
};

TEST_P(CachingClients, HearOfEachChangeOnce) {
    for (const unsigned machine : {b_, a_}) {
        SCOPED_TRACE(machine == a_ ? "on the coordinator" : "on a node that forwards");
        expect_broadcasts(machine);
        expect_no_loop(machine);
        expect_reads_of_scripts(machine);
        expect_opt_in_with_redirect(machine);
        expect_a_move_to_reply_before_its_invalidation(machine);
        expect_invalidations_while_blocked(machine);
    }
    expect_a_read_before_a_pop_to_precede_its_invalidation();
    const Connection client = caching(b_, "");
    cluster_.freeze(a_);
    EXPECT_THAT(read(client, 5 * kS), testing::StartsWith(">2\r\n" + bulk("invalidate") + "_\r\n"))
        << "the coordinator may have replicated a write without reporting it";
}

INSTANTIATE_TEST_SUITE_P(Common, CachingClients,
                         testing::Values(ClusterMode{false, true, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(OtherModes, CachingClients,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{false, true, 5}),
                         testing::PrintToStringParamName());

class CachingClientsInASwitch : public CachingClients {
  protected:
    static constexpr size_t kKeys = 12;

    static std::vector<std::string> for_each_key(const std::vector<std::string>& commands) {
        std::vector<std::string> lines;
        for (size_t key = 0; key < kKeys; ++key)
            for (const std::string& command : commands) lines.push_back(command + " k" + std::to_string(key));
        return lines;
    }
    static size_t count(const Connection& client, char type) {
        return static_cast<size_t>(std::ranges::count(*client.received, type));
    }
    void begin_switch(unsigned round) {
        write(connect(0), {round % 2 == 0 ? "TORC.RING COORDINATORS ONE" : "TORC.RING COORDINATORS ALL"});
    }
};

TEST_P(CachingClientsInASwitch, HearOfEachWriteOnce) {
    const std::vector<Connection> listeners = {caching(0, "BCAST"), caching(1, "BCAST"), caching(2, "BCAST")};
    for (unsigned round = 0; round < 4; ++round) {
        const Connection writer = connect(round % 3);
        ask(writer, for_each_key({"GET"}));
        begin_switch(round);
        cluster_.run_for(600 * kMs);
        ask(writer, for_each_key({"INCR"}));
        cluster_.run_for(300 * kMs);
        for (const Connection& listener : listeners) EXPECT_EQ(count(listener, '>'), (round + 1) * kKeys);
    }
}

TEST_P(CachingClientsInASwitch, APipelineWithNoLoopHearsNothing) {
    for (unsigned round = 0; round < 6; ++round) {
        const Connection client = caching(round % 3, "BCAST NOLOOP");
        begin_switch(round);
        for (size_t batch = 1; batch <= 60; ++batch) {
            cluster_.net.set_clog((round + 1) % 3, round % 3, batch % 2 == 0 ? 20 * kMs : 0);
            write(client, for_each_key({"GET", "INCR", "GET", "INCR"}));
            ASSERT_TRUE(run_until(5 * kS, [&] { return count(client, ':') == 2 * batch * kKeys; }));
        }
        cluster_.net.set_clog((round + 1) % 3, round % 3, 0);
        cluster_.run_for(300 * kMs);
        EXPECT_EQ(count(client, '>'), 0U) << "in round " << round;
        disconnect(client);
    }
}

TEST_P(CachingClientsInASwitch, AStaleReadAtLevelOneIsInvalidatedAtOnce) {
    const Connection listener = caching(c_, "BCAST"), reader = connect(b_);
    ask(reader, {"SET {t}k old", "READONLY"});
    for (unsigned round = 0; round < 2; ++round) {
        begin_switch(round);
        cluster_.run_for(kS);
    }
    cluster_.run_for(1500 * kMs);  // the coordinator trusts its copy again
    listener.received->clear();
    cluster_.net.set_clog(a_, b_, 40 * kMs);
    write(connect(a_), {"SET {t}k new"});
    ASSERT_TRUE(run_until(kS, [&] { return count(listener, '>') == 1; }));
    write(reader, {"GET {t}k"});
    cluster_.run_for(50 * kMs);
    ASSERT_EQ(*reader.received, bulk("old"));
    EXPECT_EQ(*listener.received, invalidation_ + invalidation_);
}

INSTANTIATE_TEST_SUITE_P(Common, CachingClientsInASwitch, testing::Values(ClusterMode{false, true, 3}),
                         testing::PrintToStringParamName());

class SubscriberWithCommands : public LeaderClientsFixture {};

TEST_F(SubscriberWithCommands, MessagesWaitForAReplyButNotForABlockedCommand) {
    find_roles();
    const Connection subscriber = connect(b_);
    ask(subscriber, {"HELLO 3", "SUBSCRIBE news"});
    const std::string message = ">3\r\n" + bulk("message") + bulk("news") + bulk("hi");
    cluster_.net.stall(a_, b_, cluster_.events.now_us() + 50 * kMs);
    write(subscriber, {"INCR n"});
    cluster_.run_for(10 * kMs);
    ask(b_, "PUBLISH news hi");
    EXPECT_EQ(read(subscriber), ":1\r\n" + message);

    write(subscriber, {"BLPOP queue 0"});
    ask(b_, "PUBLISH news hi");
    EXPECT_EQ(read(subscriber), message);
}

}  // namespace
}  // namespace torc
