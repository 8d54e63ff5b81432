// One end of a TLS connection, without its socket. The socket's owner moves the encrypted bytes from and to
// two buffers, so event loops and blocking threads can both use it.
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

    /// `host` is what a client has dialled, or empty. The context says whether the certificate must name it.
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

    /// The caller appends the peer's encrypted bytes here. open() consumes them all.
    Buffer& incoming() { return incoming_; }
    /// The caller sends these bytes to the peer, in any state, and consumes them.
    Buffer& outgoing() { return outgoing_; }

    /// Advances the handshake as far as the input allows. Both clients and servers call it first.
    State shake_hands();
    /// Decrypts all complete records. It may add bytes to outgoing().
    State open(Buffer& into);
    void seal(std::string_view bytes);
    /// Adds close_notify, by which the peer tells an orderly end from a broken connection.
    void say_goodbye();

  private:
    void check_peer_name();
    void note_failure(int result);

    const std::shared_ptr<const TlsContext> context_;
    ssl_st* ssl_;
    std::string checked_host_;  // may be empty
    State state_ = State::handshake;
    Buffer incoming_, outgoing_;
    std::string failure_;
};

}  // namespace torc
