// Selects values of a document's canonical JSON text, path after path. A static path copies nothing.
//
// Thread rule: any one thread. select() throws JsonError if the text is damaged or the path is too costly.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "types/json/json_document.h"
#include "types/json/json_path.h"

namespace torc {

class SearchJsonReader {
  public:
    /// Other paths need a copy of the text, which is kept in `scratch`.
    SearchJsonReader(std::string_view text, std::string& scratch);

    /// `visit` returns false to stop. Its items last as long as the text and `scratch`.
    void select(const JsonPath& path, const std::function<bool(JsonItem)>& visit);

  private:
    std::optional<JsonItem> find(const JsonPath& static_path);
    std::optional<JsonItem> member_of_root(std::string_view name);

    std::string_view text_;
    std::string& record_;
    JsonDocument walker_;  // for items that aren't its own

    /// The root's first members, so that not every field scans a vector that stands before it.
    static constexpr size_t kMaxKnownMembers = 64;
    struct Member {
        std::string_view name;
        JsonItem item;
    };
    std::array<Member, kMaxKnownMembers> known_;
    size_t known_count_ = 0;
    JsonItems unknown_;
};

}  // namespace torc
