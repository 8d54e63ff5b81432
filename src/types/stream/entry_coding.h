// The bytes of one entry in its stream's list.
//
//   [milliseconds][sequence][number of a set of names][value]...     for each name of the set
//   [milliseconds][sequence][0][number of words][word]...            names and values in turn
//
// Numbers are varints. In the *plain* coding a word is its length and its bytes. Records and the pages of a
// cluster have that coding, since they cross the bus and released versions know no other.
//
// The pages of a single node have the *compact* coding. Its milliseconds count from the stream's base, modulo
// 2^64. A word begins with twice its length, plus one if it is packed. A word is packed if it has only digits
// and the characters ".-:+ /": each then takes four bits, the first of two the lower ones.
//
// Pure functions of bytes that are known to be sound; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/varint.h"
#include "types/common/stream_id.h"

namespace torc {

class EntryCoding {
  public:
    using Words = std::span<const std::string_view>;

    /// The plain coding.
    EntryCoding() = default;
    static EntryCoding compact(uint64_t base_ms) { return EntryCoding(base_ms); }

    bool is_compact() const { return is_compact_; }
    uint64_t base_ms() const { return base_ms_; }

    /// An upper bound of what write() needs.
    static size_t max_bytes(Words words);
    /// `set`: the number of the words' names (stream_names.h), or 0. Returns the end.
    char* write(char* to, StreamId id, size_t set, Words words) const;

    StreamId id_of(std::string_view entry) const {
        const char* at = entry.data();
        const uint64_t ms = base_ms_ + read_varint(at);
        return {ms, read_varint(at)};
    }
    /// Replaces `words` by views of `entry`, of the stream's `names` and of `unpacked`, which is overwritten.
    void read(std::string_view entry, std::string_view names, std::vector<std::string_view>& words,
              std::string& unpacked) const;

  private:
    explicit EntryCoding(uint64_t base_ms) : base_ms_(base_ms), is_compact_(true) {}
    char* write_word(char* to, std::string_view word) const;

    uint64_t base_ms_ = 0;
    bool is_compact_ = false;
};

}  // namespace torc
