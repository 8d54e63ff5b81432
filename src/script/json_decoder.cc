// cjson.decode. A zero byte ends the text, so looking ahead needs no bounds checks.
#include <strings.h>

#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <string>

#include "base/text/ascii.h"
#include "base/text/utf8.h"
#include "script/json.h"
#include "script/script_memory.h"

namespace torc {
namespace {

/// Is this the start of a number that strtod() reads and JSON forbids?
bool is_nonstandard_number(const char* at) {
    if (*at == '+') return true;
    if (*at == '-') ++at;
    if (*at == '0') return at[1] == 'x' || at[1] == 'X' || is_decimal_digit(at[1]);
    return ::strncasecmp(at, "inf", 3) == 0 || ::strncasecmp(at, "nan", 3) == 0;
}

/// The UTF-16 code unit of the escape "\uXXXX" at `at`.
std::optional<uint32_t> escaped_code_unit(const char* at) {
    if (at[0] != '\\' || at[1] != 'u') return std::nullopt;
    uint32_t unit = 0;
    const char* const digits = at + 2;
    if (std::from_chars(digits, digits + ::strnlen(digits, 4), unit, 16).ptr - digits != 4)
        return std::nullopt;
    return unit;
}

class JsonDecoder {
  public:
    JsonDecoder(lua_State* lua, const char* text, const JsonOptions& options)
        : lua_(lua), options_(options), text_(text), at_(text), unescaped_(lua) {}

    void push_document() {
        push_value(0);
        expect('\0', "the end");
    }

  private:
    /// The first byte of the next token, which is not consumed.
    char peek() {
        while (*at_ == ' ' || *at_ == '\n' || *at_ == '\t' || *at_ == '\r') ++at_;
        return *at_;
    }
    bool accept(char token) {
        if (peek() != token) return false;
        ++at_;
        return true;
    }
    void expect(char token, const char* expected) {
        if (!accept(token)) refuse_token(expected);
    }

    // ---- values. `depth` counts the arrays and objects around them.

    void push_value(int depth) {
        if (accept('{')) return push_object(depth + 1);
        if (accept('[')) return push_array(depth + 1);
        if (name_of_punctuation(*at_) != nullptr) refuse_token("value");
        push_scalar("value");
    }

    void open_table(int depth, int stack_slots) {
        if (depth > options_.decode_max_depth || lua_checkstack(lua_, stack_slots) == 0)
            luaL_error(lua_, "Found too many nested data structures (%d) at character %s", depth,
                       std::to_string(at_ - text_).c_str());
        lua_newtable(lua_);
    }

    void push_object(int depth) {
        open_table(depth, 3);
        if (accept('}')) return;
        do {
            if (peek() != '"') refuse_token("object key string");
            push_text("object key string");
            expect(':', "colon");
            push_value(depth);
            lua_rawset(lua_, -3);
        } while (accept(','));
        expect('}', "comma or object end");
    }

    void push_array(int depth) {
        open_table(depth, 2);
        if (accept(']')) return;
        int length = 0;
        do {
            push_value(depth);
            lua_rawseti(lua_, -2, ++length);
        } while (accept(','));
        expect(']', "comma or array end");
    }

    // ---- tokens. `expected` is for the error, if the token is malformed.

    bool accept_word(std::string_view word) {
        if (std::strncmp(at_, word.data(), word.size()) != 0) return false;
        at_ += word.size();
        return true;
    }

    void push_scalar(const char* expected) {
        if (*at_ == '"') return push_text(expected);
        if (*at_ == '-' || is_decimal_digit(*at_)) return push_number(expected);
        if (accept_word("true")) return lua_pushboolean(lua_, 1);
        if (accept_word("false")) return lua_pushboolean(lua_, 0);
        if (accept_word("null")) return lua_pushlightuserdata(lua_, nullptr);
        if (options_.decode_invalid_numbers == JsonOptions::kOff || !is_nonstandard_number(at_))
            refuse(expected, "invalid token");
        push_number(expected);
    }

