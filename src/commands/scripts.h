// Caches and runs scripts. Thread-safe, but a Call must be passed on its connection's thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"

namespace torc {

struct Call;

class Scripts {
  public:
    virtual ~Scripts() = default;

    struct Request {
        std::string_view name = {};                   // SHA-1 of the source; without it, in any case
        std::optional<std::string_view> source = {};  // kept when it runs for the first time
        Args keys = {}, arguments = {};
        bool read_only = false;
    };
    /// Runs a script and replies. The command's row has kRunsCommands.
    virtual void run(Call& call, const Request& request) = 0;

    /// Caches a script, and replies with its SHA-1 or the compiler's error.
    virtual void load(Call& call, std::string_view source) = 0;
    virtual bool exists(std::string_view name) const = 0;
    virtual std::optional<std::string> source(std::string_view name) const = 0;
    /// Forgets all scripts, and replies.
    virtual void flush(Call& call) = 0;

    // ---- what runs: one script or function at a time
    enum class Kind : uint8_t { script, function };
    struct Running {
        Kind kind = Kind::script;
        std::string name;
        std::vector<std::string> command;
        int64_t duration_ms = 0;
    };
    virtual std::optional<Running> running() const = 0;

    /// The values of this and of Kind are a part of the bus protocol.
    enum class Kill : uint8_t { done, nothing_runs, has_written, other_kind };
    /// Stops the running script if it is of this kind and hasn't written.
    virtual Kill kill(Kind kind) = 0;
    /// Asks the other nodes to do so. Returns the request's number, or 0 if there are none.
    virtual uint64_t kill_on_peers(Kind kind) = 0;
    /// Returns nothing while answers to that request are missing.
    virtual std::optional<Kill> outcome_on_peers(uint64_t request) const = 0;
};

/// Returns the BUSY error for clients that a long script or function holds up.
constexpr std::string_view busy_error(Scripts::Kind running) {
    return running == Scripts::Kind::script
               ? "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
               : "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";
}

}  // namespace torc
