#include "script/lua_machine.h"

#include <fmt/format.h>

#include <utility>

#include "base/check.h"
#include "base/random/secure_random.h"
#include "script/interruption.h"
#include "script/lua_values.h"
#include "script/string_hash.h"

namespace torc {
namespace {

/// Lua collects by itself while scripts allocate. These steps are for garbage that it would leave lying, and
/// each costs a whole cycle of a small state.
constexpr unsigned kCallsBetweenCollections = 500;
constexpr int kCollectionStepKb = 50;
/// Garbage that may wait for the incremental collector, beyond as much as is alive. It counts against
/// maxmemory.
constexpr size_t kToleratedGarbageBytes = 2 << 20;

/// Returns a string field without consulting metatables, or an empty view.
std::string_view raw_field(lua_State* lua, int table, const char* name) {
    lua_pushstring(lua, name);
    lua_rawget(lua, table);
    const std::string_view text = lua_type(lua, -1) == LUA_TSTRING ? string_at(lua, -1) : std::string_view();
    lua_pop(lua, 1);  // the table keeps it alive
    return text;
}

/// Turns an error into {err=..., place=...}. The error may be any value, so a table is read raw and left
/// unchanged.
int describe_error(lua_State* lua) {
    lua_settop(lua, 1);
    lua_createtable(lua, 0, 2);
    if (lua_istable(lua, 1)) {
        const std::string_view text = raw_field(lua, 1, "err");
        push_string(lua, text.empty() ? "ERR unknown error" : text);
    } else {
        lua_pushliteral(lua, "ERR ");
        lua_pushstring(lua, lua_isnil(lua, 1)                 ? "nil"
                            : lua_tostring(lua, 1) == nullptr ? "unknown error"
                                                              : lua_tostring(lua, 1));
        lua_concat(lua, 2);
    }
    lua_setfield(lua, 2, "err");
    lua_Debug at{};
    for (int level = 1; lua_getstack(lua, level, &at) != 0; ++level) {
        lua_getinfo(lua, "Sl", &at);
        if (at.what[0] == 'C') continue;
        lua_pushfstring(lua, "%s:%d", at.source, at.currentline);
        lua_setfield(lua, 2, "place");
        break;
    }
    return 1;
}

}  // namespace

LuaMachine::LuaMachine(size_t max_bytes, ScriptKind kind)
    : memory_(max_bytes), lua_(lua_newstate(ScriptMemory::allocate, &memory_)) {
    TORC_CHECK(lua_ != nullptr);
    check_string_hashing(lua_);
    lua_atpanic(lua_, [](lua_State*) -> int { throw UnprotectedLuaError(); });
    // Lua creates this text after its pcall has ended, where a refused allocation would not be caught.
    lua_pushboolean(lua_, 1);
    lua_setfield(lua_, LUA_REGISTRYINDEX, "error in error handling");
    lua_pushcfunction(lua_, describe_error);
    error_handler_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    fill_secure_random(std::as_writable_bytes(std::span(state_.random)));
    build_sandbox(lua_, state_, kind);
    live_bytes_ = used_bytes();
}

LuaMachine::~LuaMachine() {
    lua_gc(lua_, LUA_GCCOLLECT, 0);  // a script may have left the collector in mid-cycle (CVE-2024-46981)
    lua_close(lua_);
}

std::optional<std::string> LuaMachine::compile(std::string_view source, const char* chunk) {
    // Lua doesn't verify bytecode, so the source is made to reach the parser, which rejects it.
    const std::string guarded =
        source.starts_with(LUA_SIGNATURE[0]) ? " " + std::string(source) : std::string();
    if (!guarded.empty()) source = guarded;
    if (compile_source(lua_, source, chunk)) return std::nullopt;
    std::string why(string_at(lua_, -1));
    lua_pop(lua_, 1);
    return why;
}

void LuaMachine::push_words(std::span<const std::string_view> words) {
    lua_createtable(lua_, static_cast<int>(words.size()), 0);
    for (size_t i = 0; i < words.size(); ++i) {
        push_string(lua_, words[i]);
        lua_rawseti(lua_, -2, static_cast<int>(i) + 1);
    }
}

std::optional<LuaMachine::Failure> LuaMachine::call(int arguments, int results, ScriptHost& host) {
    state_.host = &host;
    state_.protocol = 2;
    if (const auto seed = host.random_seed()) std::memcpy(state_.random, &*seed, sizeof state_.random);
    const HostPolling polling(lua_, host);
    const int function = lua_gettop(lua_) - arguments;
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, error_handler_);
    lua_insert(lua_, function);
    memory_.enforce_limit(true);
    const bool failed = lua_pcall(lua_, arguments, results, function) != 0;
    memory_.enforce_limit(false);
    state_.host = nullptr;
    lua_remove(lua_, function);
    std::optional<Failure> failure;
    if (failed) failure = take_failure();
    tidy(failed);
    return failure;
}

LuaMachine::Failure LuaMachine::take_failure() {
    Failure failure;
    if (lua_istable(lua_, -1)) {
        const int table = lua_gettop(lua_);
        failure.text = raw_field(lua_, table, "err");
        failure.place = raw_field(lua_, table, "place");
    } else {
        // Out of memory, or an error within describe_error().
        failure.text =
            fmt::format("ERR {}", lua_type(lua_, -1) == LUA_TSTRING ? string_at(lua_, -1) : "unknown error");
    }
    lua_pop(lua_, 1);
    return failure;
}

void LuaMachine::tidy(bool failed) {
    if (std::exchange(state_.has_tuned_collector, false)) {
        lua_gc(lua_, LUA_GCSETPAUSE, LUAI_GCPAUSE);
        lua_gc(lua_, LUA_GCSETSTEPMUL, LUAI_GCMUL);
        lua_gc(lua_, LUA_GCRESTART, 0);
    }
    // A failed script's garbage would count against the next script.
    if (failed && used_bytes() > memory_.limit_bytes() / 2)
        collect_garbage();
    else if (++calls_ % kCallsBetweenCollections == 0)
        lua_gc(lua_, LUA_GCSTEP, kCollectionStepKb);
}

bool LuaMachine::has_much_garbage() const {
    return used_bytes() > 2 * live_bytes_ + kToleratedGarbageBytes;
}

void LuaMachine::collect_garbage() {
    // A cycle only halves Lua's string table and its buffer for concatenation, so repeat while that pays.
    size_t before = 0;
    do {
        before = used_bytes();
        lua_gc(lua_, LUA_GCCOLLECT, 0);
    } while (used_bytes() < before - before / 8);
    live_bytes_ = used_bytes();
}

void LuaMachine::run(std::string_view name, int arguments, ScriptHost& host, ReplyWriter& reply) {
    if (const auto failure = call(arguments, 1, host)) {
        const std::string_view text = failure->text;
        reply.error(failure->place.empty()
                        ? std::string(text)
                        : fmt::format("{} script: {}, on {}.", text, name, failure->place));
        return;
    }
    reply_with_value(lua_, reply, state_.protocol == 3, host);
}

}  // namespace torc
