// A base for a class that each command creates and destroys: `new` reuses the memory of the thread's last
// instance. Use it as `class X : ReusedMemory<X>`, and derive nothing from X.
#pragma once

#include <cstddef>
#include <new>
#include <utility>

namespace torc {

template <class Class>
class ReusedMemory {
  public:
    static void* operator new(size_t size) {
        if (void* const kept = std::exchange(left_.memory, nullptr)) return kept;
        return ::operator new(size);
    }
    static void operator delete(void* memory) {
        if (left_.memory == nullptr)
            left_.memory = memory;
        else
            ::operator delete(memory);
    }

  private:
    friend Class;
    ReusedMemory() = default;

    struct Left {
        void* memory = nullptr;
        ~Left() { ::operator delete(memory); }
    };
    static inline thread_local Left left_;
};

}  // namespace torc
