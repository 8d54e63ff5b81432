// Builds the environment of scripts, and makes it read-only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "script/lua.h"
#include "script/script_host.h"

namespace torc {

enum class ScriptKind : uint8_t { script, function };

/// The arguments of redis.register_function.
struct RegisteredFunction {
    std::string name;
    std::optional<std::string> description;
    uint32_t flags = 0;  // base/script_flags.h
    int callback = 0;    // in Lua's registry
};

/// The state of the running script, for the functions of the `redis` table.
struct ScriptState {
    ScriptHost* host = nullptr;
    int protocol = 2;                                        // redis.setresp
    unsigned short random[3] = {};                           // of math.random
    std::vector<RegisteredFunction>* registering = nullptr;  // of the library that loads
    bool has_tuned_collector = false;                        // by collectgarbage()
};

/// Ends the function with an error, as redis.call does with those of commands.
int raise_error(lua_State* lua, const char* text);

/// Call this only from a C function that set_function() has registered.
ScriptState& state_of(lua_State* lua);
/// Adds a function to the table on top of the stack.
void set_function(lua_State* lua, const char* name, lua_CFunction function, ScriptState& state);

/// Opens the libraries and seals everything. `state` outlives the interpreter.
void build_sandbox(lua_State* lua, ScriptState& state, ScriptKind kind);

/// Is the value at `index` one of the read-only tables that stand for the globals and the libraries?
bool is_sealed(lua_State* lua, int index);

/// Puts checks around the unsafe functions of Lua's libraries (library_guards.cc).
void guard_libraries(lua_State* lua, ScriptState& state);
/// Pushes the compiled function; or pushes the error text and returns false. The caller must have made sure
/// that `source` is no bytecode.
bool compile_source(lua_State* lua, std::string_view source, const char* chunk_name);

/// Pushes the writable table behind the read-only globals, which holds KEYS and ARGV.
void push_real_globals(lua_State* lua);

/// Switches to the globals of a loading library, which has only a `redis` table of its own.
void enter_library_globals(lua_State* lua);
void leave_library_globals(lua_State* lua);

/// Push the `redis` table (redis_functions.cc), and the one that libraries load with (register_function.cc).
void push_redis_table(lua_State* lua, ScriptState& state, ScriptKind kind);
void push_loading_table(lua_State* lua, ScriptState& state);
/// Adds the members that both `redis` tables have.
void add_redis_basics(lua_State* lua, ScriptState& state);
/// cmsgpack and struct.
void push_message_pack(lua_State* lua);
void push_struct_library(lua_State* lua);

}  // namespace torc
