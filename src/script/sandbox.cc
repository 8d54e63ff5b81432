#include "script/sandbox.h"

extern "C" {
#include <lua5.1/lua-bitop.h>
}

#include <cmath>
#include <cstdlib>
#include <ctime>

#include "script/json.h"

namespace torc {
namespace {

RegistryPlace real_globals, library_globals;

int refuse_change(lua_State* lua) {
    return luaL_error(lua, "Attempt to modify a readonly table");
}

int refuse_unknown(lua_State* lua) {
    const char* const name = lua_type(lua, 2) == LUA_TSTRING ? lua_tostring(lua, 2) : luaL_typename(lua, 2);
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
}

/// Makes reading a missing field of the top table an error.
void refuse_unknown_fields(lua_State* lua) {
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, refuse_unknown);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
}

/// Replaces the top table with a read-only proxy.
void seal(lua_State* lua) {
    lua_newtable(lua);
    lua_createtable(lua, 0, 3);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_change);
    lua_setfield(lua, -2, "__newindex");
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_setmetatable(lua, -2);
    lua_remove(lua, -2);
}

/// Replaces a read-only proxy at `index` with its table.
void unwrap_proxy(lua_State* lua, int index) {
    if (!is_sealed(lua, index)) return;
    lua_getmetatable(lua, index);
    lua_getfield(lua, -1, "__index");
    lua_replace(lua, index);
    lua_pop(lua, 1);
}

int raw_get(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    unwrap_proxy(lua, 1);
    lua_rawget(lua, 1);
    return 1;
}

int next_field(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 2);
    unwrap_proxy(lua, 1);
    if (lua_next(lua, 1) != 0) return 2;
    lua_pushnil(lua);
    return 1;
}

