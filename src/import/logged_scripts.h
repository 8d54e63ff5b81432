// The scripts that an append-only file has run so far. Redis up to 6 may log a script once with EVAL and from
// then on with EVALSHA, by which time the server that replays the file may have evicted it.
//
// It keeps the text of every script until the import ends. Thread rule: a value.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace torc {

class LoggedScripts {
  public:
    /// Remembers the script of an EVAL, and turns an EVALSHA of such a script into an EVAL. The words are
    /// then valid for as long as this object is.
    void expand(std::vector<std::string_view>& words);

  private:
    std::unordered_map<std::string, std::string> source_by_sha1_;
};

}  // namespace torc
