// The functions of the `cjson` table. Each has the table's options as its upvalue.
#include <climits>
#include <new>

#include "script/json.h"

namespace torc {
namespace {

JsonOptions& json_options(lua_State* lua) {
    return *static_cast<JsonOptions*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int json_encode(lua_State* lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    push_json_text(lua, json_options(lua));
    return 1;
}

int json_decode(lua_State* lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    luaL_checkstring(lua, 1);
    push_json_value(lua, string_at(lua, 1), json_options(lua));
    return 1;
}

// ---- options: an argument that isn't nil sets one, and each function returns the values in force

void expect_at_most(lua_State* lua, int arguments) {
    luaL_argcheck(lua, lua_gettop(lua) <= arguments, arguments + 1, "found too many arguments");
    lua_settop(lua, arguments);
}

void exchange_number(lua_State* lua, int argument, int& option, int lowest, int highest) {
    if (!lua_isnil(lua, argument)) {
        const auto wanted = static_cast<int>(luaL_checkinteger(lua, argument));
        if (wanted < lowest || wanted > highest)
            luaL_argerror(lua, 1,
                          lua_pushfstring(lua, "expected integer between %d and %d", lowest, highest));
        option = wanted;
    }
    lua_pushinteger(lua, option);
}

/// The first argument is a boolean or the name of a JsonOptions::Switch.
void exchange_switch(lua_State* lua, int& option, bool allows_null) {
    const char* const names[] = {"off", "on", allows_null ? "null" : nullptr, nullptr};
    if (lua_isboolean(lua, 1))
        option = lua_toboolean(lua, 1);
    else if (!lua_isnil(lua, 1))
        option = luaL_checkoption(lua, 1, nullptr, names);
    option == JsonOptions::kAsNull ? lua_pushliteral(lua, "null") : lua_pushboolean(lua, option);
}

template <int JsonOptions::* kOption, int kHighest>
int json_number_option(lua_State* lua) {
    expect_at_most(lua, 1);
    exchange_number(lua, 1, json_options(lua).*kOption, 1, kHighest);
    return 1;
}

template <int JsonOptions::* kOption, bool kAllowsNull = false>
int json_switch_option(lua_State* lua) {
    expect_at_most(lua, 1);
    exchange_switch(lua, json_options(lua).*kOption, kAllowsNull);
    return 1;
}

int json_sparse_options(lua_State* lua) {
    expect_at_most(lua, 3);
    JsonOptions& options = json_options(lua);
    exchange_switch(lua, options.sparse_as_object, false);
    exchange_number(lua, 2, options.sparse_ratio, 0, INT_MAX);
    exchange_number(lua, 3, options.sparse_safe, 0, INT_MAX);
    return 3;
}

constexpr luaL_Reg kJsonFunctions[] = {
    {"encode", json_encode},
    {"decode", json_decode},
    {"encode_sparse_array", json_sparse_options},
    {"encode_max_depth", json_number_option<&JsonOptions::encode_max_depth, INT_MAX>},
    {"decode_max_depth", json_number_option<&JsonOptions::decode_max_depth, INT_MAX>},
    {"encode_number_precision", json_number_option<&JsonOptions::encode_number_precision, 14>},
    {"encode_keep_buffer", json_switch_option<&JsonOptions::encode_keep_buffer>},
    {"encode_invalid_numbers", json_switch_option<&JsonOptions::encode_invalid_numbers, true>},
    {"decode_invalid_numbers", json_switch_option<&JsonOptions::decode_invalid_numbers>},
    {"new", push_json_library},
};

}  // namespace

int push_json_library(lua_State* lua) {
    new (lua_newuserdata(lua, sizeof(JsonOptions))) JsonOptions();
    lua_newtable(lua);
    for (const luaL_Reg& function : kJsonFunctions) {
        lua_pushvalue(lua, -2);
        lua_pushcclosure(lua, function.func, 1);
        lua_setfield(lua, -2, function.name);
    }
    lua_remove(lua, -2);
    lua_pushlightuserdata(lua, nullptr);
    lua_setfield(lua, -2, "null");
    lua_pushliteral(lua, "cjson");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "2.1.0");
    lua_setfield(lua, -2, "_VERSION");
    return 1;
}

}  // namespace torc
