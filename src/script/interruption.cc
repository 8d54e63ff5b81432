#include "script/interruption.h"

#include <utility>

#include "script/sandbox.h"

namespace torc {
namespace {

constexpr int kInstructionsBetweenPolls = 100'000;

thread_local ScriptHost* polled_host = nullptr;

void polling_hook(lua_State* lua, lua_Debug*) {
    poll_host(lua);
}

}  // namespace

HostPolling::HostPolling(lua_State* lua, ScriptHost& host)
    : lua_(lua), outer_host_(std::exchange(polled_host, &host)) {
    lua_sethook(lua_, polling_hook, LUA_MASKCOUNT, kInstructionsBetweenPolls);
}

HostPolling::~HostPolling() {
    lua_sethook(lua_, nullptr, 0, 0);
    polled_host = outer_host_;
}

void poll_host(lua_State* lua) {
    if (const char* const why = reason_to_stop(*polled_host)) {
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
