// The `struct` library: numbers and strings as bytes, by a format.
//
//   > big-endian, < little-endian, = as this machine (the first state)     !n  align to n bytes, up to 16
//   b B h H l L i I   signed and unsigned integers of 1, 2, 8 and 4 bytes; iN, IN: of N     T size_t
//   f d   numbers    s   a string up to a zero byte    cN  N bytes; c0: as many as the number before says x
//   a zero byte
#include <algorithm>
#include <bit>
#include <cctype>
#include <cstdint>
#include <cstring>

#include "script/sandbox.h"

namespace torc {
namespace {

constexpr size_t kMaxIntegerBytes = 32;

/// Goes through a format, option by option.
class Format {
  public:
    Format(lua_State* lua, const char* text) : lua_(lua), at_(text) {}

    struct Option {
        char kind;
        size_t size;
        size_t padding;  // zero bytes in front, to align it
    };

    /// False at the end. `offset`: bytes so far.
    bool next(size_t offset, Option& option) {
        for (; *at_ != 0; ++at_) {
            if (*at_ == '>' || *at_ == '<' || *at_ == '=') {
                big_ = *at_ == '>';
            } else if (*at_ == '!') {
                ++at_;
                align_ = number(8);
                --at_;
                if (align_ == 0 || align_ > 16 || !std::has_single_bit(align_))
                    luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(align_));
            } else if (*at_ != ' ') {
                break;
            }
        }
        if (*at_ == 0) return false;
        option.kind = *at_++;
        option.size = size_of(option.kind);
        const size_t unit = option.size < align_ ? option.size : align_;
        const bool aligned = std::strchr("bBhHlLiITfd", option.kind) != nullptr && unit > 1;
        option.padding = aligned ? (unit - offset % unit) % unit : 0;
        return true;
    }
    bool big() const { return big_; }

  private:
    size_t number(size_t otherwise) {
        if (std::isdigit(static_cast<unsigned char>(*at_)) == 0) return otherwise;
        size_t value = 0;
        for (; std::isdigit(static_cast<unsigned char>(*at_)) != 0; ++at_) {
            value = value * 10 + static_cast<size_t>(*at_ - '0');
            if (value > INT32_MAX) luaL_error(lua_, "integral size overflow");
        }
        return value;
    }
    size_t size_of(char kind) {
        switch (kind) {
            case 'b':
            case 'B':
            case 'x':
                return 1;
            case 'h':
            case 'H':
                return 2;
            case 'f':
                return 4;
            case 'l':
            case 'L':
            case 'T':
            case 'd':
                return 8;
            case 'i':
            case 'I': {
                const size_t size = number(4);
                if (size == 0 || size > kMaxIntegerBytes)
                    luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                               static_cast<int>(kMaxIntegerBytes));
                return size;
            }
            case 'c':
                return number(1);
            case 's':
                return 0;
            default:
                lua_pushfstring(lua_, "invalid format option '%c'", kind);
                luaL_argerror(lua_, 1, lua_tostring(lua_, -1));
                return 0;
        }
    }

    lua_State* lua_;
    const char* at_;
    bool big_ = false;
    size_t align_ = 1;
};

void put_integer(char* to, uint64_t value, size_t size, bool big) {
    for (size_t i = 0; i < size; ++i)
        to[big ? size - 1 - i : i] = i < 8 ? static_cast<char>(value >> (8 * i)) : '\0';
}

uint64_t get_integer(const char* from, size_t size, bool big) {
    uint64_t value = 0;
    for (size_t i = 0; i < std::min<size_t>(size, 8); ++i)
        value |= static_cast<uint64_t>(static_cast<unsigned char>(from[big ? size - 1 - i : i])) << (8 * i);
    return value;
}

uint64_t integer_argument(lua_State* lua, int index) {
    const double number = luaL_checknumber(lua, index);
    constexpr double kSignedEnd = 9223372036854775808.0;  // 2^63
    if (number >= kSignedEnd && number < 2 * kSignedEnd) return static_cast<uint64_t>(number);
    return static_cast<uint64_t>(integer_of(number));
}

