#include "import/stream_import.h"

#include <gmock/gmock.h>

#include "tests/client/canned_server.h"

namespace torc {
namespace {

using testing::HasSubstr;

struct ConnectedServer : CannedServer {
    ConnectedServer() { EXPECT_TRUE(connection.connect()); }

    ClusterConnection connection{
        {.name = "canned", .connect = [this](const std::string&) { return connect(); }, .timeout = {}}};
};

class StreamImportTest : public testing::Test, public Clock {
  protected:
    int64_t wall_us() const override { return now_ms_ * 1000; }
    int64_t monotonic_ns() const override { return 0; }

    void answer_that_key_is_gone(int place) {
        source_.answer("+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
        source_.answer("*3\r\n$-1\r\n:-2\r\n$23\r\n\nmaster_repl_offset:" + std::to_string(place) + "\r\n");
    }

    /// One that only the source knows, at place 500; its key is gone there at `place`, of three digits.
    Result<void> take_unknown_command(int place) {
        target_.answer("-ERR unknown\r\n*1\r\n$-1\r\n-ERR unknown\r\n:1\r\n");
        source_.answer("*1\r\n$1\r\nk\r\n");
        answer_that_key_is_gone(place);
        EXPECT_TRUE(import_.take({{"NEWER", "k"}, 0, 500}));
        return import_.flush();
    }

    int64_t now_ms_ = 0;
    ConnectedServer source_, target_;
    StreamImport import_{source_.connection, target_.connection, *this,
                         [](int64_t) { return Result<void>(); }};
};

TEST_F(StreamImportTest, AnUnknownCommandsKeysAreCopied) {
    EXPECT_TRUE(take_unknown_command(900));
    EXPECT_THAT(target_.received(), HasSubstr("DEL"));
    EXPECT_EQ(import_.ahead_until(), 900);
}

TEST_F(StreamImportTest, ACopyFromAfterASwapIsMadeAgainInBothDatabases) {
    EXPECT_TRUE(take_unknown_command(900));
    target_.answer("+OK\r\n:0\r\n+OK\r\n:0\r\n");
    answer_that_key_is_gone(900);
    source_.answer("+OK\r\n");
    answer_that_key_is_gone(900);
    EXPECT_TRUE(import_.take({{"SWAPDB", "0", "1"}, 0, 600}) && import_.flush());
    EXPECT_THAT(target_.commands(), testing::EndsWith("SWAPDB 0 1;DEL k;SELECT 1;DEL k;"));
}

TEST_F(StreamImportTest, ACopyFromAfterAFlushIsMadeAgain) {
    EXPECT_TRUE(take_unknown_command(900));
    target_.answer("*1\r\n*6\r\n+flushall\r\n:-1\r\n*0\r\n:0\r\n:0\r\n:0\r\n");
    target_.answer("-ERR no key arguments\r\n+OK\r\n:0\r\n");
    source_.answer("-ERR no key arguments\r\n");
    answer_that_key_is_gone(900);
    EXPECT_TRUE(import_.take({{"FLUSHALL"}, 0, 600}) && import_.flush());
    EXPECT_THAT(target_.commands(), testing::EndsWith(";FLUSHALL;DEL k;"));
}

TEST_F(StreamImportTest, NothingIsCopiedFromASourceThatWasRestarted) {
    EXPECT_FALSE(take_unknown_command(100));
    EXPECT_THAT(target_.received(), testing::Not(HasSubstr("DEL")));
}

TEST_F(StreamImportTest, CopiesEndWithANewSnapshot) {
    EXPECT_TRUE(take_unknown_command(900));
    import_.restart();
    target_.answer(":1\r\n");
    EXPECT_TRUE(import_.take({{"INCR", "k"}, 0, 20}));
    EXPECT_TRUE(import_.flush());
    EXPECT_THAT(target_.received(), testing::EndsWith("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"));
}

TEST_F(StreamImportTest, TheTargetsClockDecidesWhetherAKeyIsAboutToExpire) {
    now_ms_ = 9'000'000'000'000;
    import_.note_expiry(0, "k", now_ms_ + 30'000);
    target_.answer(":1\r\n");
    EXPECT_TRUE(import_.take({{"INCR", "k"}, 0, 10}) && import_.flush());
    EXPECT_EQ(target_.commands(), "INCR k;");

    now_ms_ += 30'000;
    target_.answer("*1\r\n*6\r\n+incr\r\n:2\r\n*0\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
    source_.answer(
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n$-1\r\n:-2\r\n$22\r\n\nmaster_repl_offset:20\r\n");
    EXPECT_TRUE(import_.take({{"INCR", "k"}, 0, 20}) && import_.flush());
    EXPECT_EQ(target_.commands(), "COMMAND INFO INCR;DEL k;");
}

}  // namespace
}  // namespace torc
