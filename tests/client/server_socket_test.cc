#include "client/server_socket.h"

#include <gmock/gmock.h>
#include <netinet/in.h>

#include <thread>

#include "tests/client/canned_server.h"
#include "tests/tls/certificates.h"

namespace torc {
namespace {

using testing::HasSubstr;

class ServerSocketTest : public testing::Test, public CannedServer {
  protected:
    /// Binds a loopback port without listening, and returns its HOST:PORT.
    std::string bind_port() const {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof address;
        EXPECT_EQ(::bind(listener_.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
        EXPECT_EQ(::getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&address), &size), 0);
        return "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    }

    /// Serves one connection: it waits for `bytes` and sends them back. Returns the channel's last state.
    TlsChannel::State echo_over_tls(const TlsSettings& settings, size_t bytes) const {
        ServerSocket peer{OwnedFd(::accept(listener_.get(), nullptr, nullptr))};
        TlsChannel tls(TlsContext::make(TlsContext::Side::server, settings).value());
        Buffer plain;
        while (const auto got = peer.read({tls.incoming().prepare(4096), 4096})) {
            tls.incoming().commit(*got);
            tls.shake_hands();
            tls.open(plain);
            if (plain.size() == bytes) tls.seal(std::exchange(plain, {}).view());
            (void)peer.write(std::exchange(tls.outgoing(), {}).view());
        }
        return tls.state();
    }

    OwnedFd listener_{::socket(AF_INET, SOCK_STREAM, 0)};
    char buffer_[1000] = {};
};

TEST_F(ServerSocketTest, TellsSilenceFromAClosedConnection) {
    ServerSocket socket = connect("abc");
    EXPECT_EQ(socket.read(buffer_).value(), 3u);
    EXPECT_EQ(socket.try_read(buffer_, {}).value(), 0u);
    EXPECT_FALSE(socket.read(buffer_));
    EXPECT_TRUE(socket.has_timed_out());

    socket = connect();
    stop_answering();
    EXPECT_THAT(error_of(socket.read(buffer_)), HasSubstr("closed"));
    EXPECT_FALSE(socket.has_timed_out());
}

TEST_F(ServerSocketTest, AnAlarmEndsEveryWait) {
    Alarm alarm;
    ServerSocket socket = connect("abc");
    socket.set_timeout(ServerSocket::kNoTimeout);
    socket.set_alarm(alarm);
    alarm.ring();
    EXPECT_EQ(socket.read(buffer_).value(), 3u);
    EXPECT_EQ(socket.try_read(buffer_, std::chrono::hours(1)).value(), 0u);
    EXPECT_FALSE(socket.read(buffer_));
    EXPECT_THAT(error_of(socket.write(std::string(16 << 20, 'x'))), HasSubstr("accepts no more"));
}

TEST_F(ServerSocketTest, AnErrorNamesTheAddress) {
    for (const char* text : {"host", ":1", "host:"})
        EXPECT_THAT(error_of(connect_to({text})), HasSubstr("is not HOST:PORT"));
    const std::string address = bind_port();
    EXPECT_EQ(error_of(connect_to({address})), address + ": Connection refused");
}

TEST_F(ServerSocketTest, SpeaksTlsOnlyWithATrustedServer) {
    TestCertificates ours, theirs;
    ours.make("node");
    theirs.make("node");
    const ServerAddress address{bind_port(),
                                TlsContext::make(TlsContext::Side::client, ours.settings("node")).value()};
    ASSERT_EQ(::listen(listener_.get(), 1), 0);
    std::string text, echo;
    while (text.size() < 200'000) text += std::to_string(text.size());
    const std::jthread server([&] {
        echo_over_tls(theirs.settings("node"), text.size());
        EXPECT_EQ(echo_over_tls(ours.settings("node"), text.size()), TlsChannel::State::ended);
    });
    EXPECT_THAT(error_of(connect_to(address)), HasSubstr("certificate signature failure"));
    ServerSocket socket = connect_to(address).value();
    ASSERT_TRUE(socket.write(text));
    while (echo.size() < text.size()) echo.append(buffer_, socket.read(buffer_).value());
    EXPECT_EQ(echo, text);
}

}  // namespace
}  // namespace torc
