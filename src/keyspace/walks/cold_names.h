// What keys that are only on disk are called.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "base/types.h"
#include "engine/key_cursor.h"

namespace torc {

struct ColdName {
    std::string key;
    ValueType type = ValueType::string;
    int64_t expire_at_ms = kNoExpiry;
    WalkedKey::State state = WalkedKey::State::sound;
    std::string cell;  // on a cluster; only the cell tells whether the key exists
};
using ColdNames = std::unordered_map<uint64_t, ColdName>;  // by LogAddress::units

}  // namespace torc
