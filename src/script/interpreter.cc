#include "script/interpreter.h"

namespace torc {
namespace {

constexpr const char* kScripts = "torc.scripts";  // in the registry: functions by their names

}  // namespace

Interpreter::Interpreter(size_t most_bytes) : machine_(most_bytes, ScriptKind::script) {
    clear();
}

void Interpreter::clear() {
    lua_State* const lua = machine_.lua();
    lua_newtable(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, kScripts);
    machine_.collect_garbage();
}

void Interpreter::forget(std::string_view name) {
    lua_State* const lua = machine_.lua();
    lua_getfield(lua, LUA_REGISTRYINDEX, kScripts);
    push_string(lua, name);
    lua_pushnil(lua);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
}

void Interpreter::limit_garbage() {
    if (!machine_.has_much_garbage()) return;
    for (const char* name : {"KEYS", "ARGV"}) {
        lua_pushnil(machine_.lua());
        set_script_global(machine_.lua(), name);
    }
    machine_.collect_garbage();
}

bool Interpreter::knows(std::string_view name) {
    lua_State* const lua = machine_.lua();
    lua_getfield(lua, LUA_REGISTRYINDEX, kScripts);
    push_string(lua, name);
    lua_rawget(lua, -2);
    const bool known = lua_isfunction(lua, -1);
    lua_pop(lua, 2);
    return known;
}

std::optional<std::string> Interpreter::load(std::string_view name, std::string_view source) {
    lua_State* const lua = machine_.lua();
    if (auto why = machine_.compile(source, "@user_script")) {
        limit_garbage();
        return why;
    }
    lua_getfield(lua, LUA_REGISTRYINDEX, kScripts);
    push_string(lua, name);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pop(lua, 2);
    limit_garbage();
    return std::nullopt;
}

void Interpreter::run(std::string_view name, std::span<const std::string_view> keys,
                      std::span<const std::string_view> arguments, ScriptHost& host, ReplyWriter& reply) {
    lua_State* const lua = machine_.lua();
    machine_.push_words(keys);
    set_script_global(lua, "KEYS");
    machine_.push_words(arguments);
    set_script_global(lua, "ARGV");
    lua_getfield(lua, LUA_REGISTRYINDEX, kScripts);
    push_string(lua, name);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    machine_.run(name, 0, host, reply);
    limit_garbage();
}

}  // namespace torc
