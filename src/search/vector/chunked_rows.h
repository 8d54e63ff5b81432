// An array of rows of equal width that grows in chunks, so that growing never copies much or doubles its
// memory. Only the first chunk grows by doubling, which keeps a small array small.
//
// Thread rule: as a standard container.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <vector>

#include "base/memory/allocation.h"

namespace torc {

/// `T` must be trivially copyable.
template <class T>
class ChunkedRows {
  public:
    explicit ChunkedRows(size_t width = 1)
        : width_(width), shift_(std::bit_width(std::max<size_t>(kChunkBytes / (width * sizeof(T)), 1)) - 1) {}

    uint32_t size() const { return size_; }
    size_t width() const { return width_; }
    size_t bytes() const {
        if (chunks_.empty()) return 0;
        return chunks_.size() * allocation_size(chunk_rows_ * width_ * sizeof(T)) +
               chunks_.capacity() * sizeof(Chunk);
    }

    [[gnu::always_inline]] T* row(uint32_t index) { return chunks_[index >> shift_].get() + offset(index); }
    [[gnu::always_inline]] const T* row(uint32_t index) const {
        return chunks_[index >> shift_].get() + offset(index);
    }
    [[gnu::always_inline]] T& operator[](uint32_t index) { return *row(index); }
    [[gnu::always_inline]] const T& operator[](uint32_t index) const { return *row(index); }

    /// Adds a row full of `value`, and returns its index. Other rows may move.
    uint32_t push_back(T value) {
        if (size_ == chunks_.size() * chunk_rows_) grow();
        std::uninitialized_fill_n(row(size_), width_, value);
        return size_++;
    }
    /// The memory is freed with the last row.
    void pop_back() {
        if (--size_ == 0) clear();
    }
    void clear() { *this = ChunkedRows(width_); }

  private:
    static constexpr size_t kChunkBytes = 64 << 10;
    static constexpr std::align_val_t kCacheLine{64};
    struct Free {
        void operator()(T* chunk) const { ::operator delete(chunk, kCacheLine); }
    };
    using Chunk = std::unique_ptr<T, Free>;

    [[gnu::always_inline]] size_t offset(uint32_t index) const {
        return (index & ((1U << shift_) - 1)) * width_;
    }

    [[gnu::noinline]] void grow() {
        const bool is_first = chunk_rows_ < size_t{1} << shift_;
        if (is_first) chunk_rows_ = std::max<size_t>(2 * chunk_rows_, 1);
        Chunk chunk(static_cast<T*>(::operator new(chunk_rows_ * width_ * sizeof(T), kCacheLine)));
        if (is_first && size_ > 0) {
            std::uninitialized_copy_n(row(0), size_ * width_, chunk.get());
            chunks_.clear();
        }
        chunks_.push_back(std::move(chunk));
    }

    std::vector<Chunk> chunks_;
    size_t width_;
    unsigned shift_;
    uint32_t size_ = 0;
    size_t chunk_rows_ = 0;
};

}  // namespace torc
