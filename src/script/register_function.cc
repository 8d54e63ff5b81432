// redis.register_function, which a library of functions calls while it loads: with a name and a callback, or
// with one table {function_name=, callback=, flags=, description=}.
#include <algorithm>
#include <cctype>

#include "base/script_flags.h"
#include "script/sandbox.h"

namespace torc {
namespace {

/// Places on the stack; 0: not given.
struct Given {
    int name = 0, callback = 0, description = 0;
    uint32_t flags = 0;
};

bool is_good_name(std::string_view name) {
    const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
    return !name.empty() && std::ranges::all_of(name, fits);
}

uint32_t read_flags(lua_State* lua, int list) {
    if (!lua_istable(lua, list))
        raise_error(
            lua, "ERR flags argument to redis.register_function must be a table representing function flags");
    uint32_t flags = 0;
    for (int i = 1;; ++i) {
        lua_rawgeti(lua, list, i);
        if (lua_isnil(lua, -1)) break;
        const auto flag =
            script_flag_named(lua_type(lua, -1) == LUA_TSTRING ? string_at(lua, -1) : std::string_view());
        if (!flag) raise_error(lua, "ERR unknown flag given");
        flags |= *flag;
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    return flags;
}

/// Handles the value of `field`, which is on top of the stack. It stays there if it is needed later.
void take_field(lua_State* lua, std::string_view field, Given& given) {
    const int value = lua_gettop(lua);
    const auto want_text = [&](const char* otherwise) {
        if (lua_isstring(lua, value) == 0) raise_error(lua, otherwise);
        return value;
    };
    if (field == "function_name") {
        given.name =
            want_text("ERR function_name argument given to redis.register_function must be a string");
    } else if (field == "description") {
        given.description =
            want_text("ERR description argument given to redis.register_function must be a string");
    } else if (field == "callback") {
        if (!lua_isfunction(lua, value))
            raise_error(lua, "ERR callback argument given to redis.register_function must be a function");
        given.callback = value;
    } else if (field == "flags") {
        given.flags = read_flags(lua, value);
    } else {
        raise_error(lua, "ERR unknown argument given to redis.register_function");
    }
}

Given read_table(lua_State* lua) {
    if (!lua_istable(lua, 1))
        raise_error(
            lua,
            "ERR calling redis.register_function with a single argument is only applicable to Lua table "
            "(representing named arguments).");
    Given given;
    luaL_checkstack(lua, 16, "redis.register_function");
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        if (lua_type(lua, -2) != LUA_TSTRING && lua_type(lua, -2) != LUA_TNUMBER)
            raise_error(lua, "ERR named argument key given to redis.register_function is not a string");
        const bool is_word = lua_type(lua, -2) == LUA_TSTRING;
        take_field(lua, is_word ? string_at(lua, -2) : std::string_view(), given);
        lua_pushvalue(lua, -2);  // the values stay below it
    }
    if (given.name == 0) raise_error(lua, "ERR redis.register_function must get a function name argument");
    if (given.callback == 0) raise_error(lua, "ERR redis.register_function must get a callback argument");
    return given;
}

Given read_pair(lua_State* lua) {
    if (lua_isstring(lua, 1) == 0)
        raise_error(lua, "ERR first argument to redis.register_function must be a string");
    if (!lua_isfunction(lua, 2))
        raise_error(lua, "ERR second argument to redis.register_function must be a function");
    return {.name = 1, .callback = 2};
}

int register_function(lua_State* lua) {
    auto* const registering = state_of(lua).registering;
    if (registering == nullptr)
        return raise_error(lua, "ERR redis.register_function can only be called on FUNCTION LOAD command");
    const int count = lua_gettop(lua);
    if (count < 1 || count > 2)
        return raise_error(lua, "ERR wrong number of arguments to redis.register_function");
    const Given given = count == 1 ? read_table(lua) : read_pair(lua);
    const std::string_view name = string_at(lua, given.name);
    if (!is_good_name(name))
        return raise_error(
            lua,
            "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
            "least one character long");
    if (std::ranges::any_of(*registering,
                            [&](const RegisteredFunction& known) { return known.name == name; }))
        return raise_error(lua, "ERR Function already exists in the library");
    const std::string_view description =
        given.description == 0 ? std::string_view() : string_at(lua, given.description);
    lua_pushvalue(lua, given.callback);
    const int callback = luaL_ref(lua, LUA_REGISTRYINDEX);
    RegisteredFunction& function = registering->emplace_back();
    function.name = name;
    if (given.description != 0) function.description = description;
    function.flags = given.flags;
    function.callback = callback;
    return 0;
}

}  // namespace

void push_loading_table(lua_State* lua, ScriptState& state) {
    lua_newtable(lua);
    add_redis_basics(lua, state);
    set_function(lua, "register_function", register_function, state);
}

}  // namespace torc
