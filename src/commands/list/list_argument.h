// Looks at keys that must hold lists, and puts them back; with the replies that all list commands share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/call.h"
#include "types/list/list_value.h"

namespace torc {

/// A list, or no key at all: then it's empty.
struct FoundList {
    FoundList() = default;
    FoundList(std::string_view record, PageSet* pages, int64_t expiry_ms)
        : list(record, pages), exists(true), expire_at_ms(expiry_ms) {}

    ListValue list;
    bool exists = false;
    int64_t expire_at_ms = kNoExpiry;
};

/// Null when the key holds another type: the error has been replied. `traces`: see Keyspace::look.
std::optional<FoundList> look_at_list(Call& call, std::string_view key, unsigned traces);
/// For a command that reads the list,
inline std::optional<FoundList> find_list(Call& call, std::string_view key) {
    return look_at_list(call, key, Keyspace::kCounted | Keyspace::kUsed);
}
/// and for one that changes it.
inline std::optional<FoundList> find_list_to_change(Call& call, std::string_view key) {
    return look_at_list(call, key, Keyspace::kUsed);
}

/// After a change: an empty list is no key. `grown`: redis-server looks at its limits differently then.
void store_list(Call& call, std::string_view key, FoundList& found, bool grown);

enum class ListEnd : uint8_t { left, right };
/// LEFT or RIGHT.
std::optional<ListEnd> list_end(std::string_view word);

/// Would redis-server have left its compact encoding?
bool is_quicklist(Call& call, std::string_view key, std::string_view record);

}  // namespace torc
