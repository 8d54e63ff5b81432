// Appends many small parts to a string with one check of its capacity, where std::string makes one, and often
// a call, for each.
//
// The string must not be touched, nor any part be a view of it, while the writer lives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"

namespace torc {

class ByteWriter {
  public:
    /// `max_bytes`: an upper bound of all that will be written.
    [[gnu::always_inline]] ByteWriter(std::string& to, size_t max_bytes) : to_(to) {
        const size_t begin = to.size();
        resize(to, begin + max_bytes);
        at_ = to.data() + begin;
    }
    [[gnu::always_inline]] ~ByteWriter() {
        const auto end = static_cast<size_t>(at_ - to_.data());
        TORC_CHECK(end <= to_.size());
        to_.erase(end);
    }
    ByteWriter(const ByteWriter&) = delete;
    ByteWriter& operator=(const ByteWriter&) = delete;

    template <class T>
    void fixed(T value) {
        store_le(at_, value);
        at_ += sizeof value;
    }
    [[gnu::always_inline]] void varint(uint64_t value) { at_ = write_varint(at_, value); }
    void bytes(std::string_view bytes) {
        if (!bytes.empty()) std::memcpy(at_, bytes.data(), bytes.size());
        at_ += bytes.size();
    }
    /// Its length, then its bytes.
    [[gnu::always_inline]] void text(std::string_view text) {
        varint(text.size());
        bytes(text);
    }

  private:
    static void resize(std::string& to, size_t size) {
        to.resize_and_overwrite(size, [size](char*, size_t) { return size; });
    }

    std::string& to_;
    char* at_;
};

}  // namespace torc
