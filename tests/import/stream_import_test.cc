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

class StreamImportTest : public testing::Test {
  protected:
    /// One that only the source knows, at place 500; its key is gone there at `place`, of three digits.
    Result<void> take_unknown_command(int place) {
        target_.answer("-ERR unknown\r\n*1\r\n$-1\r\n-ERR unknown\r\n:1\r\n");
        source_.answer("*1\r\n$1\r\nk\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
        source_.answer("*3\r\n$-1\r\n:-2\r\n$23\r\n\nmaster_repl_offset:" + std::to_string(place) + "\r\n");
        EXPECT_TRUE(import_.take({{"NEWER", "k"}, 0, 500}));
        return import_.settle();
    }

    ConnectedServer source_, target_;
    StreamImport import_{source_.connection, target_.connection, [](int64_t) { return Result<void>(); }};
};

TEST_F(StreamImportTest, AnUnknownCommandsKeysAreCopied) {
    EXPECT_TRUE(take_unknown_command(900));
    EXPECT_THAT(target_.received(), HasSubstr("DEL"));
    EXPECT_EQ(import_.ahead_until(), 900);
}

TEST_F(StreamImportTest, NothingIsCopiedFromASourceThatWasRestarted) {
    EXPECT_FALSE(take_unknown_command(100));
    EXPECT_THAT(target_.received(), testing::Not(HasSubstr("DEL")));
}

TEST_F(StreamImportTest, CopiesEndWithANewSnapshot) {
    EXPECT_TRUE(take_unknown_command(900));
    import_.begin_anew();
    target_.answer(":1\r\n");
    EXPECT_TRUE(import_.take({{"INCR", "k"}, 0, 20}));
    EXPECT_TRUE(import_.settle());
    EXPECT_THAT(target_.received(), testing::EndsWith("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"));
}

}  // namespace
}  // namespace torc
