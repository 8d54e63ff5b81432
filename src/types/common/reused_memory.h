// A base for a class that each command creates and destroys: `new` reuses the memory of the thread's last
// kMostKept instances. Use it as `class X : ReusedMemory<X>`, and derive nothing from X.
#pragma once

#include <array>
#include <cstddef>
#include <new>

namespace torc {

template <class Class, size_t kMostKept = 1>
class ReusedMemory {
  public:
    static void* operator new(size_t size) {
        if (left_.count != 0) return left_.blocks[--left_.count];
        return ::operator new(size);
    }
    static void operator delete(void* memory) {
        if (left_.count < kMostKept)
            left_.blocks[left_.count++] = memory;
        else
            ::operator delete(memory);
    }

  private:
    friend Class;
    ReusedMemory() = default;

    struct Left {
        std::array<void*, kMostKept> blocks{};
        size_t count = 0;
        ~Left() {
            for (size_t i = 0; i < kMostKept && i < count; ++i) ::operator delete(blocks[i]);
        }
    };
    static inline thread_local Left left_;
};

}  // namespace torc
