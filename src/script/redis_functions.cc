// The `redis` table, through which scripts run commands.

#include <boost/container/small_vector.hpp>
#include <cmath>
#include <string>

#include "base/hashing/sha.h"
#include "base/version.h"
#include "resp/number.h"
#include "script/lua_values.h"
#include "script/sandbox.h"
#include "script/script_memory.h"

namespace torc {
namespace {

void push_error(lua_State* lua, std::string_view text) {
    lua_createtable(lua, 0, 1);
    push_string(lua, text);
    lua_setfield(lua, -2, "err");
}

std::string word_of_number(double number) {
    // Unlike a reply, an argument loses the sign of a zero and keeps that of a NaN.
    if (number == 0) return "0";
    if (std::isnan(number) && std::signbit(number)) return "-nan";
    char digits[kMaxDoubleChars];
    return {digits, format_double(digits, number)};
}

/// The arguments of redis.call and its relatives. Strings stay on Lua's stack and are not copied.
class CallWords {
  public:
    /// False if the arguments make no command; the error is then on the stack.
    bool take(lua_State* lua) {
        const char* const why = refusal(lua);
        if (why != nullptr) push_error(lua, why);
        return why == nullptr;
    }
    std::span<const std::string_view> words() const { return {words_.data(), words_.size()}; }

  private:
    const char* refusal(lua_State* lua) {
        const int count = lua_gettop(lua);
        if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
        words_.reserve(static_cast<size_t>(count));
        size_t bytes = 0;
        for (int i = 1; i <= count; ++i) {
            const int type = lua_type(lua, i);
            const bool is_number = type == LUA_TNUMBER;
            if (!is_number && type != LUA_TSTRING)
                return "ERR Lua redis lib command arguments must be strings or integers";
            if (is_number) numbers_.reserve(static_cast<size_t>(count));  // so that none moves later
            words_.push_back(is_number ? numbers_.emplace_back(word_of_number(lua_tonumber(lua, i)))
                                       : string_at(lua, i));
            bytes += words_.back().size();
        }
        // Lua holds a string once however often it is passed, but the command would copy it each time.
        if (bytes > ScriptMemory::of(lua).limit_bytes())
            return "ERR the arguments of this command are larger than 'script-memory-limit'";
        return nullptr;
    }

