// Splits the value of a TEXT field into words, as Redis does.
//
// Blanks, control characters and ASCII punctuation other than `_` separate words. A backslash makes the next
// character part of the word. Stop words are the caller's business, and take no position.
//
// Thread rule: any one thread.
#pragma once

#include <string>
#include <string_view>

namespace torc {

class WordTokenizer {
  public:
    explicit WordTokenizer(std::string_view text = {}) : rest_(text) {}

    /// Begins another text, and keeps the buffers.
    void reset(std::string_view text) { rest_ = text; }
    /// Moves to the next word; false at the end.
    bool next();
    /// In lower case, without escapes, and never empty. It lasts until the next call of next().
    std::string_view word() const { return word_; }

  private:
    std::string_view rest_, word_;
    std::string unescaped_, folded_;
};

/// Removes each backslash that stands before punctuation or white space.
void append_unescaped_word(std::string& out, std::string_view word);

}  // namespace torc
