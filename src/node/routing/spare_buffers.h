// Strings that keep their memory between uses, so that copying a small message allocates nothing.
//
// Thread rule: the owner's thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace torc {

class SpareBuffers {
  public:
    std::string copy_of(std::string_view bytes) {
        if (spare_.empty()) return std::string(bytes);
        std::string buffer = std::move(spare_.back());
        spare_.pop_back();
        spare_bytes_ -= buffer.capacity();
        buffer.assign(bytes);
        return buffer;
    }
    void give_back(std::string buffer) {
        if (spare_bytes_ + buffer.capacity() > kMaxSpareBytes) return;
        spare_bytes_ += buffer.capacity();
        spare_.push_back(std::move(buffer));
    }

  private:
    static constexpr size_t kMaxSpareBytes = size_t{1} << 20;

    std::vector<std::string> spare_;
    size_t spare_bytes_ = 0;
};

}  // namespace torc
