// Separates the expiry of a hash's fields from its DUMP payload, so that the two can travel apart.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct ExpiringField {
    std::string name;
    int64_t at_ms = 0;
};

struct SplitHash {
    std::string payload;  // any release of Redis loads it
    std::vector<ExpiringField> expiring;
};

/// `payload` is a hash whose fields expire. A damaged one is returned unchanged.
SplitHash split_field_expiry(std::string_view payload);

}  // namespace torc
