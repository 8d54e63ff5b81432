// A sandboxed Lua 5.1 state with a memory limit, for scripts (interpreter.h) and functions
// (function_engine.h). One thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "resp/reply.h"
#include "script/lua.h"
#include "script/sandbox.h"
#include "script/script_host.h"
#include "script/script_memory.h"

namespace torc {

class LuaMachine {
  public:
    LuaMachine(size_t max_bytes, ScriptKind kind);
    ~LuaMachine();
    LuaMachine(const LuaMachine&) = delete;
    LuaMachine& operator=(const LuaMachine&) = delete;

    lua_State* lua() { return lua_; }
    ScriptState& state() { return state_; }
    /// Thread-safe.
    size_t used_bytes() const { return memory_.used_bytes(); }

    /// Pushes the compiled function. On failure it returns the error in Redis' wording.
    std::optional<std::string> compile(std::string_view source, const char* chunk);
    void push_words(std::span<const std::string_view> words);

    struct Failure {
        std::string text;   // begins with its code: "ERR ..."
        std::string place;  // "@user_script:1"
    };
    /// Calls the function that lies below its arguments, which are taken from the stack. A result is left
    /// there.
    std::optional<Failure> call(int arguments, int results, ScriptHost& host);
    /// As call(), and writes exactly one reply: the result, or the error with `name` and its location.
    void run(std::string_view name, int arguments, ScriptHost& host, ReplyWriter& reply);

    /// True if memory has grown far beyond what the last collect_garbage() left. Lua collects only while it
    /// allocates, so an idle state would keep what a large script has left.
    bool has_much_garbage() const;
    void collect_garbage();

  private:
    Failure take_failure();
    void tidy(bool failed);

    ScriptMemory memory_;
    lua_State* lua_ = nullptr;
    ScriptState state_;
    int error_handler_ = 0;  // in the registry
    unsigned calls_ = 0;
    size_t live_bytes_ = 0;  // after the last collect_garbage()
};

}  // namespace torc
