#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using testing::HasSubstr;

class ServeWaits : public NodeFixture {
  protected:
    /// Blocks in `command`, and shows that nothing has come.
    Connection& waiting(std::string_view command, size_t worker = 0) {
        Connection& client = connect(worker);
        EXPECT_EQ(client(command), "");
        return client;
    }
};

TEST_F(ServeWaits, FirstComeFirstServedAlsoFromAnotherThread) {
    start({}, 2);
    Connection& first = waiting("BLPOP list 0", 1);
    Connection& second = waiting("BLPOP list 0", 0);
    EXPECT_EQ(connect()("RPUSH list a b c"), ":3\r\n");
    settle();
    EXPECT_THAT(first.take(), HasSubstr("\r\na\r\n"));
    EXPECT_THAT(second.take(), HasSubstr("\r\nb\r\n"));
    EXPECT_EQ(connect()("LLEN list"), ":1\r\n");
}

TEST_F(ServeWaits, WhoGetsNothingKeepsItsPlace) {
    start();
    std::vector<Connection*> clients;
    for (int i = 0; i < 5; ++i) clients.push_back(&waiting("BLPOP other list 0"));
    for (size_t i = 0; i < clients.size(); ++i) {
        EXPECT_EQ(connect()("RPUSH list x"), ":1\r\n");
        settle();
        for (size_t other = 0; other < clients.size(); ++other)
            EXPECT_EQ(clients[other]->take().empty(), other != i);
    }
}

TEST_F(ServeWaits, WhoHasLeftGetsNothing) {
    start();
    Connection& gone = waiting("BLMOVE list taken LEFT RIGHT 0");
    Connection& there = waiting("BLPOP list 0");
    gone.port.left = true;
    EXPECT_EQ(connect()("RPUSH list job"), ":1\r\n");
    settle();
    EXPECT_EQ(gone.take(), "");
    EXPECT_THAT(there.take(), HasSubstr("job"));
    EXPECT_EQ(connect()("EXISTS taken"), ":0\r\n");
}

TEST_F(ServeWaits, AMoveWakesWhoWaitsForItsTarget) {
    start();
    Connection& move = waiting("BLMOVE from to LEFT RIGHT 0");
    Connection& pop = waiting("BRPOP to 0");
    EXPECT_EQ(connect()("RPUSH from x"), ":1\r\n");
    settle();
    EXPECT_THAT(move.take(), HasSubstr("x"));
    EXPECT_THAT(pop.take(), HasSubstr("x"));
    EXPECT_EQ(connect()("EXISTS from to"), ":0\r\n");
}

TEST_F(ServeWaits, AValueOfAnotherTypeIsNoAnswer) {
    start();
    Connection& waits = waiting("BLPOP key 0");
    EXPECT_EQ(connect()("SADD key x"), ":1\r\n");
    settle();
    EXPECT_EQ(waits.take(), "");
    EXPECT_EQ(connect()("DEL key"), ":1\r\n");
    EXPECT_EQ(connect()("RPUSH key y"), ":1\r\n");
    settle();
    EXPECT_THAT(waits.take(), HasSubstr("y"));
}

TEST_F(ServeWaits, ReadersOfOneGroupWaitSideBySide) {
    start();
    EXPECT_EQ(connect()("XGROUP CREATE jobs g $ MKSTREAM"), "+OK\r\n");
    Connection& first = waiting("XREADGROUP GROUP g a BLOCK 0 STREAMS jobs >");
    Connection& second = waiting("XREADGROUP GROUP g b BLOCK 0 STREAMS jobs >");
    connect()("XADD jobs 1-1 f v");
    EXPECT_THAT(first.take(), HasSubstr("1-1"));
    EXPECT_EQ(second.take(), "");
    connect()("XADD jobs 2-1 f v");
    EXPECT_THAT(second.take(), HasSubstr("2-1"));
}

TEST_F(ServeWaits, AGroupsReaderIsToldOfItsStreamsEndAndOthersWaitOn) {
    start();
    Connection& plain = waiting("XREAD BLOCK 0 STREAMS jobs $");
    for (const std::string_view end : {"DEL jobs", "FLUSHALL", "RENAME jobs other", "SET jobs text"}) {
        EXPECT_EQ(connect()("XGROUP CREATE jobs g $ MKSTREAM"), "+OK\r\n");
        Connection& reader = waiting("XREADGROUP GROUP g a BLOCK 0 STREAMS jobs >");
        connect()(end);
        EXPECT_THAT(reader.take(), HasSubstr(end.starts_with("SET") ? "-WRONGTYPE" : "-NOGROUP")) << end;
        EXPECT_EQ(plain.take(), "") << end;
    }
}

