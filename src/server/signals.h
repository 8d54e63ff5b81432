// How the server takes signals. SIGTERM, SIGINT and SIGHUP are blocked in all threads and read from a
// descriptor, so one that arrives during the start or the stop waits instead of ending the process.
//
// Thread rule: the main thread.
#pragma once

#include <functional>

#include "base/result.h"
#include "server/io/asio.h"

namespace torc {

/// Blocks SIGHUP, and ignores the signals that would otherwise end the process although nobody asks for that:
/// SIGPIPE, SIGXFSZ, SIGUSR1, SIGUSR2 and SIGALRM. Call it first in main().
void ignore_stray_signals();

/// Blocks SIGTERM and SIGINT. Call it before any thread starts, because threads inherit the mask.
void defer_stop_signals();

/// True if SIGTERM or SIGINT has arrived and has not been read.
bool stop_signal_is_pending();

/// From now on SIGINT ends the process at once, so that a second Ctrl-C cuts a long stop short.
void let_interrupt_end_process();

class SignalReader {
  public:
    explicit SignalReader(asio::io_context& context) : descriptor_(context.get_executor()) {}

    /// The context calls `on_signal` with the number of each blocked signal, also of those already pending.
    Result<void> start(std::function<void(int)> on_signal);

  private:
    void await_signal();

    Descriptor descriptor_;
    std::function<void(int)> on_signal_;
};

}  // namespace torc
