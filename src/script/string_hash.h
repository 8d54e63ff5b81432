// Makes Lua hash every byte of a string.
//
// Lua 5.1 interns all strings, and hashes at most 32 evenly spaced bytes of each. Long strings that differ in
// a few bytes, such as the jobs of one queue, all collide, so that creating n of them takes n^2 comparisons.
// The linker's --wrap (CMakeLists.txt) redirects Lua's calls of its luaS_newlstr to string_hash.cc.
#pragma once

#include <cstdint>
#include <string_view>

#include "script/lua.h"

namespace torc {

/// The hash under which Lua files this string. It decides the order in which pairs() visits string keys.
uint32_t script_string_hash(std::string_view text);

/// Aborts unless Lua's private structures are laid out as string_hash.cc assumes and the redirection is in
/// effect. Call it on a new state, before that state has seen a string of 32 bytes or more.
void check_string_hashing(lua_State* lua);

}  // namespace torc
