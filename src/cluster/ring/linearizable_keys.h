// The keys that a ring keeps linearizable (docs/internals/linearizable.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

/// Keys as clients name them, in any database.
struct LinearizableKeys {
    std::vector<std::string> prefixes;  // sorted; the empty one stands for all keys

    bool empty() const { return prefixes.empty(); }
    bool covers_all() const { return !prefixes.empty() && prefixes.front().empty(); }
    bool covers(std::string_view key) const {
        return std::ranges::any_of(prefixes,
                                   [key](const std::string& each) { return key.starts_with(each); });
    }
    friend bool operator==(const LinearizableKeys&, const LinearizableKeys&) = default;
};

enum class KeyLevel : uint8_t {
    leaderless,
    linearizable,
    switching,  // the key's level or group is about to change, and its commands wait
};

}  // namespace torc
