// Divides the entries of a page between two new pages, without decoding them. All three have the form
//
//   [layout 1][entries 4][one entry after another]
//
// Thread rule: one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

class EntrySplit {
  public:
    /// `page` must outlive this.
    explicit EntrySplit(std::string_view page)
        : next_(page.data() + kHeader), memory_(std::make_unique_for_overwrite<char[]>(2 * page.size())) {
        halves_[0].bytes = memory_.get();
        halves_[1].bytes = memory_.get() + page.size();
        halves_[0].bytes[0] = halves_[1].bytes[0] = page[0];
    }

    /// Takes the page's next entry, which ends at `end`.
    void take(const char* end, bool moves) {
        Half& half = halves_[moves ? 1 : 0];
        const auto size = static_cast<size_t>(end - next_);
        std::memcpy(half.bytes + half.size, next_, size);
        half.size += size;
        ++half.entries;
        next_ = end;
    }
    /// The views live as long as this does.
    std::string_view kept() { return finish(halves_[0]); }
    std::string_view moved() { return finish(halves_[1]); }

  private:
    static constexpr size_t kCountAt = 1, kHeader = 5;

    struct Half {
        char* bytes = nullptr;
        size_t size = kHeader;
        uint32_t entries = 0;
    };
    static std::string_view finish(const Half& half) {
        store_le(half.bytes + kCountAt, half.entries);
        return {half.bytes, half.size};
    }

    const char* next_;
    std::unique_ptr<char[]> memory_;
    std::array<Half, 2> halves_;
};

}  // namespace torc