    void push_number(const char* expected) {
        char* end = nullptr;
        const double number = std::strtod(at_, &end);
        if (end == at_ ||
            (options_.decode_invalid_numbers == JsonOptions::kOff && is_nonstandard_number(at_)))
            refuse(expected, "invalid number");
        at_ = end;
        lua_pushnumber(lua_, number);
    }

    void push_text(const char* expected) {
        unescaped_.clear();
        for (++at_;;) {
            const std::string_view plain(at_, std::strcspn(at_, "\"\\"));
            at_ += plain.size();
            if (*at_ == '\0') refuse(expected, "unexpected end of string");
            if (*at_ == '\\') {
                unescaped_.append(plain);
                at_[1] == 'u' ? take_unicode_escape(expected) : take_escape(expected);
                continue;
            }
            ++at_;
            if (unescaped_.empty()) return push_string(lua_, plain);
            unescaped_.append(plain);
            return unescaped_.push_result();
        }
    }

    void take_escape(const char* expected) {
        constexpr std::string_view kLetters = "\"\\/bfnrt", kBytes = "\"\\/\b\f\n\r\t";
        const size_t which = kLetters.find(at_[1]);
        if (which == std::string_view::npos) return refuse(expected, "invalid escape code");
        unescaped_.push_back(kBytes[which]);
        at_ += 2;
    }

    /// One escape, or two for a surrogate pair (RFC 8259, section 7).
    void take_unicode_escape(const char* expected) {
        constexpr uint32_t kHigh = 0xd800, kLow = 0xdc00, kEnd = 0xe000;
        constexpr ptrdiff_t kEscapeBytes = 6;
        const std::optional<uint32_t> first = escaped_code_unit(at_);
        if (!first) return refuse(expected, "invalid unicode escape code");
        if (*first < kHigh || *first >= kEnd) {
            append_utf8(unescaped_, *first);
            at_ += kEscapeBytes;
            return;
        }
        const uint32_t second = escaped_code_unit(at_ + kEscapeBytes).value_or(0);
        if (*first >= kLow || second < kLow || second >= kEnd)
            refuse(expected, "invalid unicode escape code");
        append_utf8(unescaped_, 0x10000 + ((*first - kHigh) << 10) + (second - kLow));
        at_ += 2 * kEscapeBytes;
    }

    // ---- errors

    /// Null if no token consists of this byte alone.
    static const char* name_of_punctuation(char byte) {
        switch (byte) {
            case '{':
                return "T_OBJ_BEGIN";
            case '}':
                return "T_OBJ_END";
            case '[':
                return "T_ARR_BEGIN";
            case ']':
                return "T_ARR_END";
            case ':':
                return "T_COLON";
            case ',':
                return "T_COMMA";
            case '\0':
                return "T_END";
            default:
                return nullptr;
        }
    }

    /// The next token is out of place. The error names its kind, or what is wrong with it.
    void refuse_token(const char* expected) {
        if (const char* const name = name_of_punctuation(*at_)) return refuse(expected, name);
        const char* const start = at_;
        push_scalar(expected);
        at_ = start;
        const int type = lua_type(lua_, -1);
        lua_pop(lua_, 1);
        refuse(expected, type == LUA_TSTRING    ? "T_STRING"
                         : type == LUA_TNUMBER  ? "T_NUMBER"
                         : type == LUA_TBOOLEAN ? "T_BOOLEAN"
                                                : "T_NULL");
    }

    void refuse(const char* expected, const char* found) {
        luaL_error(lua_, "Expected %s but found %s at character %s", expected, found,
                   std::to_string(at_ - text_ + 1).c_str());
    }

    lua_State* lua_;
    const JsonOptions& options_;
    const char* const text_;
    const char* at_;
    ScriptBuffer unescaped_;  // of the string that is being read
};

}  // namespace

void push_json_value(lua_State* lua, std::string_view text, const JsonOptions& options) {
    if (text.size() >= 2 && text.substr(0, 2).contains('\0'))
        luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    JsonDecoder(lua, text.data(), options).push_document();
}

}  // namespace torc
