// One Lua 5.1 in its sandbox, with a bound on its memory: what scripts (interpreter.h) and functions
// (function_engine.h) have in common. One thread at a time.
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
    LuaMachine(size_t most_bytes, ScriptKind kind);
    ~LuaMachine();
    LuaMachine(const LuaMachine&) = delete;
    LuaMachine& operator=(const LuaMachine&) = delete;

    lua_State* lua() { return lua_; }
    ScriptState& state() { return state_; }
    /// Any thread.
    size_t used_bytes() const { return memory_.used_bytes(); }

    /// Leaves the source's function on the stack; or the reason, as Redis words it, when it can't be
    /// compiled.
    std::optional<std::string> compile(std::string_view source, const char* chunk);
    void push_words(std::span<const std::string_view> words);

    struct Failure {
        std::string text;   // begins with its code: "ERR ..."
        std::string place;  // "@user_script:1"
    };
    /// Calls the function that lies below its arguments, which are taken from the stack. A result is left
    /// there.
    std::optional<Failure> call(int arguments, int results, ScriptHost& host);
    /// The same, and exactly one reply: what it returned, or the error with `name` and place.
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
