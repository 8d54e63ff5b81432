// Numbered databases, as seen between one node and its peers.
#include <gmock/gmock.h>

#include "cluster/wire/cell_name.h"
#include "commands/db_argument.h"
#include "keyspace/cells/whole_cells.h"
#include "repl/merkle/exchange_message.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class ClusterDatabases : public ClusterFixture {
  protected:
    Connection& begin() {
        start_cluster({kB, kC, kD});
        remote = key_with_owners({kB, kC});
        return connect();
    }
    /// The operation and the database of the one command that was forwarded to B.
    std::pair<uint64_t, unsigned> forwarded() {
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward);
        EXPECT_EQ(sent.size(), 1u);
        return {sent.at(0).op(), decode_forward(sent.at(0).body).value().db};
    }
    void reply(uint64_t op, std::string_view bytes) { answer(kB, ForwardReply{op, BusStatus::done, bytes}); }

    std::string remote;
};

TEST_F(ClusterDatabases, ARetriedForwardKeepsItsDatabase) {
    Connection& client = begin();
    client("SELECT 3\nSET " + remote + " v\nSELECT 0");
    const auto [op, db] = forwarded();
    EXPECT_EQ(db, 3u);
    answer(kB, ForwardReply{op, BusStatus::later, {}});
    pass_ms(100);
    EXPECT_EQ(forwarded().second, 3u);
}

TEST_F(ClusterDatabases, ASelectInAForwardedTransactionCountsOnlyIfItRan) {
    Connection& client = begin();
    const std::string commands = "MULTI\nSELECT 2\nSET " + remote + " v\nEXEC\nGET " + remote;
    for (const auto& [exec_reply, db] : {std::pair("*-1\r\n", 0u), std::pair("*2\r\n-ERR no\r\n+OK\r\n", 0u),
                                         std::pair("*2\r\n+OK\r\n+OK\r\n", 2u)}) {
        client(commands);
        reply(forwarded().first, exec_reply);
        const auto get = forwarded();
        EXPECT_EQ(get.second, db) << exec_reply;
        reply(get.first, "$-1\r\n");
    }
}

TEST_F(ClusterDatabases, AReplicaGetsTheCellName) {
    Connection& client = begin();
    const std::string key = key_with_owners({self, kB});
    for (const DbId db : {DbId{0}, DbId{5}}) {
        client("SELECT " + std::to_string(db) + "\nSET " + key + " v");
        const std::vector<Sent> sent = sent_to(kB, BusKind::merge);
        ASSERT_EQ(sent.size(), 1u);
        std::string_view changes = decode_merge(sent[0].body).value().changes;
        EXPECT_EQ(next_change(changes).value().key, CellName(db, key).view());
    }
}

TEST_F(ClusterDatabases, WatchNoticesARepair) {
    Connection& client = begin();
    const std::string key = key_with_owners({self, kB});
    const std::string name(CellName(5, key).view());
    ASSERT_EQ(client("SELECT 5\nWATCH " + key), "+OK\r\n+OK\r\n");
    const std::string pushed = cell_of("pushed", 98, stamp_now());
    const PushRequest push{shard_of_key(key), {{name, pushed}}};
    feed(*link_of(kB, false), frame_of(ExchangeMessage{.op = 1, .bytes = encode(push)}, false));
    EXPECT_EQ(client("MULTI\nEXEC"), "+OK\r\n*-1\r\n");

    ASSERT_EQ(client("WATCH " + key), "+OK\r\n");
    const std::string whole = cell_of("whole", 99, stamp_now());
    const CellStore cells(*node->core().store, core());
    ASSERT_TRUE(join_whole(cells, node->core().watches, {name, whole, 8, clock.wall_ms()}, [] {}));
    EXPECT_EQ(client("MULTI\nEXEC"), "+OK\r\n*-1\r\n");
}

TEST_F(ClusterDatabases, NothingIsSentWhileAMemberIsOld) {
    Connection& early = begin();
    early("SELECT 1");
    const std::string refusal = "-" + std::string(kDatabasesNotEnabled) + "\r\n";
    unlink(kB);
    link(kB, true, 0, bus_since::kDatabases - 1);
    EXPECT_EQ(early("SET " + remote + " v"), refusal);
    core().databases_enabled = false;
    const std::string local = key_with_owners({self});
    EXPECT_EQ(early("SET " + local + " v"), refusal);
    Connection& client = connect();
    for (const std::string& command : {std::string("SELECT 1"), "MOVE " + local + " 1"})
        EXPECT_EQ(client(command), refusal);
    EXPECT_EQ(client("SELECT 16"), "-ERR DB index is out of range\r\n");
    EXPECT_THAT(sent_to(kB), ::testing::IsEmpty());
}

}  // namespace
}  // namespace torc
