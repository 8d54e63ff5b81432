// Through a whole node, because large strings are in pages only there.
#include "commands/entry_limit.h"

#include "tests/node/node_fixture.h"

namespace torc {
namespace entry_limit_test_cc {

const std::string kRefused = "-ERR entry is larger than max-entry-size\r\n";

class EntryLimit : public NodeFixture {};

TEST_F(EntryLimit, NoCommandGrowsAStringBeyondIt) {
    start();
    Connection& c = connect();
    for (const int limit : {1024, 20'000}) {  // in one record, and in pages
        const std::string size = std::to_string(limit), bits = std::to_string(limit * 8);
        c("FLUSHALL\r\nCONFIG SET max-entry-size " + size);
        EXPECT_EQ(c("SETRANGE k " + std::to_string(limit - 1) + " x"), ":" + size + "\r\n");
        for (const std::string key : {"k ", "absent "}) {
            EXPECT_EQ(c("SETRANGE " + key + size + " x"), kRefused);
            EXPECT_EQ(c("SETBIT " + key + bits + " 1"), kRefused);
            EXPECT_EQ(c("BITFIELD " + key + "SET u8 0 1 INCRBY u1 " + bits + " 1"), kRefused);
            EXPECT_EQ(c("GETBIT " + key + bits), ":0\r\n");
        }
        EXPECT_EQ(c("APPEND k x"), kRefused);
        EXPECT_EQ(c("STRLEN k\r\nBITCOUNT k\r\nEXISTS absent"), ":" + size + "\r\n:4\r\n:0\r\n");
    }
}

TEST_F(EntryLimit, ComputedValuesAreHeldToIt) {
    start();
    Connection& c = connect();
    c("SETRANGE 1 2000 x\r\nRPUSH l 1");
    std::string elements;
    for (int i = 0; i < 2000; ++i) elements += " " + std::to_string(i);
    c("PFADD dense" + elements);
    c("CONFIG SET max-entry-size 1kb");
    for (const std::string& command : std::vector<std::string>{
             "BITOP NOT new 1", "PFADD new" + elements, "PFMERGE new dense", "INCRBYFLOAT new 1e2000",
             "HINCRBYFLOAT new f 1e2000", "SORT l GET * STORE new",
             "EVAL \"return redis.pcall('SETBIT', 'new', 9000, 1)\" 0"})
        EXPECT_EQ(c(command), kRefused) << command.substr(0, 30);
    EXPECT_EQ(c("EXISTS new"), ":0\r\n");
    EXPECT_EQ(c("SETRANGE 1 1500 y"), ":2001\r\n") << "what is larger already may change";
}

TEST_F(EntryLimit, LcsLenHasTheSizeLimitOfLcs) {
    start();
    Connection& c = connect();
    c("SETRANGE a 30000 x\r\nSET b xyz");
    EXPECT_TRUE(c("LCS a a LEN").starts_with("-ERR Insufficient memory"));
    EXPECT_EQ(c("LCS a b LEN\r\nLCS b a LEN"), ":1\r\n:1\r\n");
}

}  // namespace entry_limit_test_cc
}  // namespace torc
