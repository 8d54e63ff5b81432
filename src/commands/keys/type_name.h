// The names of types as TYPE and SCAN's TYPE option say them.
#pragma once

#include <string_view>

#include "base/types.h"
#include "types/large_string.h"

namespace torc {

constexpr std::string_view type_name(ValueType type) {
    if (type == kLargeString) return "string";  // as a walk over the keys meets it
    switch (type) {
        case ValueType::string:
            return "string";
        case ValueType::list:
            return "list";
        case ValueType::set:
            return "set";
        case ValueType::zset:
            return "zset";
        case ValueType::hash:
            return "hash";
        case ValueType::stream:
            return "stream";
        case ValueType::cell:
            return "cell";
        case ValueType::json:
            return "ReJSON-RL";
        case ValueType::bloom:
            return "MBbloom--";
    }
    return "unknown";
}

}  // namespace torc
