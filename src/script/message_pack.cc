// The `cmsgpack` library: MessagePack (github.com/msgpack/msgpack, spec.md), the shortest form of each value.
// A table whose keys are 1 to n is an array, any other a map; what is nested deeper than 16 tables is nil.
#include <bit>
#include <cmath>
#include <cstdint>

#include "script/sandbox.h"
#include "script/script_memory.h"

namespace torc {
namespace {

constexpr int kMaxNesting = 16;

/// Packs into one buffer, and raises an error when that exceeds the script's memory.
class Packer {
  public:
    Packer(lua_State* lua, ScriptBuffer& out) : lua_(lua), out_(out) {}

    /// Lua's stack has room for that: see pack().
    static constexpr int kSlots = 4 * (kMaxNesting + 1);

    void add(int index, int depth = 0) {
        switch (lua_type(lua_, index)) {
            case LUA_TNUMBER:
                return add_number(lua_tonumber(lua_, index));
            case LUA_TBOOLEAN:
                return add_big(lua_toboolean(lua_, index) != 0 ? 0xc3 : 0xc2, 1);
            case LUA_TSTRING: {
                const std::string_view text = string_at(lua_, index);
                add_size(kString, text.size());
                return out_.append(text);
            }
            case LUA_TTABLE:
                if (depth < kMaxNesting) return add_table(index, depth);
                [[fallthrough]];
            default:
                add_big(0xc0, 1);
        }
    }

  private:
    /// Strings, arrays and maps: their size has a short form and up to three longer ones.
    struct Sized {
        unsigned char fixed;
        size_t fixed_below;
        unsigned char byte;  // 0: there's none
        unsigned char word, long_word;
    };
    static constexpr Sized kString = {0xa0, 32, 0xd9, 0xda, 0xdb};
    static constexpr Sized kArray = {0x90, 16, 0, 0xdc, 0xdd};
    static constexpr Sized kMap = {0x80, 16, 0, 0xde, 0xdf};

    struct Shape {
        size_t fields = 0;
        bool is_array = true;
    };

    void add_big(uint64_t value, unsigned bytes) {
        while (bytes-- > 0) out_.push_back(static_cast<char>(value >> (8 * bytes)));
    }
    void add_head(unsigned char tag, uint64_t value, unsigned bytes) {
        out_.push_back(static_cast<char>(tag));
        add_big(value, bytes);
    }
    void add_integer(int64_t value) {
        const auto bits = static_cast<uint64_t>(value);
        if (value >= 0) {
            if (value <= 127) return add_big(bits, 1);
            if (value <= 0xff) return add_head(0xcc, bits, 1);
            if (value <= 0xffff) return add_head(0xcd, bits, 2);
            if (value <= 0xffffffff) return add_head(0xce, bits, 4);
            return add_head(0xcf, bits, 8);
        }
        if (value >= -32) return add_big(bits, 1);
        if (value >= INT8_MIN) return add_head(0xd0, bits, 1);
        if (value >= INT16_MIN) return add_head(0xd1, bits, 2);
        if (value >= INT32_MIN) return add_head(0xd2, bits, 4);
        add_head(0xd3, bits, 8);
    }
    void add_number(double value) {
        constexpr double kEnd = 9223372036854775808.0;  // 2^63
        if (std::trunc(value) == value && value >= -kEnd && value < kEnd)
            return add_integer(static_cast<int64_t>(value));
        const auto single = static_cast<float>(value);
        if (static_cast<double>(single) == value) return add_head(0xca, std::bit_cast<uint32_t>(single), 4);
        add_head(0xcb, std::bit_cast<uint64_t>(value), 8);
    }
    void add_size(const Sized& kind, size_t size) {
        if (size < kind.fixed_below) return add_big(kind.fixed | size, 1);
        if (size <= 0xff && kind.byte != 0) return add_head(kind.byte, size, 1);
        if (size <= 0xffff) return add_head(kind.word, size, 2);
        add_head(kind.long_word, size, 4);
    }

    Shape shape_of(int table) {
        Shape shape;
        double highest = 0;
        for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
            ++shape.fields;
            const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
            shape.is_array &= key >= 1 && std::trunc(key) == key;
            highest = key > highest ? key : highest;
        }
        shape.is_array &= highest == static_cast<double>(shape.fields);
        return shape;
    }
    void add_table(int table, int depth) {
        const Shape shape = shape_of(table);
        add_size(shape.is_array ? kArray : kMap, shape.fields);
        if (shape.is_array) {
            for (size_t i = 1; i <= shape.fields; ++i) {
                lua_rawgeti(lua_, table, static_cast<int>(i));
                add(lua_gettop(lua_), depth + 1);
                lua_pop(lua_, 1);
            }
            return;
        }
        for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
            add(lua_gettop(lua_) - 1, depth + 1);
            add(lua_gettop(lua_), depth + 1);
        }
    }

    lua_State* lua_;
    ScriptBuffer& out_;
};

/// cmsgpack.pack(values...)
int pack(lua_State* lua) {
    const int values = lua_gettop(lua);
    luaL_argcheck(lua, values != 0, 0, "MessagePack pack needs input.");
    luaL_checkstack(lua, Packer::kSlots, "in cmsgpack.pack");
    ScriptBuffer packed(lua);
    Packer packer(lua, packed);
    for (int i = 1; i <= values; ++i) packer.add(i);
    packed.push_result();
    return 1;
}

/// Decodes values from untrusted bytes.
class Unpacker {
  public:
    Unpacker(lua_State* lua, const char* bytes, size_t size) : lua_(lua), at_(bytes), left_(size) {}

