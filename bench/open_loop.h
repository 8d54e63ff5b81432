// Sends commands at a fixed rate, whether or not earlier ones have been answered, and counts each latency
// from the time when the command was due. A stall of the server therefore shows in every command that it
// delays.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <span>

#include "load_client.h"

namespace bench {

/// The clients take turns, and `add` gives each one command. `rate` is per second, and above 0. The load ends
/// when `add` returns false or standard input is closed, and this returns when all replies are in. The result
/// is the longest that the generator itself was late with a command. Throws std::runtime_error if the server
/// closes a connection or a reply is a minute late.
std::chrono::nanoseconds run_open_loop(std::span<const std::unique_ptr<LoadClient>> clients, double rate,
                                       const std::function<bool(LoadClient&)>& add, Outcome& outcome);

}  // namespace bench
