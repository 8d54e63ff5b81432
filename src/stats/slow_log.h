// The slow log: the newest commands that took longer than `slowlog-log-slower-than`. The caller decides what
// is slow; this keeps and shortens. The logs of large requests and replies are of this class, too.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/diagnostics.h"

namespace torc {

/// A copy of a command's words, shortened as the slow log keeps them. A small command allocates nothing.
class ShortenedWords {
  public:
    explicit ShortenedWords(Args words);
    std::vector<std::string> strings() const;

  private:
    boost::container::small_vector<char, 192> bytes_;  // each kept word behind the varint of its full length
    size_t omitted_ = 0;                               // words
};

class SlowLog final : public SlowLogView {
  public:
    static constexpr size_t kMaxWords = 32;       // of a command, the last may say how many more there were
    static constexpr size_t kMaxWordBytes = 128;  // of a word, likewise

    /// Any thread. Keeps at most `max_length` entries; 0 keeps none.
    void add(Args words, int64_t amount, int64_t unix_seconds, std::string_view client_address,
             std::string_view client_name, size_t max_length);
    /// The same for the result of ShortenedWords::strings().
    void add_shortened(std::vector<std::string> words, int64_t amount, int64_t unix_seconds,
                       std::string_view client_address, std::string_view client_name, size_t max_length);

    std::vector<SlowLogEntry> newest(size_t count) const override;
    size_t size() const override;
    void reset() override;

  private:
    mutable std::mutex mutex_;
    std::deque<SlowLogEntry> entries_;  // newest first
    uint64_t next_id_ = 0;
};

}  // namespace torc