    size_t left() const { return left_; }

    void push(int depth = 0) {
        luaL_checkstack(lua_, 4, "in cmsgpack.unpack");
        if (depth > kDeepest) luaL_error(lua_, "Bad data format in input.");
        const auto tag = static_cast<unsigned char>(*take(1));
        if (tag < 0x80) return lua_pushnumber(lua_, tag);
        if (tag < 0x90) return push_map(tag & 0x0f, depth);
        if (tag < 0xa0) return push_array(tag & 0x0f, depth);
        if (tag < 0xc0) return push_text(tag & 0x1f);
        if (tag >= 0xe0) return lua_pushnumber(lua_, static_cast<signed char>(tag));
        push_long(tag, depth);
    }

  private:
    static constexpr int kDeepest = 1000;

    const char* take(size_t size) {
        if (size > left_) luaL_error(lua_, "Missing bytes in input.");
        const char* const piece = at_;
        at_ += size;
        left_ -= size;
        return piece;
    }
    uint64_t big(size_t size) {
        const char* const bytes = take(size);
        uint64_t value = 0;
        for (size_t i = 0; i < size; ++i) value = value << 8 | static_cast<unsigned char>(bytes[i]);
        return value;
    }
    void push_signed(size_t size) {
        const auto unused = static_cast<unsigned>(64 - 8 * size);
        lua_pushnumber(lua_, static_cast<double>(static_cast<int64_t>(big(size) << unused) >> unused));
    }
    void push_text(size_t size) {
        const char* const text = take(size);
        lua_pushlstring(lua_, text, size);
    }
    void push_array(size_t size, int depth) {
        lua_newtable(lua_);
        for (size_t i = 1; i <= size; ++i) {
            push(depth + 1);
            lua_rawseti(lua_, -2, static_cast<int>(i));
        }
    }
    void push_map(size_t size, int depth) {
        lua_newtable(lua_);
        for (size_t i = 0; i < size; ++i) {
            push(depth + 1);
            if (lua_isnil(lua_, -1)) luaL_error(lua_, "Bad data format in input.");
            push(depth + 1);
            lua_rawset(lua_, -3);
        }
    }
    void push_long(unsigned char tag, int depth) {
        switch (tag) {
            case 0xc0:
                return lua_pushnil(lua_);
            case 0xc2:
            case 0xc3:
                return lua_pushboolean(lua_, tag & 1);
            case 0xca:
                return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(big(4))));
            case 0xcb:
                return lua_pushnumber(lua_, std::bit_cast<double>(big(8)));
            case 0xcc:
            case 0xcd:
            case 0xce:
            case 0xcf:
                return lua_pushnumber(lua_, static_cast<double>(big(size_t{1} << (tag - 0xcc))));
            case 0xd0:
            case 0xd1:
            case 0xd2:
            case 0xd3:
                return push_signed(size_t{1} << (tag - 0xd0));
            case 0xc4:
            case 0xc5:
            case 0xc6:
                return push_text(big(size_t{1} << (tag - 0xc4)));
            case 0xd9:
            case 0xda:
            case 0xdb:
                return push_text(big(size_t{1} << (tag - 0xd9)));
            case 0xdc:
            case 0xdd:
                return push_array(big(tag == 0xdc ? 2 : 4), depth);
            case 0xde:
            case 0xdf:
                return push_map(big(tag == 0xde ? 2 : 4), depth);
            default:
                luaL_error(lua_, "Bad data format in input.");
        }
    }

    lua_State* lua_;
    const char* at_;
    size_t left_;
};

/// Decodes up to `max_count` values from `offset` on, or all for 0. With a limit, the first result is the
/// next offset, or -1 at the end.
int unpack_from(lua_State* lua, size_t max_count, lua_Integer offset) {
    size_t size = 0;
    const char* const bytes = luaL_checklstring(lua, 1, &size);
    if (offset < 0 || static_cast<size_t>(offset) > size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset),
                          static_cast<int>(size));
    Unpacker unpacker(lua, bytes + offset, size - static_cast<size_t>(offset));
    lua_settop(lua, 1);
    if (max_count != 0) lua_pushinteger(lua, 0);
    size_t count = 0;
    for (; unpacker.left() != 0 && (max_count == 0 || count < max_count); ++count) unpacker.push();
    if (max_count == 0) return static_cast<int>(count);
    lua_pushinteger(lua, unpacker.left() == 0 ? -1 : static_cast<lua_Integer>(size - unpacker.left()));
    lua_replace(lua, 2);
    return static_cast<int>(count) + 1;
}

int unpack(lua_State* lua) {
    return unpack_from(lua, 0, 0);
}
int unpack_one(lua_State* lua) {
    return unpack_from(lua, 1, luaL_optinteger(lua, 2, 0));
}
int unpack_limit(lua_State* lua) {
    const lua_Integer max_count = luaL_checkinteger(lua, 2);
    const lua_Integer offset = luaL_optinteger(lua, 3, 0);
    if (max_count < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                          static_cast<int>(offset), static_cast<int>(lua_objlen(lua, 1)));
    return unpack_from(lua, static_cast<size_t>(max_count), offset);
}

}  // namespace

void push_message_pack(lua_State* lua) {
    constexpr luaL_Reg kPackFunctions[] = {
        {"pack", pack}, {"unpack", unpack}, {"unpack_one", unpack_one}, {"unpack_limit", unpack_limit}, {}};
    lua_newtable(lua);
    luaL_register(lua, nullptr, kPackFunctions);
}

}  // namespace torc