    boost::container::small_vector<std::string_view, 8> words_;
    boost::container::small_vector<std::string, 8> numbers_;
};

/// Lua would swallow an exception (lua.h), so one ends the process.
void run_at_host(const ScriptState& state, std::span<const std::string_view> words, Buffer& reply) noexcept {
    state.host->run_command(words, state.protocol, reply);
}

/// Leaves the reply on the stack; true when it's an error.
bool run_command(lua_State* lua) {
    CallWords call;
    if (!call.take(lua)) return true;
    Buffer reply;
    run_at_host(state_of(lua), call.words(), reply);
    lua_settop(lua, 0);  // the arguments may have filled the stack
    push_reply(lua, reply.view());
    return reply.view().starts_with('-');
}

}  // namespace

int raise_error(lua_State* lua, const char* text) {
    push_error(lua, text);
    return lua_error(lua);
}

namespace {

int redis_call(lua_State* lua) {
    return run_command(lua) ? lua_error(lua) : 1;
}

int redis_pcall(lua_State* lua) {
    run_command(lua);
    return 1;
}

/// Leaves the answer on the stack; true when it's an error.
bool check_access(lua_State* lua) {
    CallWords call;
    if (!call.take(lua)) return true;
    const std::optional<bool> may = state_of(lua).host->may_run(call.words());
    if (may)
        lua_pushboolean(lua, *may ? 1 : 0);
    else
        push_error(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
    return !may;
}

int acl_check_command(lua_State* lua) {
    return check_access(lua) ? lua_error(lua) : 1;
}

int one_field(lua_State* lua, const char* name) {
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        push_error(lua, "ERR wrong number or type of arguments");
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, name);
    return 1;
}

/// A single word is a message that lacks its code.
int error_reply(lua_State* lua) {
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) {
        std::string_view text = string_at(lua, 1);
        if (text.starts_with('-')) text.remove_prefix(1);
        lua_pushstring(lua, text.contains(' ') ? "" : "ERR ");
        push_string(lua, text);
        lua_concat(lua, 2);
        lua_replace(lua, 1);
    }
    return one_field(lua, "err");
}
int status_reply(lua_State* lua) {
    return one_field(lua, "ok");
}

int sha1_of_text(lua_State* lua) {
    if (lua_gettop(lua) != 1) return raise_error(lua, "ERR wrong number of arguments");
    const std::string digits = sha1_hex(string_at(lua, 1));
    push_string(lua, digits);
    return 1;
}

int log_text(lua_State* lua) {
    const int count = lua_gettop(lua);
    if (count < 2) return raise_error(lua, "ERR redis.log() requires two arguments or more.");
    if (lua_isnumber(lua, 1) == 0)
        return raise_error(lua, "ERR First argument must be a number (log level).");
    const auto level = static_cast<int>(lua_tointeger(lua, 1));
    if (level < 0 || level > 3) return raise_error(lua, "ERR Invalid debug level.");
    // Arguments that aren't text are skipped.
    ScriptBuffer text(lua);
    for (int i = 2; i <= count; ++i) {
        if (lua_isstring(lua, i) == 0) continue;
        if (i != 2) text.push_back(' ');
        text.append(string_at(lua, i));
    }
    text.push_result();
    state_of(lua).host->log(level, string_at(lua, -1));
    return 0;
}

int set_protocol(lua_State* lua) {
    if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.setresp() requires one argument.");
    const auto version = lua_tointeger(lua, 1);
    if (version != 2 && version != 3) return raise_error(lua, "ERR RESP version must be 2 or 3.");
    state_of(lua).protocol = static_cast<int>(version);
    return 0;
}

/// Torc always logs all effects of a script.
int replicate_commands(lua_State* lua) {
    lua_pushboolean(lua, 1);
    return 1;
}
int set_replication(lua_State* lua) {
    if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.set_repl() requires two arguments.");
    const auto flags = lua_tointeger(lua, 1);
    if (flags < 0 || flags > 3)
        return raise_error(
            lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    return 0;
}

/// There's no debugger.
int breakpoint(lua_State* lua) {
    lua_pushboolean(lua, 0);
    return 1;
}
int debug(lua_State*) {
    return 0;
}

constexpr luaL_Reg kFunctions[] = {
    {"call", redis_call},          {"pcall", redis_pcall},
    {"error_reply", error_reply},  {"status_reply", status_reply},
    {"sha1hex", sha1_of_text},     {"setresp", set_protocol},
    {"set_repl", set_replication}, {"acl_check_cmd", acl_check_command},
};
/// Function libraries don't get these.
constexpr luaL_Reg kScriptFunctions[] = {
    {"replicate_commands", replicate_commands},
    {"breakpoint", breakpoint},
    {"debug", debug},
};

struct Number {
    const char* name;
    int value;
};
constexpr Number kLogLevels[] = {{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3}};
constexpr Number kReplication[] = {
    {"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}};

void set_number(lua_State* lua, const Number& number) {
    lua_pushinteger(lua, number.value);
    lua_setfield(lua, -2, number.name);
}

}  // namespace

void add_redis_basics(lua_State* lua, ScriptState& state) {
    set_function(lua, "log", log_text, state);
    for (const Number& level : kLogLevels) set_number(lua, level);
    push_string(lua, kRedisVersion);
    lua_setfield(lua, -2, "REDIS_VERSION");
    set_number(lua, {"REDIS_VERSION_NUM", kRedisVersionNumber});
}

void push_redis_table(lua_State* lua, ScriptState& state, ScriptKind kind) {
    lua_newtable(lua);
    add_redis_basics(lua, state);
    for (const luaL_Reg& function : kFunctions) set_function(lua, function.name, function.func, state);
    for (const Number& number : kReplication) set_number(lua, number);
    if (kind == ScriptKind::function) return;
    for (const luaL_Reg& function : kScriptFunctions) set_function(lua, function.name, function.func, state);
}

}  // namespace torc
