// Keys that an import leaves out because Torc lacks their type, kept so that the user can be told their
// names. One thread.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

class LeftOutKeys {
  public:
    /// lines() names so many keys and counts the rest.
    static constexpr size_t kMaxNamed = 1000;

    /// `what`: the type's name, or the command that wrote the key. The first one given for a key stays.
    void add(std::string_view key, std::string_view what) { keys_.emplace(key, what); }
    bool contains(std::string_view key) const { return keys_.contains(key); }
    /// Keys of the same name in different databases count once.
    size_t size() const { return keys_.size(); }

    /// For the log or a terminal: a summary, then a line for each key. None when nothing was left out.
    std::vector<std::string> lines() const;

  private:
    std::map<std::string, std::string, std::less<>> keys_;
};

/// Returns the line for one key.
std::string left_out_line(std::string_view key, std::string_view what);

}  // namespace torc
