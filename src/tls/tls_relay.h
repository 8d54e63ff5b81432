// For code that reads and writes a plain socket: a TLS connection behind one. A thread of its own carries the
// bytes. It costs a copy each way, and is meant for tools and imports; sessions use TlsChannel.
//
// Thread rule: one thread makes and ends it.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <thread>

#include "base/io/owned_fd.h"
#include "base/result.h"
#include "tls/tls_channel.h"

namespace torc {

class TlsRelay {
  public:
    static constexpr std::chrono::seconds kPatience{10};

    /// Shakes hands over `socket`, which is connected. `host`: as TlsChannel has it. The error says why it
    /// came to nothing.
    static Result<std::unique_ptr<TlsRelay>> begin(OwnedFd socket, std::shared_ptr<const TlsContext> context,
                                                   const std::string& host);
    /// What was written before is sent.
    ~TlsRelay();
    TlsRelay(const TlsRelay&) = delete;
    TlsRelay& operator=(const TlsRelay&) = delete;

    /// The plain end; it blocks. Not to be closed.
    int fd() const { return plain_.get(); }

  private:
    TlsRelay(OwnedFd socket, std::shared_ptr<const TlsContext> context, const std::string& host);

    Result<void> shake_hands();
    Result<void> start();
    void carry();
    bool take_sealed();
    void take_plain();
    bool send_sealed();

    OwnedFd socket_, plain_, inner_;
    TlsChannel channel_;
    Buffer opened_;  // on its way to the plain end
    bool plain_ended_ = false;
    std::thread thread_;
};

}  // namespace torc
