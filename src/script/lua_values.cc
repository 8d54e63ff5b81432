#include "script/lua_values.h"

#include <algorithm>
#include <string>

#include "resp/number.h"
#include "resp/reply_reader.h"
#include "script/interruption.h"

namespace torc {
namespace {

/// Pushes a reply as a Lua value.
class ReplyPusher {
  public:
    ReplyPusher(lua_State* lua, std::string_view bytes) : lua_(lua), reader_(bytes) {}

    void push() {
        luaL_checkstack(lua_, 8, "reply is nested too deeply");
        const ReplyToken token = reader_.next().value_or(ReplyToken());
        switch (token.kind) {
            case '+':
                return push_field("ok", token.text);
            case '-':
                return push_field("err", token.text);
            case ':':
                return lua_pushnumber(lua_, static_cast<lua_Number>(parse_integer(token.text).value_or(0)));
            case '$':
                return token.is_null ? lua_pushboolean(lua_, 0) : push_string(lua_, token.text);
            case '*':
            case '>':
                return token.is_null ? lua_pushboolean(lua_, 0) : push_array(static_cast<int>(token.count));
            case '%':
                return push_map(token.count);
            case '~':
                return push_set(token.count);
            case ',':
                return push_double(token.text);
            case '#':
                return lua_pushboolean(lua_, token.text == "t");
            case '(':
                return push_field("big_number", token.text);
            case '=':
                return push_verbatim(token.text);
            default:
                lua_pushnil(lua_);
        }
    }

  private:
    void push_field(const char* name, std::string_view text) {
        lua_createtable(lua_, 0, 1);
        push_string(lua_, text);
        lua_setfield(lua_, -2, name);
    }
    void push_array(int count) {
        lua_createtable(lua_, count, 0);
        for (int i = 1; i <= count; ++i) {
            push();
            lua_rawseti(lua_, -2, i);
        }
    }
    void push_map(uint64_t count) {
        lua_createtable(lua_, 0, 1);
        lua_newtable(lua_);
        for (uint64_t i = 0; i < count; ++i) {
            push();
            push();
            lua_rawset(lua_, -3);
        }
        lua_setfield(lua_, -2, "map");
    }
    void push_set(uint64_t count) {
        lua_createtable(lua_, 0, 1);
        lua_newtable(lua_);
        for (uint64_t i = 0; i < count; ++i) {
            push();
            lua_pushboolean(lua_, 1);
            lua_rawset(lua_, -3);
        }
        lua_setfield(lua_, -2, "set");
    }
    void push_double(std::string_view head) {
        lua_createtable(lua_, 0, 1);
        lua_pushnumber(lua_, parse_double(head).value_or(0));
        lua_setfield(lua_, -2, "double");
    }
    void push_verbatim(std::string_view text) {
        lua_createtable(lua_, 0, 1);
        lua_createtable(lua_, 0, 2);
        push_string(lua_, text.substr(0, 3));
        lua_setfield(lua_, -2, "format");
        push_string(lua_, text.substr(4));
        lua_setfield(lua_, -2, "string");
        lua_setfield(lua_, -2, "verbatim_string");
    }

    lua_State* lua_;
    ReplyReader reader_;
};

/// Writes values as replies. A small value can make a huge one, since tables may share their elements and
/// contain themselves. So the writer stops at the reply's bound, and polls the host as a script does.
class ValueWriter {
  public:
    ValueWriter(lua_State* lua, ReplyWriter& reply, bool resp3, ScriptHost& host)
        : lua_(lua), reply_(reply), resp3_(resp3), host_(host) {}

    /// The error with which the host has stopped the writer; null if it hasn't.
    const char* stop_reason() const { return stop_reason_; }

    /// Pops the top value and writes it.
    void write() {
        count_steps(1);
        if (lua_checkstack(lua_, 8) == 0) {
            lua_pop(lua_, 1);
            return reply_.error("ERR reached lua stack limit");
        }
        switch (lua_type(lua_, -1)) {
            case LUA_TSTRING:
                reply_.bulk(string_at(lua_, -1));
                break;
            case LUA_TBOOLEAN:
                write_boolean(lua_toboolean(lua_, -1) != 0);
                break;
            case LUA_TNUMBER:
                reply_.integer(integer_of(lua_tonumber(lua_, -1)));
                break;
            case LUA_TTABLE:
                write_table();
                break;
            default:
                reply_.null();
        }
        lua_pop(lua_, 1);
    }

