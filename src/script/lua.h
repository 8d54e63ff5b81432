// Lua 5.1 as Debian builds it with a C++ compiler. An error is an exception, so raising one runs destructors.
// But Lua's pcall swallows every other exception and leaves its stack corrupt: none may reach a frame of Lua.
#pragma once

extern "C" {
#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>
#include <lua5.1/lualib.h>
}

#include <cstdint>
#include <limits>
#include <string_view>

namespace torc {

inline void push_string(lua_State* lua, std::string_view text) {
    lua_pushlstring(lua, text.data(), text.size());
}

/// The string at this place of the stack, which keeps it alive. Numbers there become strings.
inline std::string_view string_at(lua_State* lua, int index) {
    size_t size = 0;
    const char* const bytes = lua_tolstring(lua, index, &size);
    return bytes == nullptr ? std::string_view() : std::string_view(bytes, size);
}

/// A place in Lua's registry, named by this object's address. Lua would hash a string at each use.
class RegistryPlace {
  public:
    void push(lua_State* lua) {
        lua_pushlightuserdata(lua, this);
        lua_rawget(lua, LUA_REGISTRYINDEX);
    }
    /// Takes the value on top of the stack.
    void set(lua_State* lua) {
        lua_pushlightuserdata(lua, this);
        lua_insert(lua, -2);
        lua_rawset(lua, LUA_REGISTRYINDEX);
    }
};

/// Rounds towards zero. As in Redis, a number out of range becomes the lowest integer.
inline int64_t integer_of(double number) {
    constexpr double kEnd = 9223372036854775808.0;  // 2^63
    return number >= -kEnd && number < kEnd ? static_cast<int64_t>(number)
                                            : std::numeric_limits<int64_t>::min();
}

}  // namespace torc
