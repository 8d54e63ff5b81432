// Splits the value of a TAG field into tags, and trims the white space around each.
//
// Thread rule: any one thread.
#pragma once

#include <string_view>

namespace torc {

class TagSplitter {
  public:
    /// If `separator` is '\0', the whole value is one tag, and isn't trimmed.
    TagSplitter(std::string_view value, char separator) : rest_(value), separator_(separator) {}

    /// Moves to the next tag; false at the end.
    bool next();
    /// A view of the value, so it has its case still. It may be empty.
    std::string_view tag() const { return tag_; }

  private:
    std::string_view rest_, tag_;
    char separator_;
    bool is_done_ = false;
};

}  // namespace torc
