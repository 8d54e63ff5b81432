// Compares one element with many. It checks the last bytes first, where numbered names differ, and so rejects
// most without a call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

class ElementMatch {
  public:
    /// `wanted` must outlive this.
    explicit ElementMatch(std::string_view wanted)
        : wanted_(wanted),
          end_(wanted.size() < kEnd ? 0 : load_le<uint64_t>(wanted.data() + wanted.size() - kEnd)) {}

    [[gnu::always_inline]] bool is(const char* element, size_t length) const {
        if (length != wanted_.size()) return false;
        if (length >= kEnd && load_le<uint64_t>(element + length - kEnd) != end_) return false;
        return std::memcmp(element, wanted_.data(), length) == 0;
    }

  private:
    static constexpr size_t kEnd = 8;

    std::string_view wanted_;
    uint64_t end_;
};

}  // namespace torc
