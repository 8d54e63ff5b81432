#include "script/interruption.h"

#include "script/sandbox.h"

namespace torc {
namespace {

constexpr const char* kHost = "torc.host";  // in the registry
constexpr int kInstructionsBetweenPolls = 100'000;

void polling_hook(lua_State* lua, lua_Debug*) {
    poll_host(lua);
}

}  // namespace

HostPolling::HostPolling(lua_State* lua, ScriptHost& host) : lua_(lua) {
    lua_pushlightuserdata(lua_, &host);
    lua_setfield(lua_, LUA_REGISTRYINDEX, kHost);
    lua_sethook(lua_, polling_hook, LUA_MASKCOUNT, kInstructionsBetweenPolls);
}

HostPolling::~HostPolling() {
    lua_sethook(lua_, nullptr, 0, 0);
}

void poll_host(lua_State* lua) {
    lua_getfield(lua, LUA_REGISTRYINDEX, kHost);
    auto* const host = static_cast<ScriptHost*>(lua_touserdata(lua, -1));
    lua_pop(lua, 1);
    if (const char* const why = reason_to_stop(*host)) {
        // From now on each line raises the error again, so that catching it gains nothing.
        lua_sethook(lua, polling_hook, LUA_MASKLINE, 0);
        raise_error(lua, why);
    }
    // A library's coroutine may outlive the call that was stopped.
    if (is_being_stopped(lua)) lua_sethook(lua, polling_hook, LUA_MASKCOUNT, kInstructionsBetweenPolls);
}

bool is_being_stopped(lua_State* lua) {
    return lua_gethookmask(lua) == LUA_MASKLINE;
}

}  // namespace torc
