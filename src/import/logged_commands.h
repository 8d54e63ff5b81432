// The commands of an append-only file, one by one, without MULTI, EXEC and timestamps. As in Redis, a file
// may end within a command or a transaction, which is then left out whole.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "resp/parser.h"

namespace torc {

class LoggedCommands {
  public:
    /// Commands begin at `begin`. The bytes must outlive it.
    LoggedCommands(std::string_view file, size_t begin) : file_(file), at_(begin) {}

    /// False at the end. corrupt: the error names the place.
    Result<bool> next(std::vector<std::string_view>& words);
    /// The offset of the next command; at the end, the offset of the bytes that are left out.
    size_t position() const { return at_; }
    /// At the end: the file goes on with an incomplete command or transaction.
    bool is_cut_off() const { return at_ < file_.size(); }

  private:
    /// Moves `at` behind the command, if it's whole.
    Result<bool> read_at(size_t& at, std::vector<std::string_view>& words);
    Result<bool> reaches_exec(size_t at);

    std::string_view file_;
    size_t at_;
    RequestParser parser_;
};

/// Whether the bytes behind a snapshot begin like a command or a timestamp.
bool begins_as_logged_command(std::string_view bytes);

/// The scripts that an append-only file has run so far. Redis up to 6 may log a script once with EVAL and
/// from then on with EVALSHA, by which time the server that replays the file may have evicted it.
///
/// It keeps the text of every script until the import ends. Thread rule: a value.
class LoggedScripts {
  public:
    /// Remembers the script of an EVAL, and turns an EVALSHA of such a script into an EVAL. The words are
    /// then valid for as long as this object is.
    void expand(std::vector<std::string_view>& words);

  private:
    std::unordered_map<std::string, std::string> source_by_sha1_;
};

}  // namespace torc
