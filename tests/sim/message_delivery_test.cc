// Subscribers get each message once and in order through pauses and broken links, or are disconnected.
#include <fmt/format.h>

#include "tests/sim/cross_shard_fixture.h"

namespace torc {
namespace {

/// Returns the numbers that follow a `#` in the messages so far.
std::vector<int> take_numbers(const auto& connection) {
    const std::string bytes = std::exchange(*connection.received, {});
    std::vector<int> numbers;
    for (size_t at = 0; (at = bytes.find('#', at + 1)) != std::string::npos;)
        numbers.push_back(std::stoi(bytes.substr(at + 1, 9)));
    return numbers;
}

std::vector<int> numbers_up_to(int last) {
    std::vector<int> numbers;
    for (int number = 1; number <= last; ++number) numbers.push_back(number);
    return numbers;
}

/// The parameter is true for linearizable keys.
class MessageDelivery : public LeaderClientsFixture, public testing::WithParamInterface<bool> {
  protected:
    MessageDelivery() : LeaderClientsFixture(with_events()) {
        const auto owners = core(0).topology()->ring->owners(shard_of(key_slot("t")));
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) {
            if (cluster_.machine(machine).id == owners[0]) a_ = machine;
            if (cluster_.machine(machine).id == owners[1]) b_ = machine;
            if (cluster_.machine(machine).id == owners[2]) c_ = machine;
        }
    }

    Connection subscriber(unsigned machine, const std::string& command) {
        Connection connection = connect(machine);
        ask(connection, {command});
        return connection;
    }
    static bool is_closed(const Connection& connection) {
        const auto session = connection.session->lock();
        return session == nullptr || session->closed();
    }
    /// Has `a_` send a message, a shard message and an event every 100 ms.
    void publish_for(int64_t us) {
        const Connection publisher = connect(a_), writer = connect(a_);
        for (; us > 0; us -= 100 * kMs) {
            ++published_;
            write(publisher, {fmt::format("PUBLISH news #{}", published_),
                              fmt::format("SPUBLISH news #{}", published_)});
            write(writer, {fmt::format("SET {{t}}#{} v", published_)});
            cluster_.run_for(100 * kMs);
        }
    }

    int published_ = 0;

