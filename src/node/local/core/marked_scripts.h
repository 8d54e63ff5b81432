// A set of script names with a fixed size. It never forgets a name, and may take one name for another.
//
// Thread rule: any thread.
#pragma once

#include <array>
#include <atomic>
#include <string_view>

#include "base/hashing/hash.h"

namespace torc {

class MarkedScripts {
  public:
    void add(std::string_view name) { marks_[index_of(name)].store(true, std::memory_order_relaxed); }
    bool may_contain(std::string_view name) const {
        return marks_[index_of(name)].load(std::memory_order_relaxed);
    }

  private:
    static constexpr size_t kMarks = 1024;
    static size_t index_of(std::string_view name) { return hash64(name, 0) % kMarks; }

    std::array<std::atomic<bool>, kMarks> marks_{};
};

}  // namespace torc
