// Synthetic keys from a description such as "1000000:hash:key=20,elements=10,value=50".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "tools/data_sample.h"

namespace torc {

struct ImaginedKeys {
    uint64_t count = 0;
    std::string type;                                           // string, hash, list, set, zset, stream
    uint64_t key = 20, value = 100, field = 10, elements = 10;  // bytes, and how many of a collection
    bool expires = false;
};

/// invalid: the error says what was expected.
Result<ImaginedKeys> parse_imagined(std::string_view text);
/// Creates a sample of the keys on a single server, where adding elements is cheap. `number` keeps their
/// names apart from those of other descriptions.
Result<DataSample> imagine(TrialServer& plain, const ImaginedKeys& keys, size_t number);

}  // namespace torc
