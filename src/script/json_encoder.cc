// cjson.encode
#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cmath>
#include <cstdint>

#include "script/json.h"
#include "script/script_memory.h"

namespace torc {
namespace {

/// For each byte, the letter that follows the backslash of its escape; 0 if it needs none.
constexpr std::array<char, 256> kJsonEscapes = [] {
    std::array<char, 256> letters{};
    std::fill_n(letters.begin(), 0x20, 'u');
    letters[0x7f] = 'u';
    constexpr std::string_view kBytes = "\"\\/\b\f\n\r\t", kLetters = "\"\\/bfnrt";
    for (size_t i = 0; i < kBytes.size(); ++i) letters[static_cast<uint8_t>(kBytes[i])] = kLetters[i];
    return letters;
}();

class JsonEncoder {
  public:
    JsonEncoder(lua_State* lua, const JsonOptions& options, ScriptBuffer& out)
        : lua_(lua), options_(options), out_(out) {}

    /// Appends the value on top of the stack, which lies inside of `depth` tables.
    void add_value(int depth) {
        const int type = lua_type(lua_, -1);
        if (type == LUA_TSTRING) return add_string(string_at(lua_, -1));
        if (type == LUA_TNUMBER) return add_number(lua_tonumber(lua_, -1));
        if (type == LUA_TTABLE) return add_table(depth + 1);
        if (type == LUA_TBOOLEAN) return out_.append(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
        if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA)
            return out_.append("null");  // the latter: cjson.null
        refuse(type, "type not supported");
    }

  private:
    void refuse(int type, const char* reason) {
        luaL_error(lua_, "Cannot serialise %s: %s", lua_typename(lua_, type), reason);
    }

    void add_string(std::string_view text) {
        out_.push_back('"');
        size_t copied = 0;
        for (size_t i = 0; i < text.size(); ++i) {
            const auto byte = static_cast<uint8_t>(text[i]);
            const char letter = kJsonEscapes[byte];
            if (letter == 0) continue;
            out_.append(text.substr(copied, i - copied));
            copied = i + 1;
            constexpr std::string_view kDigits = "0123456789abcdef";
            const char escape[] = {'\\', letter, '0', '0', kDigits[byte >> 4], kDigits[byte & 15]};
            out_.append({escape, letter == 'u' ? sizeof(escape) : 2});
        }
        out_.append(text.substr(copied));
        out_.push_back('"');
    }

    void add_number(double number) {
        if (!std::isfinite(number)) {
            const int treatment = options_.encode_invalid_numbers;
            if (treatment == JsonOptions::kOff) refuse(LUA_TNUMBER, "must not be NaN or Inf");
            if (treatment == JsonOptions::kAsNull) return out_.append("null");
            if (std::isnan(number)) return out_.append("nan");  // without its sign
        }
        char digits[32];
        const auto written = std::to_chars(digits, digits + sizeof(digits), number,
                                           std::chars_format::general, options_.encode_number_precision);
        out_.append({digits, written.ptr});
    }

    void add_table(int depth) {
        if (depth > options_.encode_max_depth || lua_checkstack(lua_, 3) == 0)
            luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
        const int length = array_length();
        length > 0 ? add_array(length, depth) : add_object(depth);
    }

    /// The highest index of the table on top; 0 if it is to be an object, as an empty table is.
    int array_length() {
        int highest = 0;
        int64_t elements = 0;
        for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; ++elements) {
            const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
            const bool is_index = key >= 1 && key <= INT_MAX && std::floor(key) == key;
            lua_pop(lua_, is_index ? 1 : 2);
            if (!is_index) return 0;
            highest = std::max(highest, static_cast<int>(key));
        }
        const bool is_too_sparse = options_.sparse_ratio > 0 && highest > options_.sparse_safe &&
                                   highest > elements * options_.sparse_ratio;
        if (!is_too_sparse) return highest;
        if (options_.sparse_as_object == JsonOptions::kOff) refuse(LUA_TTABLE, "excessively sparse array");
        return 0;
    }

    void add_array(int length, int depth) {
        for (int done = 0; done < length; ++done) {
            out_.push_back(done == 0 ? '[' : ',');
            lua_rawgeti(lua_, -1, done + 1);
            add_value(depth);
            lua_pop(lua_, 1);
        }
        out_.push_back(']');
    }

    void add_object(int depth) {
        out_.push_back('{');
        lua_pushnil(lua_);
        for (bool is_first = true; lua_next(lua_, -2) != 0; is_first = false) {
            if (!is_first) out_.push_back(',');
            add_key();
            out_.push_back(':');
            add_value(depth);
            lua_pop(lua_, 1);
        }
        out_.push_back('}');
    }

    /// The key lies below its value.
    void add_key() {
        const int type = lua_type(lua_, -2);
        if (type == LUA_TSTRING) return add_string(string_at(lua_, -2));
        if (type != LUA_TNUMBER) refuse(type, "table key must be a number or string");
        out_.push_back('"');
        add_number(lua_tonumber(lua_, -2));
        out_.push_back('"');
    }

    lua_State* lua_;
    const JsonOptions& options_;
    ScriptBuffer& out_;
};

}  // namespace

void push_json_text(lua_State* lua, const JsonOptions& options) {
    ScriptBuffer text(lua);
    JsonEncoder(lua, options, text).add_value(0);
    text.push_result();
}

}  // namespace torc
