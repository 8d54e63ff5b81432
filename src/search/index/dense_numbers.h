// Numbers that are reused, lowest first, so that the arrays which they index stay short and can shrink.
//
// Thread rule: a value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "search/index/btree.h"

namespace torc {

template <class T>
uint64_t bytes_of_column(const std::vector<T>& column) {
    return column.capacity() * sizeof(T);
}

/// Unlike resize(), it grows by a quarter at a time, and gives memory back.
template <class T>
void resize_column(std::vector<T>& column, size_t size, const T& filler = {}) {
    if (size > column.capacity()) column.reserve(size + size / 4);
    column.resize(size, filler);
    if (size < column.capacity() / 2) column.shrink_to_fit();
}

class DenseNumbers {
  public:
    uint32_t next() const { return free_.empty() ? end_ : *free_.begin(); }
    uint32_t take() {
        if (free_.empty()) return end_++;
        const uint32_t number = *free_.begin();
        free_.erase(free_.begin());
        return number;
    }
    void release(uint32_t number) {
        free_.insert(number);
        while (end_ > 0 && free_.erase(end_ - 1) != 0) --end_;
    }
    /// All numbers in use are lower.
    uint32_t end() const { return end_; }
    uint64_t bytes() const { return bytes_of_tree(free_); }

  private:
    absl::btree_set<uint32_t> free_;
    uint32_t end_ = 0;
};

}  // namespace torc
