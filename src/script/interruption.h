// Stops a running script when its host says so (ScriptHost::look_around), whatever the script catches.
#pragma once

#include "script/lua.h"
#include "script/script_host.h"

namespace torc {

/// While this object lives, Lua code that runs in `lua` polls `host` at regular intervals.
class HostPolling {
  public:
    HostPolling(lua_State* lua, ScriptHost& host);
    ~HostPolling();
    HostPolling(const HostPolling&) = delete;
    HostPolling& operator=(const HostPolling&) = delete;

  private:
    lua_State* lua_;
    ScriptHost* outer_host_;  // of a slow script that lets this thread serve others
};

/// Polls the host now, and raises its error if the script is to stop. Only while a HostPolling lives.
void poll_host(lua_State* lua);
/// True once the host's error has been raised in this coroutine.
bool is_being_stopped(lua_State* lua);

/// ScriptHost::look_around for callers below Lua's frames. Lua would swallow an exception and go on with a
/// corrupt stack, so one ends the process.
inline const char* reason_to_stop(ScriptHost& host) noexcept {
    return host.look_around();
}

}  // namespace torc
