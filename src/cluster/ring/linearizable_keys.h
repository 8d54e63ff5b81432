// The keys that a ring keeps linearizable (docs/internals/linearizable.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/wire/cell_name.h"

namespace torc {

/// Keys as clients name them, in any database.
struct LinearizableKeys {
    static constexpr size_t kMaxPrefixes = 64;
    static constexpr size_t kMaxPrefixBytes = 1024;

    std::vector<std::string> prefixes;  // sorted; the empty one stands for all keys

    bool empty() const { return prefixes.empty(); }
    bool covers_all() const { return !prefixes.empty() && prefixes.front().empty(); }
    bool covers(std::string_view key) const {
        return std::ranges::any_of(prefixes,
                                   [key](const std::string& each) { return key.starts_with(each); }) ||
               (!empty() && is_linearizable_lock_table(key));
    }
    /// True if some key with that prefix is covered.
    bool overlaps(std::string_view prefix) const {
        return covers(prefix) || std::ranges::any_of(prefixes, [prefix](const std::string& each) {
                   return each.starts_with(prefix);
               });
    }
    friend bool operator==(const LinearizableKeys&, const LinearizableKeys&) = default;
};

/// The reason for refusing another ring step meanwhile.
inline constexpr std::string_view kLevelSwitchUnderWay = "a change of the linearizable keys is in progress";

enum class KeyLevel : uint8_t {
    leaderless,
    linearizable,
    switching,  // the key's level or group is about to change, and its commands wait
};

}  // namespace torc