  private:
    bool has_stopped() const { return stop_reason_ != nullptr || reply_.overflowed(); }
    /// A step is an element, or the time it takes to write one.
    void count_steps(size_t steps) {
        constexpr size_t kStepsBetweenPolls = 100'000;
        steps_ += steps;
        if (steps_ < kStepsBetweenPolls || has_stopped()) return;
        steps_ = 0;
        stop_reason_ = reason_to_stop(host_);
    }
    /// Counts the work of putting a header in front of all since `mark`. False if the writer has stopped.
    bool may_insert_header(size_t mark) {
        constexpr size_t kBytesMovedPerStep = 256;
        if (!has_stopped()) count_steps((reply_.position() - mark) / kBytesMovedPerStep);
        return !has_stopped();
    }
    void write_boolean(bool value) {
        if (resp3_)
            reply_.boolean(value);
        else
            value ? reply_.integer(1) : reply_.null();
    }
    /// Returns the top string without line breaks, which would end the reply early.
    std::string one_line() {
        std::string text(string_at(lua_, -1));
        std::ranges::replace_if(text, [](char c) { return c == '\r' || c == '\n'; }, ' ');
        return text;
    }
    /// Pushes the field, if it has this type.
    bool has(const char* name, int type) {
        lua_pushstring(lua_, name);
        lua_rawget(lua_, -2);
        if (lua_type(lua_, -1) == type) return true;
        lua_pop(lua_, 1);
        return false;
    }
    void write_table() {
        if (has("err", LUA_TSTRING)) {
            std::string_view text = string_at(lua_, -1);
            if (text.starts_with('-')) text.remove_prefix(1);
            reply_.error(text.empty() ? "ERR " : text);
        } else if (has("ok", LUA_TSTRING)) {
            reply_.simple(one_line());
        } else if (has("double", LUA_TNUMBER)) {
            reply_.double_(lua_tonumber(lua_, -1));
        } else if (has("big_number", LUA_TSTRING)) {
            reply_.big_number(one_line());
        } else if (has("map", LUA_TTABLE)) {
            return write_pairs(true);
        } else if (has("set", LUA_TTABLE)) {
            return write_pairs(false);
        } else if (has("verbatim_string", LUA_TTABLE)) {
            return write_verbatim();
        } else {
            return write_array();
        }
        lua_pop(lua_, 1);
    }
    void write_array() {
        const size_t mark = reply_.begin_deferred();
        size_t count = 0;
        for (;; ++count) {
            lua_rawgeti(lua_, -1, static_cast<int>(count) + 1);
            if (lua_isnil(lua_, -1) || has_stopped()) break;
            write();
        }
        lua_pop(lua_, 1);
        if (may_insert_header(mark)) reply_.end_deferred_array(mark, count);
    }
    /// Pops a table and writes its keys, or its keys and values.
    void write_pairs(bool with_values) {
        const size_t mark = reply_.begin_deferred();
        size_t count = 0;
        for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; ++count) {
            if (has_stopped()) return lua_pop(lua_, 3);
            lua_pushvalue(lua_, -2);
            write();
            with_values ? write() : lua_pop(lua_, 1);
        }
        lua_pop(lua_, 1);
        if (!may_insert_header(mark)) return;
        with_values ? reply_.end_deferred_map(mark, count) : reply_.end_deferred_set(mark, count);
    }
    void write_verbatim() {
        lua_pushliteral(lua_, "format");
        lua_rawget(lua_, -2);
        lua_pushliteral(lua_, "string");
        lua_rawget(lua_, -3);
        reply_.verbatim(string_at(lua_, -2).size() == 3 ? string_at(lua_, -2) : "txt", string_at(lua_, -1));
        lua_pop(lua_, 3);
    }

    lua_State* lua_;
    ReplyWriter& reply_;
    bool resp3_;
    ScriptHost& host_;
    size_t steps_ = 0;  // since the last poll
    const char* stop_reason_ = nullptr;
};

}  // namespace

void push_reply(lua_State* lua, std::string_view bytes) {
    ReplyPusher(lua, bytes).push();
}

void reply_with_value(lua_State* lua, ReplyWriter& reply, bool resp3, ScriptHost& host) {
    const size_t start = reply.position();
    ValueWriter writer(lua, reply, resp3, host);
    writer.write();
    if (writer.stop_reason() == nullptr) return;
    reply.rewind(start);
    reply.error(writer.stop_reason());
}

}  // namespace torc
