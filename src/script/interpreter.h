// Runs scripts, which are named by the SHA-1 of their source and share no state.
//
// One thread at a time. Memory has a limit for all that its scripts hold; beyond it they fail.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "script/lua_machine.h"

namespace torc {

class Interpreter {
  public:
    explicit Interpreter(size_t max_bytes);

    /// Compiles a script under its SHA-1. On failure it returns the error in Redis' wording.
    std::optional<std::string> load(std::string_view name, std::string_view source);
    bool knows(std::string_view name) const { return functions_.contains(name); }
    void forget(std::string_view name);
    /// Forgets all scripts.
    void clear();

    /// Runs a script that is known and writes exactly one reply.
    void run(std::string_view name, std::span<const std::string_view> keys,
             std::span<const std::string_view> arguments, ScriptHost& host, ReplyWriter& reply);

    size_t used_bytes() const { return machine_.used_bytes(); }

  private:
    struct NameHash : std::hash<std::string_view> {
        using is_transparent = void;
    };

    void limit_garbage();

    LuaMachine machine_;
    /// By name, each script's index in a Lua table. Lua hashes a name of this length slowly (string_hash.h).
    std::unordered_map<std::string, int, NameHash, std::equal_to<>> functions_;
};

}  // namespace torc