/// struct.pack(format, values...)
int pack_struct(lua_State* lua) {
    Format format(lua, luaL_checkstring(lua, 1));
    lua_pushnil(lua);  // the value that is missing
    luaL_Buffer out;
    luaL_buffinit(lua, &out);
    size_t offset = 0;
    int argument = 2;
    for (Format::Option option{}; format.next(offset, option);) {
        for (size_t i = 0; i < option.padding; ++i) luaL_addchar(&out, 0);
        offset += option.padding;
        char bytes[kMaxIntegerBytes] = {};
        if (option.kind == 'x') {
            luaL_addchar(&out, 0);
        } else if (option.kind == 'c' || option.kind == 's') {
            size_t size = 0;
            const char* const text = luaL_checklstring(lua, argument++, &size);
            if (option.kind == 'c' && option.size != 0) {
                luaL_argcheck(lua, size >= option.size, argument, "string too short");
                size = option.size;
            }
            luaL_addlstring(&out, text, size);
            if (option.kind == 's') luaL_addchar(&out, 0);
            option.size = size + (option.kind == 's' ? 1 : 0);
        } else {
            uint64_t value = 0;
            if (option.kind == 'f')
                value = std::bit_cast<uint32_t>(static_cast<float>(luaL_checknumber(lua, argument++)));
            else if (option.kind == 'd')
                value = std::bit_cast<uint64_t>(luaL_checknumber(lua, argument++));
            else
                value = integer_argument(lua, argument++);
            put_integer(bytes, value, option.size, format.big());
            luaL_addlstring(&out, bytes, option.size);
        }
        offset += option.size;
    }
    luaL_pushresult(&out);
    return 1;
}

void push_number(lua_State* lua, char kind, uint64_t bits, size_t size) {
    if (kind == 'f') return lua_pushnumber(lua, std::bit_cast<float>(static_cast<uint32_t>(bits)));
    if (kind == 'd') return lua_pushnumber(lua, std::bit_cast<double>(bits));
    if (std::islower(static_cast<unsigned char>(kind)) == 0)
        return lua_pushnumber(lua, static_cast<double>(bits));
    const auto unused = static_cast<unsigned>(64 - 8 * std::min<size_t>(size, 8));
    lua_pushnumber(lua, static_cast<double>(static_cast<int64_t>(bits << unused) >> unused));
}

/// struct.unpack(format, bytes [, position]): the values, and where the rest begins.
int unpack_struct(lua_State* lua) {
    Format format(lua, luaL_checkstring(lua, 1));
    size_t size = 0;
    const char* const bytes = luaL_checklstring(lua, 2, &size);
    const lua_Integer position = luaL_optinteger(lua, 3, 1);
    luaL_argcheck(lua, position > 0, 3, "offset must be 1 or greater");
    size_t offset = static_cast<size_t>(position) - 1;
    lua_settop(lua, 2);
    for (Format::Option option{}; format.next(offset, option);) {
        offset += option.padding;
        luaL_argcheck(lua, offset <= size && option.size <= size - offset, 2, "data string too short");
        luaL_checkstack(lua, 2, "too many results");
        if (option.kind == 's') {
            const void* const end = std::memchr(bytes + offset, 0, size - offset);
            if (end == nullptr) luaL_error(lua, "unfinished string in data");
            option.size = static_cast<size_t>(static_cast<const char*>(end) - bytes) - offset;
            lua_pushlstring(lua, bytes + offset, option.size++);
        } else if (option.kind == 'c') {
            if (option.size == 0) {
                if (lua_gettop(lua) == 2 || lua_isnumber(lua, -1) == 0)
                    luaL_error(lua, "format 'c0' needs a previous size");
                const double wanted = lua_tonumber(lua, -1);
                lua_pop(lua, 1);
                luaL_argcheck(lua, wanted >= 0 && wanted <= static_cast<double>(size - offset), 2,
                              "data string too short");
                option.size = static_cast<size_t>(wanted);
            }
            lua_pushlstring(lua, bytes + offset, option.size);
        } else if (option.kind != 'x') {
            push_number(lua, option.kind, get_integer(bytes + offset, option.size, format.big()),
                        option.size);
        }
        offset += option.size;
    }
    lua_pushinteger(lua, static_cast<lua_Integer>(offset) + 1);
    return lua_gettop(lua) - 2;
}

/// struct.size(format), for a format without strings.
int size(lua_State* lua) {
    Format format(lua, luaL_checkstring(lua, 1));
    size_t offset = 0;
    for (Format::Option option{}; format.next(offset, option);) {
        if (option.kind == 's') return luaL_argerror(lua, 1, "option 's' has no fixed size");
        if (option.kind == 'c' && option.size == 0)
            return luaL_argerror(lua, 1, "option 'c0' has no fixed size");
        offset += option.padding + option.size;
    }
    lua_pushinteger(lua, static_cast<lua_Integer>(offset));
    return 1;
}

constexpr luaL_Reg kStructFunctions[] = {
    {"pack", pack_struct}, {"unpack", unpack_struct}, {"size", size}, {nullptr, nullptr}};

}  // namespace

void push_struct_library(lua_State* lua) {
    lua_newtable(lua);
    luaL_register(lua, nullptr, kStructFunctions);
}

}  // namespace torc
