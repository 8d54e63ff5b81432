// Finds the keys among a command's words by asking a server. Most commands have them at fixed positions,
// which it asks for only once. One thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

class CommandKeys {
  public:
    using Words = std::vector<std::string_view>;
    /// Sends COMMAND INFO or COMMAND GETKEYS, and returns the encoded reply.
    using Ask = std::function<Result<std::string>(const Words&)>;

    /// Returns no keys for a command that the server doesn't know.
    Result<std::vector<std::string>> of(const Words& words, const Ask& ask);

  private:
    struct Positions {
        int64_t first = 0, last = 0, step = 0;  // `first` is 0 if they aren't fixed
    };
    Result<Positions> positions_of(std::string_view name, const Ask& ask);

    std::map<std::string, Positions, std::less<>> positions_;  // by the command's name
};

}  // namespace torc