  private:
    static SimCluster::Options with_events() {
        SimCluster::Options options = all_keys_linearizable();
        if (!GetParam()) options.founder_directives.clear();
        options.directives = {"--cluster-coordinators", "auto", "--notify-keyspace-events", "E$"};
        return options;
    }
};

TEST_P(MessageDelivery, PausesResetsAndCutsLoseAndRepeatNothing) {
    std::vector<Connection> subscribers;
    for (const char* command :
         {"SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news", "SUBSCRIBE __keyevent@0__:set"})
        subscribers.push_back(subscriber(c_, command));
    const auto expect_all_after = [&](const char* fault) {
        publish_for(3 * kS);
        cluster_.run_for(3 * kS);
        for (const Connection& each : subscribers)
            EXPECT_EQ(take_numbers(each), numbers_up_to(published_)) << fault;
        published_ = 0;
    };

    cluster_.freeze(c_);
    publish_for(1500 * kMs);
    cluster_.thaw(c_);
    expect_all_after("a pause");

    cluster_.net.set_clog(c_, a_, 300 * kMs);  // so messages have arrived, and their acknowledgements haven't
    publish_for(500 * kMs);
    cluster_.net.break_links(a_, c_);
    cluster_.net.set_clog(c_, a_, 0);
    expect_all_after("a reset");

    isolate(c_);
    publish_for(8 * kS);
    cluster_.net.heal();
    expect_all_after("a cut");
}

TEST_P(MessageDelivery, BeyondAMinuteOnlyThoseWhoMissedSomethingAreDisconnected) {
    const Connection news = subscriber(c_, "PSUBSCRIBE n*"), other = subscriber(c_, "SUBSCRIBE other"),
                     events = subscriber(c_, "SUBSCRIBE __keyevent@0__:set"),
                     near = subscriber(b_, "SUBSCRIBE news");
    cluster_.freeze(c_);
    cluster_.run_for(kS);
    ask(a_, "PUBLISH news #1");
    cluster_.run_for(63 * kS);
    ask(connect(a_), {"PUBLISH news #2", "PUBLISH other #1", "SET {t}#1 v"});
    cluster_.thaw(c_);
    cluster_.run_for(5 * kS);
    EXPECT_TRUE(is_closed(news));
    EXPECT_FALSE(is_closed(other) || is_closed(events) || is_closed(near));
    EXPECT_EQ(take_numbers(other), numbers_up_to(1));
    EXPECT_EQ(take_numbers(events), numbers_up_to(1));
}

TEST_P(MessageDelivery, ARestartedNodeGetsOnlyTheMessagesSinceItsStart) {
    cluster_.crash(c_);
    ask(a_, "PUBLISH news #7");
    cluster_.run_for(kS);
    isolate(c_);
    ASSERT_TRUE(cluster_.start(c_));
    cluster_.run_for(kS);
    const Connection late = subscriber(c_, "SUBSCRIBE news");
    ask(a_, "PUBLISH news #1");
    cluster_.net.heal();
    cluster_.run_for(8 * kS);
    EXPECT_EQ(take_numbers(late), numbers_up_to(1));
}

INSTANTIATE_TEST_SUITE_P(Levels, MessageDelivery, testing::Bool());

class EventsOfAClusterClient : public MessageDelivery {};

TEST_P(EventsOfAClusterClient, AreNotRepeatedAfterAPause) {
    std::vector<Connection> client;
    for (const unsigned machine : {a_, b_, c_})
        client.push_back(subscriber(machine, "SUBSCRIBE __keyevent@0__:set"));
    cluster_.freeze(c_);
    publish_for(1500 * kMs);
    cluster_.thaw(c_);
    publish_for(2 * kS);
    cluster_.run_for(3 * kS);
    EXPECT_EQ(take_numbers(client[0]), numbers_up_to(published_));
    EXPECT_THAT(take_numbers(client[2]), testing::IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Quorum, EventsOfAClusterClient, testing::Values(false));

class MessagesOfAPausedLeader : public MessageDelivery {
  protected:
    /// The leader pauses before it learns that a script's entry is committed. If it `diverges`, it has two
    /// more entries that nobody else gets. Returns a subscriber.
    Connection pause_before_commit(int64_t us, bool diverges = false) {
        const std::string count =
            "EVAL \"redis.call('publish', 'news', '#' .. redis.call('incr', KEYS[1]))\" 1 {t}n";
        Connection listener = subscriber(c_, "SUBSCRIBE news");
        for (const unsigned follower : {b_, c_}) cluster_.net.cut(follower, a_, true);
        write(connect(a_), {count});
        cluster_.run_for(20 * kMs);
        if (diverges) {
            isolate(a_);
            for (int i = 0; i < 2; ++i) write(connect(a_), {count});
            cluster_.run_for(20 * kMs);
        }
        cluster_.freeze(a_);
        for (const unsigned follower : {b_, c_}) cluster_.net.break_links(a_, follower);
        cluster_.net.heal();
        cluster_.run_for(us);
        EXPECT_EQ(ask(b_, "GET {t}n"), bulk("1"));
        cluster_.thaw(a_);
        cluster_.run_for(8 * kS);
        return listener;
    }
};

TEST_P(MessagesOfAPausedLeader, ArriveWhenItIsBack) {
    const Connection listener = pause_before_commit(11 * kS);
    EXPECT_FALSE(is_closed(listener));
    EXPECT_EQ(take_numbers(listener), numbers_up_to(1));
}

TEST_P(MessagesOfAPausedLeader, ArriveOnceDespiteAStateTransfer) {
    const Connection listener = pause_before_commit(1500 * kMs, true);
    EXPECT_FALSE(is_closed(listener));
    EXPECT_THAT(take_numbers(listener), testing::UnorderedElementsAre(1, 2, 3));
    EXPECT_EQ(ask(b_, "GET {t}n"), bulk("3"));
}

TEST_P(MessagesOfAPausedLeader, DisconnectTheirSubscribersBeyondAMinute) {
    EXPECT_TRUE(is_closed(pause_before_commit(62 * kS)));
}

INSTANTIATE_TEST_SUITE_P(Linearizable, MessagesOfAPausedLeader, testing::Values(true));

class CrossShardMessages : public CrossShardFixture {};

TEST_P(CrossShardMessages, KeepTheirPlaceAmongThoseOfTheKeysCoordinator) {
    const std::string count = "redis.call('publish', 'news', '#' .. redis.call('incr', KEYS[1]))";
    const std::vector<std::string> scripts = {
        fmt::format("EVAL \"{}\" 1 {}", count, x_), fmt::format("EVAL \"{}\" 2 {} {}", count, x_, y_),
        fmt::format("EVAL \"{} redis.call('incr', KEYS[2])\" 2 {} {}", count, x_, y_)};
    std::vector<Connection> subscribers, clients;
    for (unsigned machine = 0; machine < 5; ++machine) {
        ask(subscribers.emplace_back(connect(machine)), {"SUBSCRIBE news"});
        clients.push_back(connect(machine));
    }
    cluster_.net.set_clog(1, 0, 20 * kMs);
    cluster_.net.set_clog(3, 4, 20 * kMs);
    for (unsigned round = 0; round < 12; ++round) {
        for (unsigned machine = 0; machine < 5; ++machine)
            write(clients[machine], {scripts[(round + machine) % 3]});
        for (const Connection& client : clients) ASSERT_EQ(read(client), "$-1\r\n");
    }
    for (const Connection& each : subscribers) EXPECT_EQ(take_numbers(each), numbers_up_to(60));
    EXPECT_GT(core(0).transactions->counters.committed.load(), 0U);
}

INSTANTIATE_TEST_SUITE_P(Levels, CrossShardMessages, testing::Bool());

}  // namespace
}  // namespace torc
