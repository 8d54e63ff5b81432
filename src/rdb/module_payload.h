// The payloads of the types that Redis has in modules and Torc has built in. module_payload.cc has a row for
// each; the values of other modules can only be skipped (module_data.h).
//
//   [7][id of the module's type][the type's fields][end mark]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rdb/bloom_payload.h"
#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"
#include "types/common/page_set.h"

namespace torc {

/// True if Torc has the type with this id, and reads this version of its encoding.
bool can_read_module(uint64_t id);

/// Reads what follows the byte kModuleType. Returns false if it is malformed or of another module.
bool read_module_value(PayloadReader& in, RestoredValue& value);

/// Returns nothing unless the intact payload has a sound Bloom filter. The result views the payload.
std::optional<PackedBloom> packed_bloom_in(std::string_view payload);

/// The whole payload of a value, whose first byte names its type. `pages` is null unless the record names
/// them; their exceptions pass through.
std::string dump_module_value(std::string_view record, bool compress, PageSet* pages = nullptr);

}  // namespace torc
