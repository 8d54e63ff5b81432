// Reads the options of an FT command from its words.
//
// The first error sticks: from then on no word is left, and the methods return harmless values. So a caller
// reads on, and asks for result() at the end.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

/// A client's word as an error reply may repeat it: printable and short.
std::string word_for_error(std::string_view word);

class OptionWords {
  public:
    explicit OptionWords(std::span<const std::string_view> words) : rest_(words) {}

    bool empty() const { return rest_.empty(); }
    std::span<const std::string_view> rest() const { return rest_; }
    /// Empty behind the last word.
    std::string_view peek(size_t ahead = 0) const { return ahead < rest_.size() ? rest_[ahead] : ""; }
    /// Takes the next word if it is `option` in any case. Errors about values then name that option.
    bool accept(std::string_view option);

    std::string_view take();
    uint64_t take_count(uint64_t min, uint64_t max);
    double take_number(double min, double max);
    /// A count, and so many words.
    std::span<const std::string_view> take_list(uint64_t max_count);
    /// In lower case. It must have a stemmer.
    std::string take_language();

    void refuse(std::string message);
    void refuse_value(std::string_view reason);
    void refuse_unsupported(std::string_view what);
    Result<void> result() const;

  private:
    std::span<const std::string_view> rest_;
    std::string_view option_;
    std::optional<std::string> error_;
};

}  // namespace torc
