// The expiry of a large string, through a whole node.
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class LargeStringExpiry : public NodeFixture {
  protected:
    void SetUp() override {
        for (int i = 0; text_.size() < 40'000; ++i) text_ += std::to_string(i);
        start({"--appendonly", "yes"});
        client_ = &connect();
    }
    std::string call(const std::string& line) { return (*client_)(line); }
    /// The string is in a page afterwards.
    void set_and_change_expiry() {
        call("SET k " + text_ + " EX 100");
        ASSERT_EQ(call("EXPIRE k 200"), ":1\r\n");
    }
    void crash() {
        stop(false);
        start({"--appendonly", "yes"});
        client_ = &connect();
    }
    Store& store() { return *node->core().store; }
    static std::string bulk(const std::string& text) {
        return fmt::format("${}\r\n{}\r\n", text.size(), text);
    }

    std::string text_;
    Connection* client_ = nullptr;
};

TEST_F(LargeStringExpiry, FurtherChangesLogOnlyTheKey) {
    set_and_change_expiry();
    for (const char* line : {"PEXPIRE k 5000", "PERSIST k", "GETEX k EX 7", "GETEX k PERSIST", "RENAME k far",
                             "RENAME far k", "EXPIRE k 300"}) {
        const uint64_t logged = store().log().appended_bytes();
        EXPECT_FALSE(call(line).starts_with('-'));
        EXPECT_LT(store().log().appended_bytes() - logged, 400U) << line;
    }
    crash();
    EXPECT_EQ(call("TTL k\nTYPE k\nOBJECT ENCODING k"), ":300\r\n+string\r\n$3\r\nraw\r\n");
    EXPECT_EQ(call("GET k"), bulk(text_));
}

TEST_F(LargeStringExpiry, AFirstExpiryLeavesTheStringInItsRecord) {
    call("SET k " + text_ + "\nEXPIRE k 100");
    EXPECT_EQ(store().db_size(pages_of(0)), 0U);
}

TEST_F(LargeStringExpiry, EveryCommandSeesAPlainString) {
    for (const char* line :
         {"STRLEN {0}", "GETRANGE {0} 2990 3010", "BITCOUNT {0}", "BITPOS {0} 1 5000", "GETBIT {0} 90001",
          "DUMP {0}", "APPEND {0} x", "SETRANGE {0} 20000 x", "SETBIT {0} 90001 1",
          "BITFIELD {0} INCRBY u8 90000 1", "SET {0} x NX GET", "SET {0} x KEEPTTL", "INCR {0}", "LLEN {0}",
          "GETDEL {0}", "MULTI\nPERSIST {0}\nGET {0}\nAPPEND {0} x\nEXEC"}) {
        set_and_change_expiry();
        call("SET plain " + text_ + " EX 200");
        const std::string script = std::string(line) + "\nGET {0}\nTTL {0}";
        EXPECT_TRUE(call(fmt::format(fmt::runtime(script), "k")) ==
                    call(fmt::format(fmt::runtime(script), "plain")))
            << line;
    }
    call("DEL k plain");
    while (store().free_pages_step(clock.wall_ms())) {
    }
    EXPECT_EQ(store().db_size(pages_of(0)), 0U);
}

TEST_F(LargeStringExpiry, CommandsThatNeedNoBytesReadNoPage) {
    set_and_change_expiry();
    call("SET other x");
    crash();  // nothing is in RAM
    call("EXISTS other");
    const uint64_t reads = store().stats().cold_reads;
    EXPECT_EQ(call("TOUCH k\nSETNX k x\nMSETNX k x\nSET k x NX\nRENAMENX other k\nCOPY other k\nDELEX k"),
              ":1\r\n:0\r\n:0\r\n$-1\r\n:0\r\n:0\r\n:1\r\n");
    EXPECT_EQ(store().stats().cold_reads, reads + 1);  // the key's record
}

TEST_F(LargeStringExpiry, DelifeqReadsNoPageOfAStringOfAnotherLength) {
    call("SET k " + text_ + "\nAPPEND k x\nSET other x");
    crash();
    call("EXISTS other");
    const uint64_t reads = store().stats().cold_reads;
    EXPECT_EQ(call("DELIFEQ k " + text_), ":0\r\n");
    EXPECT_EQ(store().stats().cold_reads, reads + 1);
    EXPECT_EQ(call("DELIFEQ k " + text_ + "y\nDELIFEQ k " + text_ + "x\nEXISTS k"), ":0\r\n:1\r\n:0\r\n");
}

}  // namespace
}  // namespace torc