int pairs_of(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

int raw_set(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    luaL_checkany(lua, 3);
    if (is_sealed(lua, 1)) return raise_error(lua, "ERR Attempt to modify a readonly table");
    lua_settop(lua, 3);
    lua_rawset(lua, 1);
    return 1;
}

int set_metatable(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int type = lua_type(lua, 2);
    luaL_argcheck(lua, type == LUA_TNIL || type == LUA_TTABLE, 2, "nil or table expected");
    if (is_sealed(lua, 1)) return raise_error(lua, "ERR Attempt to modify a readonly table");
    if (luaL_getmetafield(lua, 1, "__metatable") != 0)
        return luaL_error(lua, "cannot change a protected metatable");
    lua_settop(lua, 2);
    lua_setmetatable(lua, 1);
    return 1;
}

/// Source only: compiled chunks aren't verified by Lua.
int compile(lua_State* lua, const char* bytes, size_t size, const char* name) {
    if (size != 0 && bytes[0] == LUA_SIGNATURE[0]) {
        lua_pushnil(lua);
        lua_pushliteral(lua, "compiled chunks are not allowed");
        return 2;
    }
    if (compile_source(lua, {bytes, size}, name)) return 1;
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

int load_string(lua_State* lua) {
    size_t size = 0;
    const char* const bytes = luaL_checklstring(lua, 1, &size);
    return compile(lua, bytes, size, luaL_optstring(lua, 2, bytes));
}

/// Implements load(function), which concatenates the function's results up to an empty one.
int load_pieces(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    const char* const name = luaL_optstring(lua, 2, "=(load)");
    lua_settop(lua, 2);
    lua_pushliteral(lua, "");
    for (;;) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (lua_isnil(lua, -1)) break;
        if (lua_isstring(lua, -1) == 0) return luaL_error(lua, "reader function must return a string");
        if (lua_objlen(lua, -1) == 0) break;
        lua_concat(lua, 2);
    }
    lua_pop(lua, 1);
    size_t size = 0;
    const char* const bytes = lua_tolstring(lua, -1, &size);
    return compile(lua, bytes, size, name);
}

/// As Lua's pcall, but the error of a command is returned as a string.
int protected_call(lua_State* lua) {
    luaL_checkany(lua, 1);
    const bool failed = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) != 0;
    if (failed && lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
    }
    lua_pushboolean(lua, failed ? 0 : 1);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

/// As Lua's math.random, with a generator for each interpreter.
int random_number(lua_State* lua) {
    constexpr double kMax = 2147483647;
    const double part = static_cast<double>(nrand48(state_of(lua).random) % 2147483647) / kMax;
    const int given = lua_gettop(lua);
    if (given == 0) {
        lua_pushnumber(lua, part);
        return 1;
    }
    if (given > 2) return luaL_error(lua, "wrong number of arguments");
    const lua_Integer low = given == 1 ? 1 : luaL_checkinteger(lua, 1);
    const lua_Integer high = luaL_checkinteger(lua, given);
    luaL_argcheck(lua, low <= high, given, "interval is empty");
    const double count = static_cast<double>(high) - static_cast<double>(low) + 1;
    lua_pushnumber(lua, static_cast<double>(low) + std::floor(part * count));
    return 1;
}

int seed_random(lua_State* lua) {
    const auto seed = static_cast<uint32_t>(luaL_checkinteger(lua, 1));
    unsigned short (&random)[3] = state_of(lua).random;
    random[0] = 0x330e;
    random[1] = static_cast<unsigned short>(seed);
    random[2] = static_cast<unsigned short>(seed >> 16);
    return 0;
}

/// os.clock(), the only function of that library that Redis 7.4 has.
int processor_seconds(lua_State* lua) {
    lua_pushnumber(lua, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
    return 1;
}

// ---- the globals

void open(lua_State* lua, lua_CFunction library, const char* name) {
    lua_pushcfunction(lua, library);
    lua_pushstring(lua, name);
    lua_call(lua, 1, 0);
}

/// The libraries that Redis has, as globals.
void open_libraries(lua_State* lua, ScriptState& state, ScriptKind kind) {
    open(lua, luaopen_base, "");
    open(lua, luaopen_table, LUA_TABLIBNAME);
    open(lua, luaopen_string, LUA_STRLIBNAME);
    open(lua, luaopen_math, LUA_MATHLIBNAME);
    open(lua, luaopen_bit, "bit");
    push_json_library(lua);
    lua_setglobal(lua, "cjson");
    push_message_pack(lua);
    lua_setglobal(lua, "cmsgpack");
    push_struct_library(lua);
    lua_setglobal(lua, "struct");
    lua_createtable(lua, 0, 1);
    set_function(lua, "clock", processor_seconds, state);
    lua_setglobal(lua, "os");
    push_redis_table(lua, state, kind);
    lua_setglobal(lua, "redis");
    lua_getglobal(lua, LUA_MATHLIBNAME);
    set_function(lua, "random", random_number, state);
    set_function(lua, "randomseed", seed_random, state);
    lua_pop(lua, 1);
}

void restrict_globals(lua_State* lua) {
    for (const char* name :
         {"dofile", "loadfile", "newproxy", "print", "getfenv", "setfenv", "require", "module"}) {
        lua_pushnil(lua);
        lua_setglobal(lua, name);
    }
    lua_register(lua, "rawget", raw_get);
    lua_register(lua, "rawset", raw_set);
    lua_register(lua, "next", next_field);
    lua_getglobal(lua, "next");
    lua_pushcclosure(lua, pairs_of, 1);
    lua_setglobal(lua, "pairs");
    lua_register(lua, "setmetatable", set_metatable);
    lua_register(lua, "pcall", protected_call);
    lua_register(lua, "loadstring", load_string);
    lua_register(lua, "load", load_pieces);
    // ("x"):rep(3) needs the metatable of strings, but scripts must not reach it.
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_pop(lua, 2);
}

/// A loading library sees only `redis`. Reading any other global is an error.
void make_library_globals(lua_State* lua, ScriptState& state) {
    lua_createtable(lua, 0, 1);
    push_loading_table(lua, state);
    refuse_unknown_fields(lua);
    seal(lua);
    lua_setfield(lua, -2, "redis");
    refuse_unknown_fields(lua);
    library_globals.set(lua);
}

/// Points the proxy of the globals at another table.
void show_globals(lua_State* lua, RegistryPlace& which) {
    lua_getmetatable(lua, LUA_GLOBALSINDEX);
    which.push(lua);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 1);
}

}  // namespace

bool is_sealed(lua_State* lua, int index) {
    if (!lua_istable(lua, index) || lua_getmetatable(lua, index) == 0) return false;
    lua_getfield(lua, -1, "__newindex");
    const bool sealed = lua_tocfunction(lua, -1) == refuse_change;
    lua_pop(lua, 2);
    return sealed;
}

ScriptState& state_of(lua_State* lua) {
    return *static_cast<ScriptState*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

void set_function(lua_State* lua, const char* name, lua_CFunction function, ScriptState& state) {
    lua_pushlightuserdata(lua, &state);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
}

void build_sandbox(lua_State* lua, ScriptState& state, ScriptKind kind) {
    open_libraries(lua, state, kind);
    guard_libraries(lua, state);
    restrict_globals(lua);
    for (const char* name :
         {"table", "string", "math", "bit", "cjson", "cmsgpack", "struct", "os", "redis", "coroutine"}) {
        lua_getglobal(lua, name);
        seal(lua);
        lua_setglobal(lua, name);
    }
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    refuse_unknown_fields(lua);
    lua_pushvalue(lua, -1);
    real_globals.set(lua);
    lua_pushvalue(lua, -1);
    seal(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "_G");
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_pop(lua, 1);
    if (kind == ScriptKind::function) make_library_globals(lua, state);
}

void push_real_globals(lua_State* lua) {
    real_globals.push(lua);
}

void enter_library_globals(lua_State* lua) {
    show_globals(lua, library_globals);
}
void leave_library_globals(lua_State* lua) {
    show_globals(lua, real_globals);
}

}  // namespace torc
