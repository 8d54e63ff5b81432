#include "script/interpreter.h"

#include "base/check.h"

namespace torc {
namespace {

RegistryPlace compiled_scripts;

}  // namespace

Interpreter::Interpreter(size_t max_bytes) : machine_(max_bytes, ScriptKind::script) {
    clear();
}

void Interpreter::clear() {
    lua_State* const lua = machine_.lua();
    lua_newtable(lua);
    compiled_scripts.set(lua);
    functions_ = decltype(functions_)();  // frees the buckets too
    machine_.collect_garbage();
}

void Interpreter::forget(std::string_view name) {
    const auto found = functions_.find(name);
    if (found == functions_.end()) return;
    lua_State* const lua = machine_.lua();
    compiled_scripts.push(lua);
    luaL_unref(lua, -1, found->second);
    lua_pop(lua, 1);
    functions_.erase(found);
}

void Interpreter::limit_garbage() {
    if (!machine_.has_much_garbage()) return;
    lua_State* const lua = machine_.lua();
    push_real_globals(lua);
    for (const char* name : {"KEYS", "ARGV"}) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, name);
    }
    lua_pop(lua, 1);
    machine_.collect_garbage();
}

std::optional<std::string> Interpreter::load(std::string_view name, std::string_view source) {
    lua_State* const lua = machine_.lua();
    if (auto why = machine_.compile(source, "@user_script")) {
        limit_garbage();
        return why;
    }
    forget(name);
    compiled_scripts.push(lua);
    lua_insert(lua, -2);
    functions_.emplace(name, luaL_ref(lua, -2));
    lua_pop(lua, 1);
    limit_garbage();
    return std::nullopt;
}

void Interpreter::run(std::string_view name, std::span<const std::string_view> keys,
                      std::span<const std::string_view> arguments, ScriptHost& host, ReplyWriter& reply) {
    lua_State* const lua = machine_.lua();
    const auto found = functions_.find(name);
    TORC_CHECK(found != functions_.end());
    push_real_globals(lua);
    machine_.push_words(keys);
    lua_setfield(lua, -2, "KEYS");
    machine_.push_words(arguments);
    lua_setfield(lua, -2, "ARGV");
    lua_pop(lua, 1);
    compiled_scripts.push(lua);
    lua_rawgeti(lua, -1, found->second);
    lua_remove(lua, -2);
    machine_.run(name, 0, host, reply);
    limit_garbage();
}

}  // namespace torc
