#include "import/stream_import.h"

#include <gmock/gmock.h>
#include <sys/socket.h>

namespace torc {
namespace {

using testing::HasSubstr;

/// Answers with what it was told beforehand.
class CannedServer {
  public:
    CannedServer() { EXPECT_TRUE(link_.connect()); }

    ServerLink& link() { return link_; }
    void answer(const std::string& replies) const {
        EXPECT_GT(::send(end_.get(), replies.data(), replies.size(), 0), 0);
    }
    std::string heard() const {
        char bytes[4096];
        const ssize_t got = ::recv(end_.get(), bytes, sizeof bytes, MSG_DONTWAIT);
        return {bytes, static_cast<size_t>(std::max<ssize_t>(got, 0))};
    }

  private:
    Result<ServerConnection> connect() {
        int ends[2];
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        end_ = OwnedFd(ends[1]);
        return ServerConnection(OwnedFd(ends[0]));
    }

    OwnedFd end_;
    std::atomic<bool> stop_{true};  // nothing is waited for long
    ServerLink link_{{"canned", [this] { return connect(); }}, stop_, [](const std::string&) {}};
};

class StreamImportTest : public testing::Test {
  protected:
    /// One that only the source knows, at place 500; its key is gone there at `place`, of three digits.
    Result<void> take_unknown_command(int place) {
        target_.answer("-ERR unknown\r\n*1\r\n$-1\r\n-ERR unknown\r\n:1\r\n");
        source_.answer("*1\r\n$1\r\nk\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
        source_.answer("*3\r\n$-1\r\n:-2\r\n$22\r\nmaster_repl_offset:" + std::to_string(place) + "\r\n");
        EXPECT_TRUE(import_.take({{"NEWER", "k"}, 0, 500}));
        return import_.settle();
    }

    CannedServer source_, target_;
    StreamImport import_{source_.link(), target_.link(), [](int64_t) { return Result<void>(); }};
};

TEST_F(StreamImportTest, AnUnknownCommandsKeysAreCopied) {
    EXPECT_TRUE(take_unknown_command(900));
    EXPECT_THAT(target_.heard(), HasSubstr("DEL"));
    EXPECT_EQ(import_.ahead_until(), 900);
}

TEST_F(StreamImportTest, NothingIsCopiedFromASourceThatWasRestarted) {
    EXPECT_FALSE(take_unknown_command(100));
    EXPECT_THAT(target_.heard(), testing::Not(HasSubstr("DEL")));
}

TEST_F(StreamImportTest, CopiesEndWithANewSnapshot) {
    EXPECT_TRUE(take_unknown_command(900));
    import_.begin_anew();
    target_.answer(":1\r\n");
    EXPECT_TRUE(import_.take({{"INCR", "k"}, 0, 20}));
    EXPECT_TRUE(import_.settle());
    EXPECT_THAT(target_.heard(), testing::EndsWith("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"));
}

}  // namespace
}  // namespace torc
