// One connection to the Sentinel port, without its socket: bytes and events in, bytes out. One thread.
#pragma once

#include "base/buffer.h"
#include "resp/parser.h"
#include "sentinel/sentinel_call.h"
#include "sentinel/sentinel_events.h"

namespace torc {

class SentinelSession {
  public:
    /// A longer request gets an error, which ends the connection.
    static constexpr size_t kMaxRequestBytes = 64 << 10;

    SentinelSession(SentinelHost& host, SentinelClient client);

    /// Runs and consumes the complete requests in `input`.
    void receive(Buffer& input);
    /// Adds a message for each subscription that matches.
    void publish(const SentinelEvent& event);

    /// The caller sends and consumes it.
    Buffer& output() { return output_; }
    /// The connection is to be closed once the output is sent.
    bool is_closing() const { return client_.is_closing; }
    bool is_authenticated() const { return client_.is_authenticated; }

  private:
    void run(Args args);
    void close_with(std::string_view error);

    SentinelHost& host_;
    SentinelClient client_;
    RequestParser parser_;
    Buffer output_;
    ReplyWriter reply_{output_};
};

}  // namespace torc
