// What an import or a replication leaves out of the source's data, kept so that the user can be told. One
// thread.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct LeftOutItem {
    /// `type` is the type's name, or the command that wrote the key.
    static LeftOutItem unsupported_key(std::string_view key, std::string_view type);
    /// A command of a module that Torc lacks, and its first argument, which is usually a key.
    static LeftOutItem unsupported_command(std::string_view command, std::string_view argument);
    /// Data that is no key. `what` is the subject of a sentence, such as `The search index "books"`.
    static LeftOutItem unsupported_data(std::string_view what);
    /// `error` is the target's reply.
    static LeftOutItem refused_key(std::string_view key, std::string_view error);
    static LeftOutItem refused_change(std::string_view error);
    /// For a command of which changes_index() holds, and its first argument.
    static LeftOutItem refused_index(std::string_view command, std::string_view name, std::string_view error);

    std::string line;  // for the log or a terminal
    bool is_key = false;
    std::string key = {};
    bool is_unsupported = false;  // no Torc server could hold it
};

class LeftOut {
  public:
    /// lines() names this many keys and as many other items.
    static constexpr size_t kMaxNamed = 1000;

    LeftOut() = default;
    explicit LeftOut(const LeftOutItem& item) { add(item); }

    /// Returns false if the key or the other item is known already.
    bool add(const LeftOutItem& item);
    /// As add(), for a stream without an end: it ignores all items after the first kMaxNamed.
    bool add_bounded(const LeftOutItem& item) { return size() < kMaxNamed && add(item); }

    bool has_key(std::string_view key) const { return keys_.contains(key); }
    /// Keys of the same name in different databases count once.
    size_t keys() const { return keys_.size(); }
    size_t others() const { return others_.size(); }
    size_t size() const { return keys() + others(); }
    bool is_all_unsupported() const { return is_all_unsupported_; }

    /// Returns a line for each named item, and one that counts the rest.
    std::vector<std::string> lines() const;

  private:
    std::set<std::string, std::less<>> keys_, others_;
    std::vector<std::string> lines_;
    bool is_all_unsupported_ = true;
};

}  // namespace torc
