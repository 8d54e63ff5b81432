// A copy of the variables that functions can reach: their upvalues, and the tables in those. It lets a run be
// taken back, so that a function which runs again finds its library as it was. Coroutines aren't copied.
//
// Thread rule: that of the Lua state, which must not be running.
#pragma once

#include <cstddef>

#include "script/lua.h"

namespace torc {

/// Adds all that the function on top of the stack can reach, and pops it. A variable that is in the copy
/// keeps its earlier value there. Returns the number of values that it has added.
size_t save_variables(lua_State* lua);
/// Gives all variables in the copy their saved values, and drops it.
void restore_variables(lua_State* lua);
void drop_saved_variables(lua_State* lua);

}  // namespace torc
