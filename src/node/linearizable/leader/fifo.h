// A queue in one vector. Unlike std::deque it allocates nothing while it is empty, and nothing in steady use.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace torc {

/// References and iterators are valid until the next push() or pop().
template <class Item>
class Fifo {
  public:
    bool empty() const { return items_.empty(); }
    size_t size() const { return items_.size() - first_; }
    Item& front() { return items_[first_]; }
    const Item& front() const { return items_[first_]; }
    auto begin() { return items_.begin() + static_cast<std::ptrdiff_t>(first_); }
    auto begin() const { return items_.begin() + static_cast<std::ptrdiff_t>(first_); }
    auto end() { return items_.end(); }
    auto end() const { return items_.end(); }

    Item& push(Item item) { return items_.emplace_back(std::move(item)); }
    void pop() {
        ++first_;
        if (first_ < items_.size() && (first_ < kMinMoved || first_ < items_.size() / 2)) return;
        items_.erase(items_.begin(), begin());
        first_ = 0;
    }

  private:
    static constexpr size_t kMinMoved = 64;

    std::vector<Item> items_;
    size_t first_ = 0;  // the items before it were popped
};

}  // namespace torc
