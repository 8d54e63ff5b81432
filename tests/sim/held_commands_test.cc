// Commands that wait in a connection's HoldQueue, and those that pass them, as clients see their order.
#include <map>
#include <tuple>

#include "base/random/rng.h"
#include "node/local/core/node_core.h"
#include "tests/sim/pipelines_fixture.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

/// Five nodes with default settings. The client uses machine 0, and `key_at(m)` has the coordinator m.
class HeldCommands : public PipelinesFixture {
  protected:
    HeldCommands() : PipelinesFixture(5) {}

    std::string key_at(unsigned machine, size_t number = 0) { return keys_of({machine}, number + 1).back(); }
    /// The machine that is the key's replica at that place.
    unsigned replica_of(const std::string& key, size_t place) {
        const NodeId id = core(0).topology()->ring->owners(shard_of(key_slot(key)))[place];
        unsigned machine = 0;
        while (cluster_.machine(machine).id != id) ++machine;
        return machine;
    }
    std::string slow_write() {
        cluster_.net.set_clog(0, 1, 150 * kMs);
        return "SET " + key_at(1) + " v";
    }
};

TEST_F(HeldCommands, PushesWaitAndOtherWritesPass) {
    for (const unsigned coordinator : {0U, 2U}) {
        const std::string list = key_at(coordinator), plain = key_at(3, coordinator);
        const Connection client =
            begin(0, {slow_write(), "RPUSH " + list + " a", "SET " + plain + " v", "LLEN " + list,
                      "DEL " + list, "RPUSH " + list + " b", "WAIT 2 0"});
        cluster_.run_for(50 * kMs);
        EXPECT_THAT(pipeline(3, {"GET " + plain, "LLEN " + list}), ElementsAre("v", ":0"));
        EXPECT_THAT(replies_of(client), ElementsAre("+OK", ":1", "+OK", ":1", ":1", ":1", ":2"));
        EXPECT_THAT(pipeline(3, {"LPOP " + list}), ElementsAre("b"));
    }
}

/// The push has run on this node, but no replica has acknowledged it yet.
TEST_F(HeldCommands, AMessageWaitsForAPushOnItsOwnNode) {
    const std::string list = key_at(0);
    const Connection subscriber = listen(0, "SUBSCRIBE news");
    delay_all_links(40 * kMs);
    begin(0, {"SET " + key_at(1) + " v", "RPUSH " + list + " job", "PUBLISH news ready"});
    cluster_.run_for(200 * kMs);
    ASSERT_THAT(pipeline(0, {"TORC.WITH R one LLEN " + list}), ElementsAre(":1"));
    EXPECT_EQ(*subscriber.received, "");
    EXPECT_TRUE(receives(subscriber, "ready"));
}

/// The last write passes the push, and one of its replicas is slow.
TEST_F(HeldCommands, WaitIsAboutTheLastWriteOfThePipeline) {
    const std::string last = key_at(3);
    cluster_.net.set_clog(3, replica_of(last, replica_of(last, 2) == 0 ? 1 : 2), 900 * kMs);
    EXPECT_THAT(pipeline(0, {slow_write(), "RPUSH " + key_at(2) + " a", "SET " + last + " v", "WAIT 2 200"}),
                ElementsAre("+OK", ":1", "+OK", ":1"));
}

TEST_F(HeldCommands, WaitaofAwaitsTheDiskForWritesThatRanLater) {
    const Log& log = cluster_.machine(0).process->node().core().store->log();
    for (const std::string& last :
         {"RPUSH " + key_at(0) + " a", fmt::format("MSET {} v {} v", key_at(0, 1), key_at(0, 2))}) {
        EXPECT_THAT(pipeline(0, {"SET " + key_at(1) + " v", last, "WAITAOF 1 0 0"}), testing::Contains("*2"));
        EXPECT_EQ(log.synced_lsn(), log.last_lsn()) << last;
    }
}

TEST_F(HeldCommands, AMessageThatNoWriteHasPassedDelaysNoSubscriber) {
    begin(0, {"SET " + key_at(1) + " v", "WAIT 3 0", "PUBLISH news never"});
    cluster_.run_for(20 * kMs);
    const Connection subscriber = connect(0);
    write(subscriber, {"SUBSCRIBE news"});
    EXPECT_THAT(read(subscriber, 100 * kMs), HasSubstr("subscribe"));
}

TEST_F(HeldCommands, KeepTheirDatabaseAndReplyMode) {
    const std::string list = key_at(2);
    EXPECT_THAT(pipeline(0, {slow_write(), "RPUSH " + list + " a", "SELECT 1", "RPUSH " + list + " b c",
                             "CLIENT REPLY SKIP", "RPUSH " + list + " d", "LLEN " + list}),
                ElementsAre("+OK", ":1", "+OK", ":2", ":3"));
}

