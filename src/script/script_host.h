// The interface from a running script to the server.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/buffer.h"

namespace torc {

class ScriptHost {
  public:
    virtual ~ScriptHost() = default;
    /// Runs one command, and appends its reply or error in this version of the protocol.
    virtual void run_command(std::span<const std::string_view> words, int protocol, Buffer& reply) = 0;
    /// Returns whether the script's user may run the command, or nothing if it is unknown.
    virtual std::optional<bool> may_run(std::span<const std::string_view> words) = 0;
    /// Called often between instructions. Returns an error that ends the script, or null.
    virtual const char* look_around() = 0;
    /// redis.log; 0 (debug) to 3 (warning).
    virtual void log(int level, std::string_view text) = 0;
    /// Seeds math.random, for a script that must draw the same numbers when it runs again.
    virtual std::optional<uint64_t> random_seed() { return std::nullopt; }
};

}  // namespace torc
