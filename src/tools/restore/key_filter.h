// The keys that a restore is limited to.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/glob.h"

namespace torc {

struct KeyFilter {
    std::vector<std::string> patterns;  // as in KEYS; a key has to match one. Empty: all keys
    std::optional<unsigned> db;

    bool takes_all() const { return patterns.empty() && !db; }
    bool takes(unsigned key_db, std::string_view key) const {
        const auto matches = [key](const std::string& pattern) { return glob_matches(pattern, key); };
        return db.value_or(key_db) == key_db && (patterns.empty() || std::ranges::any_of(patterns, matches));
    }
};

}  // namespace torc
