#include "keyspace/cells/cell_loader.h"

#include <gmock/gmock.h>

#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::HasSubstr;

class Loading : public ClusterFixture {
  protected:
    /// A directory as a node without a cluster leaves it.
    void fill_plain(int keys) {
        start();
        Connection& client = connect();
        for (int i = 0; i < keys; ++i) client("SET k" + std::to_string(i) + " v" + std::to_string(i));
        client("SET timed v PX 100000");
        client("SET gone v PX 1");
        client("INCR counter");
        stop();
    }
    void begin_cluster() {
        start_node();
        ring = found_ring(kClusterId, 1, member(self));
        settle_all();
        publish();
    }
    void expect_all(int keys) {
        expect_recount(*node->core().store, core());
        Connection& client = connect();
        for (int i = 0; i < keys; ++i) {
            const std::string value = "v" + std::to_string(i);
            ASSERT_EQ(client("GET k" + std::to_string(i)),
                      "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n");
        }
        EXPECT_EQ(client("GET counter"), "$1\r\n1\r\n");
    }
    void erase_first_page(std::string_view name) {
        Store& store = *node->core().store;
        const KeyRef key = make_key_ref(name, store.hash_seed());
        const std::lock_guard guard(store.shard_lock(key.shard()));
        const Record& root = *store.lookup(0, key).record;
        const PageName first(page_owner(root.type(), root.value()).value().collection, 0);
        const KeyRef page = first.ref(key.slot, store.hash_seed());
        WriteBatch batch;
        store.begin(batch, clock.wall_ms());
        store.erase(batch, pages_of(0), page, store.lookup(pages_of(0), page).record,
                    Store::Removal::deleted);
        store.commit(batch);
    }
    /// Opens and loads without expecting anything.
    Result<void> try_start() {
        config = std::make_unique<Config>();
        EXPECT_TRUE(config->load({"--dir", "data", "--io-threads", "1", "--cluster-enabled", "yes",
                                  "--cluster-seeds", "127.0.0.1:1"}));
        node = std::make_unique<Node>(*config, Node::Environment{*disk, clock, 42, [] {}});
        if (auto opened = node->open(); !opened) return opened;
        return node->load();
    }
};

