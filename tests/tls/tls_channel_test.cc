#include "tls/tls_channel.h"

#include <gtest/gtest.h>

#include "tests/tls/certificates.h"

namespace torc {
namespace {

using State = TlsChannel::State;

class TlsChannelTest : public testing::Test {
  protected:
    TlsChannelTest() {
        files_.make("server");
        files_.make("client");
    }
    static std::shared_ptr<const TlsContext> context(TlsContext::Side side, const TlsSettings& settings) {
        auto made = TlsContext::make(side, settings);
        EXPECT_TRUE(made) << made.error().message;
        return std::move(*made);
    }
    void connect(const TlsSettings& server, const TlsSettings& client, const std::string& host = "server") {
        server_ = std::make_unique<TlsChannel>(context(TlsContext::Side::server, server));
        client_ = std::make_unique<TlsChannel>(context(TlsContext::Side::client, client), host);
    }
    /// At most `piece` bytes at a time.
    static void carry(TlsChannel& from, TlsChannel& to, size_t piece = SIZE_MAX) {
        const size_t bytes = std::min(piece, from.outgoing().size());
        to.incoming().append(from.outgoing().view().substr(0, bytes));
        from.outgoing().consume(bytes);
    }
    void shake_hands(size_t piece = SIZE_MAX) {
        for (int round = 0; round < 10'000; ++round) {
            client_->shake_hands();
            carry(*client_, *server_, piece);
            server_->shake_hands();
            carry(*server_, *client_, piece);
            const bool over = client_->state() != State::handshake && server_->state() != State::handshake;
            if (over && client_->outgoing().empty() && server_->outgoing().empty()) return;
        }
        FAIL() << "no end of the handshake";
    }
    static std::string opened(TlsChannel& channel) {
        Buffer into;
        channel.open(into);
        return std::string(into.view());
    }

    TestCertificates files_;
    std::unique_ptr<TlsChannel> server_, client_;
};

TEST_F(TlsChannelTest, CarriesBytesBothWays) {
    connect(files_.settings("server"), files_.settings("client"));
    shake_hands();
    ASSERT_EQ(server_->state(), State::open) << server_->failure();
    ASSERT_EQ(client_->state(), State::open) << client_->failure();
    const std::string large(1'000'000, 'x');
    client_->seal("PING");
    client_->seal(large);
    EXPECT_EQ(client_->outgoing().view().find("PING"), std::string_view::npos);
    carry(*client_, *server_);
    EXPECT_EQ(opened(*server_), "PING" + large);
    EXPECT_TRUE(server_->incoming().empty());
    server_->seal("PONG");
    carry(*server_, *client_);
    EXPECT_EQ(opened(*client_), "PONG");
}

TEST_F(TlsChannelTest, AClientAcceptsOnlyTheNamesThatItExpects) {
    struct Case {
        const char* host;
        TlsPeerNames expected;
        State state;
    };
    using enum TlsHostCheck;
    for (const Case& one : {Case{"server", {.host = all}, State::open},
                            {"SERVER.", {.host = all}, State::open},
                            {"other", {.host = all}, State::broken},
                            {"127.0.0.1", {.host = all}, State::broken},
                            {"127.0.0.1", {{"server"}, all}, State::open},
                            {"other", {.host = dns_names}, State::broken},
                            {"::1", {.host = dns_names}, State::open},
                            {"other", {}, State::open},
                            {"other", TlsPeerNames::parse(" first  server", {.host = all}), State::open},
                            {"server", TlsPeerNames::parse("first second", {.host = all}), State::broken},
                            {"other", TlsPeerNames::parse(" ", {.host = all}), State::broken}}) {
        TlsSettings client = files_.settings("client");
        client.peer_names = one.expected;
        connect(files_.settings("server"), client, one.host);
        shake_hands();
        EXPECT_EQ(client_->state(), one.state) << one.host << ": " << client_->failure();
    }
}

TEST_F(TlsChannelTest, TakesBytesInAnyPieces) {
    connect(files_.settings("server"), files_.settings("client"));
    shake_hands(7);
    ASSERT_EQ(server_->state(), State::open) << server_->failure();
    client_->seal(std::string(40'000, 'a') + "b");
    std::string got;
    while (!client_->outgoing().empty()) {
        carry(*client_, *server_, 1000);
        got += opened(*server_);
    }
    EXPECT_EQ(got, std::string(40'000, 'a') + "b");
}

TEST_F(TlsChannelTest, TellsTheEndFromACut) {
    connect(files_.settings("server"), files_.settings("client"));
    shake_hands();
    client_->seal("last");
    client_->say_goodbye();
    carry(*client_, *server_);
    EXPECT_EQ(opened(*server_), "last");
    EXPECT_EQ(server_->state(), State::ended);
    server_->seal("answer");  // who has ended still reads
    carry(*server_, *client_);
    EXPECT_EQ(opened(*client_), "answer");
}

TEST_F(TlsChannelTest, AChangedByteBreaksIt) {
    connect(files_.settings("server"), files_.settings("client"));
    shake_hands();
    client_->seal("PING");
    client_->outgoing().data()[10] ^= 1;
    carry(*client_, *server_);
    EXPECT_EQ(opened(*server_), "");
    EXPECT_EQ(server_->state(), State::broken);
    EXPECT_NE(server_->failure(), "");
    EXPECT_FALSE(server_->outgoing().empty());  // the peer is told
}

TEST_F(TlsChannelTest, WhoShowsNoCertificateIsRefusedIfOneIsWanted) {
    TlsSettings client = files_.settings("client");
    client.certificate.clear();
    TlsSettings server = files_.settings("server");
    connect(server, client);
    shake_hands();
    EXPECT_EQ(server_->state(), State::broken);
    EXPECT_NE(server_->failure().find("certificate"), std::string::npos) << server_->failure();
    for (const TlsPeerCheck check : {TlsPeerCheck::if_shown, TlsPeerCheck::none}) {
        server.peer_check = check;
        connect(server, client);
        shake_hands();
        EXPECT_EQ(server_->state(), State::open) << server_->failure();
    }
}

TEST_F(TlsChannelTest, AnotherAuthoritysCertificateIsRefusedByBothSides) {
    TestCertificates others;
    others.make("stranger");
    TlsSettings stranger = others.settings("stranger");
    stranger.authorities_file = files_.authority();
    connect(files_.settings("server"), stranger);
    shake_hands();
    EXPECT_EQ(server_->state(), State::broken);
    connect(stranger, files_.settings("client"));
    shake_hands();
    EXPECT_EQ(client_->state(), State::broken);
    EXPECT_NE(client_->failure().find("certificate"), std::string::npos) << client_->failure();
}

TEST_F(TlsChannelTest, NoiseIsNoHandshake) {
    connect(files_.settings("server"), files_.settings("client"));
    server_->incoming().append("*1\r\n$4\r\nPING\r\n");
    EXPECT_EQ(server_->shake_hands(), State::broken);
    EXPECT_NE(server_->failure(), "");
}

}  // namespace
}  // namespace torc
