// A stretch of a result whose rows follow each other in the order of their keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace torc::aggregate {

struct KeyWindow {
    std::optional<std::string> after = {};  // only higher keys count
    uint64_t offset = 0, count = 0;         // as in LIMIT
};

}  // namespace torc::aggregate