TEST_F(ServeWaits, AGroupsReaderIsToldWhenItsStreamExpires) {
    start();
    EXPECT_EQ(connect()("XGROUP CREATE jobs g $ MKSTREAM"), "+OK\r\n");
    Connection& reader = waiting("XREADGROUP GROUP g a BLOCK 0 STREAMS jobs >");
    connect()("PEXPIRE jobs 500");
    pass_ms(400);
    EXPECT_EQ(reader.take(), "");
    pass_ms(1000);
    EXPECT_THAT(reader.take(), HasSubstr("-NOGROUP"));
}

TEST_F(ServeWaits, TheReplyOfAMoveComesBeforeItsInvalidation) {
    start();
    Connection& mover = connect();
    for (const char* const command :
         {"HELLO 3", "CLIENT TRACKING on", "LLEN taken", "BLMOVE list taken LEFT LEFT 0"})
        mover(command);
    connect()("RPUSH list job");
    settle();
    EXPECT_THAT(mover.take(), testing::StartsWith("$3\r\njob\r\n>2\r\n$10\r\ninvalidate"));
}

TEST_F(ServeWaits, WhoClaimsIsServedOnceAnEntryHasBeenPendingLongEnough) {
    start();
    EXPECT_EQ(connect()("XGROUP CREATE jobs g $ MKSTREAM"), "+OK\r\n");
    Connection& stalls = waiting("XREADGROUP GROUP g a BLOCK 0 STREAMS jobs >");
    Connection& claims = waiting("XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS jobs >");
    pass_ms(5000);
    connect()("XADD jobs 1-1 f v");
    EXPECT_THAT(stalls.take(), HasSubstr("1-1"));
    pass_ms(900);
    EXPECT_EQ(claims.take(), "");
    pass_ms(200);
    EXPECT_THAT(claims.take(), HasSubstr("1-1"));
}

/// Each reader that is run notes when it was seen, even if it gets nothing.
size_t consumers_seen_now(Connection& client, const std::string& group) {
    const std::string reply = client("XINFO CONSUMERS jobs " + group);
    constexpr std::string_view kNotIdle = "idle\r\n:0\r\n";
    size_t count = 0;
    for (size_t at = reply.find(kNotIdle); at != std::string::npos; at = reply.find(kNotIdle, at + 1))
        ++count;
    return count;
}

TEST_F(ServeWaits, AnEntryRunsNoMoreThanOneReaderOfEachGroupInVain) {
    start();
    Connection& client = connect();
    std::vector<Connection*> readers;
    for (const std::string group : {"g", "h"}) {
        client("XGROUP CREATE jobs " + group + " $ MKSTREAM");
        for (int i = 0; i < 20; ++i)
            readers.push_back(
                &waiting("XREADGROUP GROUP " + group + " c" + std::to_string(i) + " BLOCK 0 STREAMS jobs >"));
    }
    for (size_t turn = 0; turn < 2; ++turn) {
        pass_ms(10);
        client("XADD jobs * f v");
        settle();
        for (size_t i = 0; i < readers.size(); ++i)
            EXPECT_EQ(readers[i]->take().empty(), i % 20 != turn) << i;
        EXPECT_EQ(consumers_seen_now(client, "g"), 2U);
        EXPECT_EQ(consumers_seen_now(client, "h"), 2U);
    }
}

TEST_F(ServeWaits, AChangeThatAddsNoEntryRunsNoReader) {
    start();
    Connection& client = connect();
    client("XADD jobs 1-1 f v");
    client("XGROUP CREATE jobs done $");
    Connection& reader = waiting("XREADGROUP GROUP done c BLOCK 0 STREAMS jobs >");
    pass_ms(10);
    for (const char* command : {"XGROUP CREATE jobs busy 0", "XREADGROUP GROUP busy c STREAMS jobs >",
                                "XCLAIM jobs busy d 0 1-1", "XACK jobs busy 1-1"}) {
        EXPECT_FALSE(client(command).starts_with('-'));
        EXPECT_EQ(consumers_seen_now(client, "done"), 0U) << command;
    }
    client("XGROUP SETID jobs done 0");
    settle();
    EXPECT_THAT(reader.take(), HasSubstr("1-1"));
}

TEST_F(ServeWaits, InfoCountsTheKeysThatAreWaitedFor) {
    start();
    waiting("BLPOP a b 0");
    waiting("BLPOP b c 0");
    Connection& other = connect();
    EXPECT_THAT(other("INFO clients"), HasSubstr("total_blocking_keys:3\r\n"));
    other("RPUSH a element");
    EXPECT_THAT(other("INFO clients"), HasSubstr("total_blocking_keys:2\r\n"));
}

TEST_F(ServeWaits, APlusReadsTheLastEntryOrWaitsForTheFirst) {
    start();
    Connection& reader = waiting("XREAD BLOCK 0 STREAMS log +");
    connect()("XADD log 1-1 f v");
    EXPECT_THAT(reader.take(), HasSubstr("1-1"));
    connect()("XADD log 2-0 f v");
    EXPECT_EQ(reader("XREAD STREAMS log +"), reader("XREAD STREAMS log 1-1"));
}

}  // namespace
}  // namespace torc