/// The subscriber is on the publisher's node, since messages of two nodes may overtake each other on the way.
TEST_F(HeldCommands, APushDoesNotPassAMessage) {
    const std::string list = key_at(2);
    const Connection subscriber = listen(0, "SUBSCRIBE news"),
                     worker = listen(2, "BLPOP " + list + " 0\r\nPUBLISH news second");
    begin(0, {slow_write(), "PUBLISH news first", "LPUSH " + list + " job"});
    ASSERT_TRUE(receives(subscriber, "second"));
    EXPECT_LT(subscriber.received->find("first"), subscriber.received->find("second"));
}

TEST_F(HeldCommands, AMessageReachesThoseWhoListenedWhenItWasParsed) {
    const std::string flag = key_at(0);
    const Connection leaving = listen(0, "SUBSCRIBE news"), joining = connect(0);
    const Connection client = begin(0, {slow_write(), "PUBLISH news early", "SET " + flag + " set"});
    cluster_.run_for(20 * kMs);
    ASSERT_THAT(pipeline(0, {"GET " + flag}), ElementsAre("set"));
    write(leaving, {"UNSUBSCRIBE"});
    write(joining, {"SUBSCRIBE news"});
    EXPECT_THAT(replies_of(client), ElementsAre("+OK", ":1", "+OK"));
    ASSERT_TRUE(receives(leaving, "unsubscribe") && receives(joining, "subscribe"));
    EXPECT_LT(leaving.received->find("early"), leaving.received->find("unsubscribe"));
    EXPECT_THAT(read(joining), testing::Not(HasSubstr("early")));
}

TEST_F(HeldCommands, AKeyspaceEventDoesNotPassAMessage) {
    ASSERT_EQ(ask(0, "CONFIG SET notify-keyspace-events Eg"), "+OK\r\n");
    const std::string key = key_at(0);
    const Connection subscriber = listen(0, "SUBSCRIBE news __keyevent@0__:del");
    pipeline(0, {"SET " + key + " v", slow_write(), "PUBLISH news first", "DEL " + key});
    ASSERT_TRUE(receives(subscriber, key));
    EXPECT_LT(subscriber.received->find("first"), subscriber.received->find(key));
}

TEST_F(HeldCommands, ADeletionFollowsAHeldWriteToANewCoordinator) {
    const std::string index = key_at(2);
    cluster_.net.set_clog(0, 1, 1900 * kMs);
    const Connection client = connect(0);
    write(client, {"SET " + key_at(1) + " v", "ZADD " + index + " 1 member"});
    cluster_.run_for(10 * kMs);
    cluster_.crash(2);
    ASSERT_TRUE(run_until(1800 * kMs, [&] {
        return core(0).topology()->peer(cluster_.machine(2).id)->liveness != Liveness::alive;
    }));
    ASSERT_EQ(*client.received, "");
    write(client, {"DEL " + index, "PING"});
    cluster_.net.set_clog(0, 1, 0);
    EXPECT_THAT(replies_of(client), ElementsAre(testing::_, ":1", ":1"));
    EXPECT_THAT(pipeline(3, {"EXISTS " + index}), ElementsAre(":0"));
}

/// Makes commands on a few keys, and says what one server would reply.
class OneServer {
  public:
    explicit OneServer(uint64_t seed) : rng_(seed) {}

    void add_command() {
        const std::string a = "s" + std::to_string(rng_.below(6)), b = "t" + std::to_string(rng_.below(6));
        const std::string list = "l" + std::to_string(rng_.below(4));
        switch (rng_.below(9)) {
            case 0:
                numbers_[a] = numbers_[b] = 7;
                return add(fmt::format("MSET {} 7 {} 7", a, b), "+OK");
            case 1:
                return add(fmt::format("DEL {} {}", a, b), numbers_.erase(a) + numbers_.erase(b));
            case 2:
                return add(fmt::format("EXISTS {} {} {}", a, b, list),
                           numbers_.count(a) + numbers_.count(b) + numbers_.count(list));
            case 3:
                return add("INCR " + a, ++numbers_[a]);
            case 4:
                return add("GET " + a, numbers_.contains(a) ? std::to_string(numbers_[a]) : "$-1");
            case 5:
                return add("RPUSH " + list + " v", ++numbers_[list]);
            case 6:
                return add("LLEN " + list, numbers_.contains(list) ? numbers_[list] : 0);
            case 7:
                return add("DEL " + list, numbers_.erase(list));
            default:
                return add("PUBLISH news v", size_t{0});
        }
    }

