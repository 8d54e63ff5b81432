#include "script/saved_variables.h"

#include "script/sandbox.h"

namespace torc {
namespace {

/// A table that maps each saved function to a list of its upvalues, and each saved table to its copy.
RegistryPlace saved_objects;
/// Its address is the key of the metatable in a table's copy.
char saved_metatable_key;

/// True for a Lua function with upvalues, and a table that isn't read-only.
bool holds_variables(lua_State* lua, int index) {
    if (lua_istable(lua, index)) return !is_sealed(lua, index);
    if (!lua_isfunction(lua, index) || lua_iscfunction(lua, index) != 0 ||
        lua_getupvalue(lua, index, 1) == nullptr)
        return false;
    lua_pop(lua, 1);
    return true;
}

/// Copies objects without recursion. The members are places on the stack.
class VariableCopier {
  public:
    VariableCopier(lua_State* lua, int saved) : lua_(lua), saved_(saved) {
        lua_newtable(lua);
        pending_ = lua_gettop(lua);
    }

    /// Returns the number of values.
    size_t copy_from(int root) {
        note(root);
        for (int next = 1; next <= pending_count_; ++next) {
            lua_rawgeti(lua_, pending_, next);
            const int object = lua_gettop(lua_);
            lua_pushvalue(lua_, object);
            lua_rawget(lua_, saved_);
            lua_istable(lua_, object) ? copy_table(object, object + 1) : copy_upvalues(object, object + 1);
            lua_settop(lua_, object - 1);
        }
        return values_;
    }

  private:
    /// Gives an object that is met for the first time an empty copy, which copy_from() fills later.
    void note(int value) {
        if (!holds_variables(lua_, value)) return;
        lua_pushvalue(lua_, value);
        lua_rawget(lua_, saved_);
        const bool is_new = lua_isnil(lua_, -1);
        lua_pop(lua_, 1);
        if (!is_new) return;
        lua_pushvalue(lua_, value);
        lua_newtable(lua_);
        lua_rawset(lua_, saved_);
        lua_pushvalue(lua_, value);
        lua_rawseti(lua_, pending_, ++pending_count_);
    }

    void copy_upvalues(int function, int copy) {
        for (int i = 1; lua_getupvalue(lua_, function, i) != nullptr; ++i, ++values_) {
            note(lua_gettop(lua_));
            lua_rawseti(lua_, copy, i);
        }
    }

    void copy_table(int table, int copy) {
        lua_pushlightuserdata(lua_, &saved_metatable_key);
        if (lua_getmetatable(lua_, table) == 0) lua_pushnil(lua_);
        note(lua_gettop(lua_));
        lua_rawset(lua_, copy);
        for (lua_pushnil(lua_); lua_next(lua_, table) != 0; ++values_) {
            note(lua_gettop(lua_) - 1);
            note(lua_gettop(lua_));
            lua_pushvalue(lua_, -2);
            lua_insert(lua_, -2);
            lua_rawset(lua_, copy);
        }
    }

    lua_State* const lua_;
    const int saved_;
    int pending_ = 0, pending_count_ = 0;
    size_t values_ = 0;
};

void restore_upvalues(lua_State* lua, int function, int copy) {
    for (int i = 1;; ++i) {
        lua_rawgeti(lua, copy, i);
        if (lua_setupvalue(lua, function, i) == nullptr) return;
    }
}

void restore_table(lua_State* lua, int table, int copy) {
    for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
        lua_pop(lua, 1);
        lua_pushvalue(lua, -1);
        lua_pushnil(lua);
        lua_rawset(lua, table);
    }
    lua_pushnil(lua);
    lua_setmetatable(lua, table);
    for (lua_pushnil(lua); lua_next(lua, copy) != 0;) {
        if (lua_touserdata(lua, -2) == &saved_metatable_key) {
            lua_setmetatable(lua, table);
            continue;
        }
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        lua_rawset(lua, table);
    }
}

}  // namespace

size_t save_variables(lua_State* lua) {
    const int function = lua_gettop(lua);
    size_t values = 0;
    if (holds_variables(lua, function)) {
        saved_objects.push(lua);
        if (lua_isnil(lua, -1)) {
            lua_newtable(lua);
            lua_pushvalue(lua, -1);
            saved_objects.set(lua);
        }
        values = VariableCopier(lua, lua_gettop(lua)).copy_from(function);
    }
    lua_settop(lua, function - 1);
    return values;
}

void restore_variables(lua_State* lua) {
    saved_objects.push(lua);
    const int saved = lua_gettop(lua), object = saved + 1, copy = saved + 2;
    if (lua_istable(lua, saved))
        for (lua_pushnil(lua); lua_next(lua, saved) != 0; lua_settop(lua, object))
            lua_istable(lua, object) ? restore_table(lua, object, copy) : restore_upvalues(lua, object, copy);
    lua_settop(lua, saved - 1);
    drop_saved_variables(lua);
}

void drop_saved_variables(lua_State* lua) {
    lua_pushnil(lua);
    saved_objects.set(lua);
}

}  // namespace torc
