#include "script/script_memory.h"

#include <cstdlib>

namespace torc {

ScriptMemory& ScriptMemory::of(lua_State* lua) {
    void* self = nullptr;
    lua_getallocf(lua, &self);
    return *static_cast<ScriptMemory*>(self);
}

void* ScriptMemory::allocate(void* self, void* old, size_t old_size, size_t size) {
    auto& memory = *static_cast<ScriptMemory*>(self);
    const size_t others = memory.used_bytes() - old_size;
    void* block = nullptr;
    if (size == 0) {
        std::free(old);
    } else {
        if (memory.is_enforced_ && size > old_size && others + size > memory.limit_bytes_) return nullptr;
        block = old == nullptr ? std::malloc(size) : std::realloc(old, size);  // malloc has a fast path
        if (block == nullptr) return nullptr;
    }
    memory.used_bytes_.store(others + size, std::memory_order_relaxed);
    return block;
}

int raise_out_of_memory(lua_State* lua) {
    lua_pushliteral(lua, "not enough memory");  // Lua keeps this string, so pushing it allocates nothing
    return lua_error(lua);
}

ScriptBuffer::~ScriptBuffer() {
    if (data_ != inline_) ScriptMemory::allocate(&ScriptMemory::of(lua_), data_, capacity_, 0);
}

void ScriptBuffer::push_result() {
    // Lua copies the bytes. Spare capacity must not be the reason why a large copy doesn't fit.
    constexpr size_t kMaxSpareBytes = 64 << 10;
    if (capacity_ - size_ > kMaxSpareBytes) resize(size_ + 1);
    lua_pushlstring(lua_, data_, size_);
}

void ScriptBuffer::grow(size_t more) {
    // The capacity doubles if the limit allows it, and otherwise takes a part of what is left.
    for (size_t spare = capacity_; !resize(size_ + more + spare); spare /= 4)
        if (spare == 0) raise_out_of_memory(lua_);
}

bool ScriptBuffer::resize(size_t capacity) {
    const bool is_inline = data_ == inline_;
    void* const block = ScriptMemory::allocate(&ScriptMemory::of(lua_), is_inline ? nullptr : data_,
                                               is_inline ? 0 : capacity_, capacity);
    if (block == nullptr) return false;
    if (is_inline) std::memcpy(block, inline_, size_);
    data_ = static_cast<char*>(block);
    capacity_ = capacity;
    return true;
}

}  // namespace torc
