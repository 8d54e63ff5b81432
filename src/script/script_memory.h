// The memory of one Lua state, bounded by `script-memory-limit`, and buffers that count against it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstring>
#include <string_view>

#include "script/lua.h"

namespace torc {

/// The allocator of a Lua state. One thread at a time, except for used_bytes().
class ScriptMemory {
  public:
    explicit ScriptMemory(size_t limit_bytes) : limit_bytes_(limit_bytes) {}

    /// The allocator of a state that was created with allocate().
    static ScriptMemory& of(lua_State* lua);
    /// A lua_Alloc. Returns null if the limit is enforced and the block would exceed it. Shrinking succeeds.
    static void* allocate(void* self, void* old, size_t old_size, size_t size);

    /// The limit is enforced only while a script runs, because nothing could catch the error at other times.
    void enforce_limit(bool enforced) { is_enforced_ = enforced; }
    size_t limit_bytes() const { return limit_bytes_; }
    size_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }

  private:
    const size_t limit_bytes_;
    std::atomic<size_t> used_bytes_{0};
    bool is_enforced_ = false;
};

/// Thrown for an error in a Lua state that is not running, so that no pcall catches it. Lua would exit the
/// process. A script causes one by resuming a coroutine whose stack cannot grow within the limit.
struct UnprotectedLuaError {};

/// Raises the error that Lua raises when an allocation is refused.
int raise_out_of_memory(lua_State* lua);

/// Bytes that a library function builds for a script. Unlike a luaL_Buffer it leaves Lua's stack alone.
/// Appending raises Lua's out-of-memory error at the limit.
class ScriptBuffer {
  public:
    explicit ScriptBuffer(lua_State* lua) : lua_(lua) {}
    ~ScriptBuffer();
    ScriptBuffer(const ScriptBuffer&) = delete;
    ScriptBuffer& operator=(const ScriptBuffer&) = delete;

    void append(std::string_view bytes) {
        if (bytes.empty()) return;
        if (bytes.size() > capacity_ - size_) grow(bytes.size());
        std::memcpy(data_ + size_, bytes.data(), bytes.size());
        size_ += bytes.size();
    }
    void push_back(char byte) {
        if (size_ == capacity_) grow(1);
        data_[size_++] = byte;
    }
    void clear() { size_ = 0; }
    bool empty() const { return size_ == 0; }
    /// Pushes the bytes onto Lua's stack as a string.
    void push_result();

  private:
    void grow(size_t more);
    bool resize(size_t capacity);

    lua_State* lua_;
    char inline_[512];  // most results need no allocation
    char* data_ = inline_;
    size_t size_ = 0, capacity_ = sizeof(inline_);
};

}  // namespace torc