    std::vector<std::string> commands, replies;

  private:
    void add(std::string command, std::string reply) {
        commands.push_back(std::move(command));
        replies.push_back(std::move(reply));
    }
    void add(std::string command, size_t number) { add(std::move(command), ":" + std::to_string(number)); }

    Rng rng_;
    std::map<std::string, size_t> numbers_;  // the values of strings, and the lengths of lists
};

/// The parameters are the number of nodes and `cluster-coordinators`.
class MixedPipelines : public PipelinesFixture,
                       public testing::WithParamInterface<std::tuple<unsigned, std::string>> {
  protected:
    MixedPipelines()
        : PipelinesFixture(std::get<0>(GetParam()), {"--cluster-coordinators", std::get<1>(GetParam())}) {}
};

/// The commands arrive in pieces, so that some find the earlier ones held, sent or answered.
TEST_P(MixedPipelines, GetTheRepliesOfOneServer) {
    Rng rng(cluster_.size());
    for (unsigned round = 0; round < 20; ++round) {
        for (unsigned from = 0; from < cluster_.size(); ++from)
            for (unsigned to = 0; to < cluster_.size(); ++to)
                cluster_.net.set_clog(from, to, static_cast<int64_t>(rng.below(3 * kMs)));
        OneServer model(round);
        const Connection client = connect(round % static_cast<unsigned>(cluster_.size()));
        write(client, {"SELECT " + std::to_string(round % 16), "FLUSHDB"});
        model.replies = {"+OK", "+OK"};
        ASSERT_TRUE(receives(client, "+OK\r\n+OK\r\n"));
        for (int piece = 0; piece < 30; ++piece) {
            for (uint64_t left = rng.below(12); left > 0; --left) model.add_command();
            write(client, std::exchange(model.commands, {}));
            cluster_.run_for(static_cast<int64_t>(rng.below(12 * kMs)));
        }
        write(client, {"PING"});
        ASSERT_EQ(replies_of(client), model.replies) << "round " << round;
    }
}

INSTANTIATE_TEST_SUITE_P(Nodes, MixedPipelines,
                         testing::Values(std::tuple(3U, "auto"), std::tuple(3U, "all"),
                                         std::tuple(5U, "auto")));

/// Machine 0 coordinates all keys.
class PassedReads : public PipelinesFixture {
  protected:
    PassedReads() : PipelinesFixture(3, {"--cluster-coordinators", "one"}) {}
};

TEST_F(PassedReads, KeepTheirReplyWhenAReplicaWasBehind) {
    pipeline(0, {"SET k old"});
    for (const unsigned machine : {1U, 2U}) cluster_.net.cut(0, machine, true);
    begin(0, {"SET k lost"});
    cluster_.run_for(10 * kMs);
    break_client_links(0);
    const Connection client = begin(0, {"GET k", "SET other v"});
    cluster_.run_for(10 * kMs);
    cluster_.net.heal();
    write(client, {"DEL k"});
    EXPECT_THAT(read(client), testing::StartsWith(bulk("lost")));
}

/// The coordinator runs both commands, and is replaced before a replica hears of them.
TEST_F(PassedReads, NeverShowTheLaterWrite) {
    pipeline(0, {"SET k old"});
    isolate(0);
    const Connection client = begin(0, {"GET k", "SET k later"});
    cluster_.run_for(300 * kMs);
    ASSERT_THAT(pipeline(1, {"TORC.WITH R one GET k"}), ElementsAre("old"));
    const Connection other = begin(1, {"SET k newer"});
    cluster_.run_for(1200 * kMs);
    cluster_.net.heal();
    EXPECT_THAT(replies_of(client).front(), testing::AnyOf("old", testing::StartsWith("-TRYAGAIN")));
}

TEST_F(PassedReads, AMessageFollowsItsWriteToASlowLeaseHolder) {
    const Connection subscriber = listen(2, "SUBSCRIBE news");
    for (int i = 0; i < 40; ++i, cluster_.run_for(10 * kMs)) pipeline(1, {"GET k"});
    ASSERT_GT(core(1).counters.leased_reads.load(), 0U);
    cluster_.net.set_clog(0, 1, 40 * kMs);
    begin(0, {"SET k new", "PUBLISH news ready", "SET other v"});
    ASSERT_TRUE(receives(subscriber, "ready"));
    EXPECT_THAT(pipeline(1, {"GET k"}), ElementsAre("new"));
}

}  // namespace
}  // namespace torc
