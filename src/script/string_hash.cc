#include "script/string_hash.h"

#include <climits>
#include <cstring>
#include <new>

#include "base/check.h"
#include "base/hashing/hash.h"

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5", "the structures below are those of this release");

// Private functions of Lua, which its static library lets us call.
void* luaM_realloc_(lua_State* lua, void* old, size_t old_size, size_t size);
void luaS_resize(lua_State* lua, int buckets);

namespace torc {
namespace {

/// Lua's TString. The bytes and a zero follow it.
struct InternedString {
    InternedString* next;  // in its bucket
    uint8_t type, color, keyword;
    uint32_t hash;
    size_t size;

    char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

/// The first fields of Lua's global_State.
struct GlobalStateHead {
    InternedString** buckets;
    uint32_t string_count;
    int bucket_count;  // a power of two
    lua_Alloc allocate;
    void* allocator;
    uint8_t current_white;

    InternedString*& bucket_of(uint32_t hash) const {
        return buckets[hash & static_cast<uint32_t>(bucket_count - 1)];
    }
};

/// The first fields of lua_State.
struct ThreadHead {
    void* next;
    uint8_t type, color, status;
    void *top, *base;
    GlobalStateHead* global;
};

/// The collector has two whites, which take turns: what has the previous one is garbage that awaits the
/// sweep.
constexpr uint8_t kBothWhites = 3;
/// Lua's own function reads every byte of a shorter string.
constexpr size_t kFirstSampledSize = 32;
/// Up to this size the hash is Redis', so that tables with such keys iterate in the same order as there.
/// Longer strings are rarely keys, and get a hash that is many times faster.
constexpr size_t kLongestBytewiseHash = 256;

GlobalStateHead& global_state_of(lua_State* lua) {
    return *reinterpret_cast<ThreadHead*>(lua)->global;
}

InternedString* find_interned(const GlobalStateHead& global, std::string_view text, uint32_t hash) {
    InternedString* known = global.bucket_of(hash);
    while (known != nullptr && (known->hash != hash || std::string_view(known->bytes(), known->size) != text))
        known = known->next;
    return known;
}

/// Raises Lua's out-of-memory error.
InternedString* intern_long_string(lua_State* lua, std::string_view text) {
    GlobalStateHead& global = global_state_of(lua);
    const uint32_t hash = script_string_hash(text);
    const auto white = static_cast<uint8_t>(global.current_white & kBothWhites);
    if (InternedString* const known = find_interned(global, text, hash)) {
        const bool awaits_sweep = (known->color & (white ^ kBothWhites)) != 0;
        if (awaits_sweep) known->color ^= kBothWhites;
        return known;
    }
    void* const block = luaM_realloc_(lua, nullptr, 0, sizeof(InternedString) + text.size() + 1);
    InternedString*& bucket = global.bucket_of(hash);
    auto* const created = new (block) InternedString{bucket, LUA_TSTRING, white, 0, hash, text.size()};
    std::memcpy(created->bytes(), text.data(), text.size());
    created->bytes()[text.size()] = '\0';
    bucket = created;
    const bool is_crowded = ++global.string_count > static_cast<uint32_t>(global.bucket_count);
    if (is_crowded && global.bucket_count < INT_MAX / 2) luaS_resize(lua, 2 * global.bucket_count);
    return created;
}

}  // namespace

// The two ends of --wrap, by the mangled name of luaS_newlstr(lua_State*, const char*, size_t).
void* lua_intern_string(lua_State* lua, const char* bytes,
                        size_t size) __asm__("__real__Z12luaS_newlstrP9lua_StatePKcm");
void* intern_string(lua_State* lua, const char* bytes,
                    size_t size) __asm__("__wrap__Z12luaS_newlstrP9lua_StatePKcm");

[[gnu::used]] void* intern_string(lua_State* lua, const char* bytes, size_t size) {
    return size < kFirstSampledSize ? lua_intern_string(lua, bytes, size)
                                    : intern_long_string(lua, {bytes, size});
}

uint32_t script_string_hash(std::string_view text) {
    if (text.size() > kLongestBytewiseHash) return static_cast<uint32_t>(hash64(text, 0));
    auto hash = static_cast<uint32_t>(text.size());
    for (size_t i = text.size(); i-- > 0;) hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(text[i]);
    return hash;
}

void check_string_hashing(lua_State* lua) {
    const GlobalStateHead& global = global_state_of(lua);
    void* allocator = nullptr;
    TORC_CHECK(lua_getallocf(lua, &allocator) == global.allocate && allocator == global.allocator);
    for (const std::string_view text :
         {"interned by Lua", "long enough to be interned by this file instead"}) {
        push_string(lua, text);
        InternedString* const found = find_interned(global, text, script_string_hash(text));
        TORC_CHECK(found != nullptr && found->type == LUA_TSTRING && found->bytes() == lua_tostring(lua, -1));
        lua_pop(lua, 1);
    }
}

}  // namespace torc
