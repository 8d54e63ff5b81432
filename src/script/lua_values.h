// Converts between replies and Lua values by Redis' rules.
//
//   RESP -> Lua   integer: number, bulk: string, null: false (nil in RESP3), array: table, status: {ok=...},
//   error:
//                 {err=...}; in RESP3 also {map=...}, {set=...}, {double=...}, {big_number=...},
//                 {verbatim_string={format=..., string=...}} and booleans
//   Lua -> reply  the same backwards; numbers lose their fraction, true is 1, false is null, a table ends at
//   its first nil
#pragma once

#include <string_view>

#include "resp/reply.h"
#include "script/lua.h"
#include "script/script_host.h"

namespace torc {

/// Pushes the value of one reply, which must be well-formed.
void push_reply(lua_State* lua, std::string_view bytes);

/// Replies what is on top of the stack, and pops it. `resp3`: the script has asked for the types of RESP3.
/// Stops when `reply` overflows, and replies the error of `host` if that stops the script meanwhile.
void reply_with_value(lua_State* lua, ReplyWriter& reply, bool resp3, ScriptHost& host);

}  // namespace torc
