// One end of a TLS connection, without its socket: sealed bytes go in and come out by buffers, and whoever
// owns the socket moves them. So sessions, links and threads that wait each go on in their own way.
//
//   the peer's sealed bytes -> incoming() -> open()  -> plain bytes
//   plain bytes             -> seal()     -> outgoing() -> to the peer
//
// Refused: Asio's stream for TLS. It keeps four buffers of 17 KB for each connection, idle ones too, and
// makes an asynchronous operation of each send, where a session sends at the end of a turn without waiting.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "tls/tls_context.h"

struct ssl_st;

namespace torc {

class TlsChannel {
  public:
    enum class State : uint8_t {
        handshake,
        open,
        ended,   // the peer has said that nothing more comes from it; it may still read
        broken,  // failure() says why
    };

    /// `host`: for a client, the name that it tells the server it wants (SNI). None is told if it's empty or
    /// an address.
    explicit TlsChannel(std::shared_ptr<const TlsContext> context, const std::string& host = {});
    ~TlsChannel();
    TlsChannel(const TlsChannel&) = delete;
    TlsChannel& operator=(const TlsChannel&) = delete;

    State state() const { return state_; }
    const std::string& failure() const { return failure_; }

    enum class NameField : uint8_t { common_name, uri };
    /// After the handshake: the first common name of the subject of the peer's certificate, or all URIs among
    /// its alternative names. Empty unless the peer has shown a certificate and that was verified.
    std::vector<std::string> peer_names(NameField field) const;

    /// What the peer has sent is put here, as it came. After open() it's empty.
    Buffer& incoming() { return incoming_; }
    /// What has to go to the peer, whatever the state; who sends it consumes it.
    Buffer& outgoing() { return outgoing_; }

    /// Goes on with the handshake as far as the bytes reach. Client or server, begin with it.
    State shake_hands();
    /// Appends all plain bytes that are here whole. May leave something in outgoing().
    State open(Buffer& into);
    void seal(std::string_view bytes);
    /// Tells the peer that nothing more comes: without it a peer can't tell the end from a cut.
    void say_goodbye();

  private:
    void note_failure(int result);

    const std::shared_ptr<const TlsContext> context_;
    ssl_st* ssl_;
    State state_ = State::handshake;
    Buffer incoming_, outgoing_;
    std::string failure_;
};

}  // namespace torc