TEST_F(Loading, APlainDirectoryIsAdopted) {
    fill_plain(100);
    begin_cluster();
    expect_all(100);
    Connection& client = connect();
    EXPECT_EQ(client("INCR counter"), ":2\r\n");
    const std::string ttl = client("PTTL timed");
    EXPECT_GT(std::stoi(ttl.substr(1)), 90'000);
    clock.advance_ms(10);
    EXPECT_EQ(client("EXISTS gone"), ":0\r\n");
}

TEST_F(Loading, TheDenseLayoutsOfASingleServerAreConverted) {
    start();
    connect()("RPUSH numbers 7 20000");
    connect()("ZADD scores 1 a 2 b");
    stop();
    begin_cluster();
    stop_cluster();
    begin_cluster();  // a start checks the layout of each cell
    expect_recount(*node->core().store, core());
    Connection& client = connect();
    EXPECT_EQ(client("RPUSH numbers 3"), ":3\r\n");
    EXPECT_EQ(client("LRANGE numbers 0 -1"), "*3\r\n$1\r\n7\r\n$5\r\n20000\r\n$1\r\n3\r\n");
    EXPECT_EQ(client("ZADD scores 0 c"), ":1\r\n");
    EXPECT_EQ(client("ZRANGE scores 0 -1"), "*3\r\n$1\r\nc\r\n$1\r\na\r\n$1\r\nb\r\n");
}

TEST_F(Loading, ARestartFindsCountsAndTreesAsTheyWere) {
    fill_plain(50);
    begin_cluster();
    Connection& client = connect();
    client("DEL k7");
    client("SET k8 new");
    client("PEXPIRE k9 100000");
    const Recount before = recount(*node->core().store);
    const Stamp last = core().stamps.last();
    stop_cluster();
    begin_cluster();
    EXPECT_EQ(recount(*node->core().store).entries, before.entries);
    expect_recount(*node->core().store, core());
    EXPECT_GE(core().stamps.last(), last);
    EXPECT_EQ(connect()("GET k8"), "$3\r\nnew\r\n");
    EXPECT_EQ(connect()("EXISTS k7"), ":0\r\n");
}

TEST_F(Loading, ACrashInTheMiddleOfAdoptionIsRepeated) {
    fill_plain(40);
    const uint64_t begin = disk->operations();
    ASSERT_TRUE(try_start());
    const uint64_t end = disk->operations();
    stop(false);
    ASSERT_GT(end, begin + 3);
    // At each operation of a start, from this directory.
    for (uint64_t at = 1; at <= end - begin; ++at) {
        SCOPED_TRACE(at);
        disk = std::make_unique<SimDisk>(7 + at);
        fill_plain(40);
        disk->stop_at(disk->operations() + at);
        (void)try_start();
        stop(false);
        disk->crash();
        begin_cluster();
        expect_all(40);
        stop_cluster();
    }
}

TEST_F(Loading, AnOperationThatFailsIsAnErrorOrWasNotNeeded) {
    fill_plain(20);
    const uint64_t begin = disk->read_operations();
    ASSERT_TRUE(try_start());
    const uint64_t reads = disk->read_operations() - begin;
    stop(false);
    for (uint64_t at = 1; at <= reads; ++at) {
        SCOPED_TRACE(at);
        disk = std::make_unique<SimDisk>(7 + at);
        fill_plain(20);
        disk->fail_read_at(disk->read_operations() + at, ErrorKind::io, false);
        if (try_start()) expect_recount(*node->core().store, core());
        stop(false);
        disk->crash();
        disk->clear_faults();
        begin_cluster();
        expect_all(20);
        stop_cluster();
    }
}

TEST_F(Loading, EachDatabaseKeepsItsKeys) {
    // In database 0, a key that is spelled like the cell name of k in database 3, and one like its own cell
    // name.
    const std::string twin(CellName(3, "k").view()), twin_of_twin(CellName(0, twin).view());
    const auto command = [](std::initializer_list<std::string_view> words) {
        std::string bytes = "*" + std::to_string(words.size());
        for (const std::string_view word : words)
            bytes.append("\r\n$" + std::to_string(word.size()) + "\r\n").append(word);
        return bytes;
    };
    start();
    std::string long_list = "RPUSH list";
    for (int i = 0; i < 2000; ++i) long_list += " element" + std::to_string(i);
    connect()(command({"MSET", "k", "0", twin, "t", twin_of_twin, "u"}));
    connect()("SELECT 3\nSET k 3 EX 100\n" + long_list);
    for (int starts = 0; starts < 2; ++starts) {
        starts == 0 ? stop() : stop_cluster();
        begin_cluster();
        Connection& client = connect();
        EXPECT_EQ(client(command({"MGET", "k", twin, twin_of_twin})),
                  "*3\r\n$1\r\n0\r\n$1\r\nt\r\n$1\r\nu\r\n");
        EXPECT_EQ(client("DBSIZE\nSELECT 3\nDBSIZE"), ":3\r\n+OK\r\n:2\r\n");
        EXPECT_EQ(client("GET k\nTTL k\nLINDEX list -1"), "$1\r\n3\r\n:100\r\n$11\r\nelement1999\r\n");
        EXPECT_EQ(node->core().store->db_size(3), 0u);
    }
}

TEST_F(Loading, DatabasesBeyondTheConfiguredNumberAreRefused) {
    start({"--databases", "32"});
    connect()("SELECT 20\nSET k v");
    stop();
    const auto started = try_start();
    ASSERT_FALSE(started);
    EXPECT_THAT(started.error().message, HasSubstr("databases"));
    stop();
}

TEST_F(Loading, CollectionsComeAlongAlsoThoseInPages) {
    start();
    Connection& client = connect();
    client(
        "RPUSH list a b\nHSET hash f v\nSADD set 3 1 2\nZADD zset 1 m\nXADD stream 1-1 f v\nEXPIRE hash 100");
    for (const char* name :
         {"HSET large-hash ", "SADD large-set ", "ZADD large-zset ", "RPUSH large-list "}) {
        std::string words = name;
        for (int i = 0; i < 600; ++i) {
            if (words[0] == 'Z') words += std::to_string(i) + " ";
            words += "element" + std::to_string(i) + " ";
            if (words[0] == 'H') words += "value ";
        }
        client(words);
    }
    stop();
    begin_cluster();
    expect_recount(*node->core().store, core());
    Connection& again = connect();
    EXPECT_EQ(again("LRANGE list 0 -1"), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
    EXPECT_EQ(again("HGET hash f\nSMEMBERS set"), "$1\r\nv\r\n*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n");
    EXPECT_EQ(again("ZSCORE zset m\nXLEN stream\nTTL hash"), "$1\r\n1\r\n:1\r\n:100\r\n");
    EXPECT_EQ(again("HLEN large-hash\nSCARD large-set\nZCARD large-zset\nLLEN large-list"),
              ":600\r\n:600\r\n:600\r\n:600\r\n");
    EXPECT_EQ(again("ZRANK large-zset element599\nLINDEX large-list 599"), ":599\r\n$10\r\nelement599\r\n");
    stop_cluster();
}

TEST_F(Loading, AValueThatLacksAPageIsRefusedBeforeAnythingIsConverted) {
    const std::string long_text(30000, 'x');
    for (const std::string& fill : {std::string("SETRANGE large 30000 end"), "RPUSH large a " + long_text,
                                    "JSON.SET large $ '\"" + long_text + "\"'",
                                    std::string("BF.RESERVE large 0.001 100000")}) {
        SCOPED_TRACE(fill.substr(0, 10));
        disk = std::make_unique<SimDisk>(7);
        start();
        connect()("SET small v\n" + fill);
        erase_first_page("large");
        stop();
        const auto started = try_start();
        ASSERT_FALSE(started);
        EXPECT_THAT(started.error().message, HasSubstr("A page of key 'large' is damaged"));
        stop();
        start();
        EXPECT_EQ(connect()("GET small"), "$1\r\nv\r\n");
        stop();
    }
}

TEST_F(Loading, SwappedDatabasesKeepTheirNumbers) {
    start();
    connect()("SET k a\nSELECT 3\nSET k b\nSWAPDB 0 3");
    for (int starts = 0; starts < 2; ++starts) {
        starts == 0 ? stop() : stop_cluster();
        begin_cluster();
        EXPECT_EQ(connect()("GET k\nSELECT 3\nGET k"), "$1\r\nb\r\n+OK\r\n$1\r\na\r\n");
    }
}

TEST_F(Loading, WithoutAClusterItsDirectoryIsRefused) {
    begin_cluster();
    stop_cluster();
    config = std::make_unique<Config>();
    ASSERT_TRUE(config->load({"--dir", "data", "--io-threads", "1"}));
    node = std::make_unique<Node>(*config, Node::Environment{*disk, clock, 42, [] {}});
    const auto opened = node->open();
    ASSERT_FALSE(opened);
    EXPECT_THAT(opened.error().message, HasSubstr("cluster-enabled yes"));
}

}  // namespace
}  // namespace torc
