// Commands of the load generator that are given as text, such as "SET k:<random> <letters:200>". Spaces
// separate the words, and a word may end in one placeholder:
//
//   <number>, <random>        the count of commands so far; a random number below a limit
//   <number:N>, <random:N>    the same, padded with zeros to N digits
//   <letters:N>, <bytes:N>    N random letters or bytes, at most a million
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

namespace bench {

class CommandPatterns {
  public:
    /// Throws std::runtime_error for an empty pattern or a wrong placeholder. `random_limit` must be above 0.
    CommandPatterns(const std::vector<std::string>& patterns, uint64_t random_limit);

    /// The words of the next command, valid until the next call. The patterns take turns.
    const std::vector<std::string>& next();

  private:
    enum class Placeholder : uint8_t { none, number, random, letters, bytes };
    struct Word {
        std::string prefix;
        Placeholder placeholder = Placeholder::none;
        size_t size = 0;
    };

    static Word parse(const std::string& text);
    void expand(const Word& word, std::string& into);

    const uint64_t random_limit_;
    std::vector<std::vector<Word>> patterns_;
    std::mt19937_64 random_{std::random_device{}()};
    std::string letters_, bytes_;  // values are random slices of these
    uint64_t count_ = 0;
    std::vector<std::string> words_;
};

}  // namespace bench
