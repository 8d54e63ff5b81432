// Checks around those functions of the packaged Lua with which a script could crash the server, escape
// SCRIPT KILL, or change things for the scripts after it.
#include <algorithm>

#include "script/interruption.h"
#include "script/sandbox.h"
#include "script/script_memory.h"

namespace torc {
namespace {

/// Calls the original library function that guard() has wrapped.
int call_guarded(lua_State* lua) {
    return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

/// Lua counts the results in an int, which may overflow.
int checked_unpack(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t first = luaL_optint(lua, 2, 1);
    const int64_t last = luaL_optint(lua, 3, static_cast<lua_Integer>(lua_objlen(lua, 1)));
    if (last - first >= LUAI_MAXCSTACK) return luaL_error(lua, "too many results to unpack");
    return call_guarded(lua);
}

/// Negating the lowest digit count would overflow. There are never more than eight digits.
int checked_tohex(lua_State* lua) {
    if (lua_isnumber(lua, 2) != 0) {
        lua_pushnumber(lua, std::fmax(-8.0, std::fmin(lua_tonumber(lua, 2), 8.0)));
        lua_replace(lua, 2);
    }
    return call_guarded(lua);
}

/// Matching recurses for each repetition and capture of the pattern, without a bound of its own.
int checked_match(lua_State* lua) {
    constexpr ptrdiff_t kMaxDepth = 5000;
    const auto recurses = [](char c) { return std::string_view("?*+-()").contains(c); };
    const std::string_view pattern = lua_type(lua, 2) == LUA_TSTRING ? string_at(lua, 2) : "";
    if (std::ssize(pattern) > kMaxDepth && std::ranges::count_if(pattern, recurses) > kMaxDepth)
        return luaL_error(lua, "pattern too complex");
    return call_guarded(lua);
}

int checked_find(lua_State* lua) {
    const bool is_plain = lua_toboolean(lua, 4) != 0;
    return is_plain ? call_guarded(lua) : checked_match(lua);
}

/// table.insert ignores metatables, so it could leave data in a sealed table for other clients' scripts.
int checked_insert(lua_State* lua) {
    if (is_sealed(lua, 1)) return raise_error(lua, "ERR Attempt to modify a readonly table");
    return call_guarded(lua);
}

int checked_collect(lua_State* lua) {
    const std::string_view option = luaL_optstring(lua, 1, "");
    state_of(lua).has_tuned_collector |= option == "stop" || option.starts_with("set");
    return call_guarded(lua);
}

// ---- xpcall: for an error from a hook, Lua runs the handler with hooks off, where nothing could stop it

int call_handler_unless_stopped(lua_State* lua) {
    if (is_being_stopped(lua)) return 1;
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 1, 1);
    return 1;
}

int checked_xpcall(lua_State* lua) {
    if (lua_isfunction(lua, 2)) {
        lua_settop(lua, 2);
        lua_pushcclosure(lua, call_handler_unless_stopped, 1);
    }
    return call_guarded(lua);
}

// ---- coroutines

/// Each coroutine counts its instructions from zero, so a tree of short ones would never poll the host.
int checked_create(lua_State* lua) {
    poll_host(lua);
    return call_guarded(lua);
}

int checked_resume(lua_State* lua) {
    try {
        return call_guarded(lua);
    } catch (const UnprotectedLuaError&) {
        return raise_out_of_memory(lua);
    }
}

/// Lua's function for a wrapped coroutine finds that coroutine in its first upvalue, and so does its guard.
int checked_wrap(lua_State* lua) {
    checked_create(lua);
    lua_getupvalue(lua, -1, 1);
    lua_insert(lua, -2);
    lua_pushcclosure(lua, checked_resume, 2);
    return 1;
}

struct LibraryGuard {
    const char *library, *name;
    lua_CFunction check;
};
constexpr LibraryGuard kLibraryGuards[] = {
    {"_G", "unpack", checked_unpack},        {"_G", "collectgarbage", checked_collect},
    {"_G", "xpcall", checked_xpcall},        {"bit", "tohex", checked_tohex},
    {"table", "insert", checked_insert},     {"string", "find", checked_find},
    {"string", "match", checked_match},      {"string", "gmatch", checked_match},
    {"string", "gfind", checked_match},      {"string", "gsub", checked_match},
    {"coroutine", "create", checked_create}, {"coroutine", "resume", checked_resume},
    {"coroutine", "wrap", checked_wrap},
};

}  // namespace

void guard_libraries(lua_State* lua, ScriptState& state) {
    for (const LibraryGuard& guard : kLibraryGuards) {
        lua_getglobal(lua, guard.library);
        lua_pushlightuserdata(lua, &state);
        lua_getfield(lua, -2, guard.name);
        lua_pushcclosure(lua, guard.check, 2);
        lua_setfield(lua, -2, guard.name);
        lua_pop(lua, 1);
    }
}

bool compile_source(lua_State* lua, std::string_view source, const char* chunk_name) {
    // The lexer counts the signs of a long bracket in an int, and doubles that count (CVE-2025-46819).
    constexpr size_t kMaxSourceBytes = size_t{512} << 20;
    if (source.size() > kMaxSourceBytes) {
        lua_pushliteral(lua, "the source is larger than 512 MB");
        return false;
    }
    // The parser doesn't protect the name from the collector (CVE-2025-49844). That is harmless only as long
    // as its reader runs no Lua code: never pass lua_load() a function of the script.
    return luaL_loadbuffer(lua, source.data(), source.size(), chunk_name) == 0;
}

}  // namespace torc
