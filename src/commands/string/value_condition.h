// The conditions IFEQ, IFNE, IFDEQ and IFDNE of Redis 8.4.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "commands/call.h"

namespace torc {

/// Returns the reply of DIGEST: XXH3 as 16 hexadecimal digits.
std::string value_digest(std::string_view bytes);

/// The key holds a string or is missing. Reads the pages of a large string only if the lengths are equal.
bool has_string(Call& call, std::string_view key, std::string_view wanted);

class ValueCondition {
  public:
    /// False when the word is none of the four.
    bool take(std::string_view word, std::string_view operand);
    bool is_given() const { return kind_ != Kind::none; }
    /// Checks the form of a digest. Returns false after replying with an error.
    bool is_valid(Call& call) const;
    /// The key holds a string or is missing. A missing key equals no operand.
    bool holds(Call& call, std::string_view key) const;

  private:
    enum class Kind : uint8_t { none, equal, other, equal_digest, other_digest };

    Kind kind_ = Kind::none;
    std::string_view operand_;
};

}  // namespace torc
