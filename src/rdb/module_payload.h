// The payloads of the types that Redis has in modules and Torc has built in. module_payload.cc has a row for
// each; the values of other modules can only be skipped (module_data.h).
//
//   [7][id of the module's type][the type's fields][end mark]
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "rdb/bloom_payload.h"
#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"
#include "rdb/value_pieces.h"
#include "types/common/page_set.h"

namespace torc {

struct ModuleFormat {
    ValueType type{};
    std::span<const unsigned> versions = {};  // of the encodings that are read
    unsigned written_version = 0;
    /// Reads the fields before the end mark, and makes the whole value of them.
    bool (*read)(PayloadReader& in, unsigned version, std::string& bytes) = nullptr;
    void (*append)(std::string& out, std::string_view record, bool compress, PageSet* pages) = nullptr;
    /// As value_piece(). A type without a cheap cursor has `send_pieces` instead, for send_value_pieces().
    ValuePiece (*piece)(const PieceSource& value, uint64_t cursor) = nullptr;
    Result<void> (*send_pieces)(const PieceSource& value, const PieceSink& sink) = nullptr;
    /// Optional. True if the fields are those of a variant of the type that Torc lacks.
    bool (*is_unsupported)(PayloadReader in) = nullptr;
};

/// Null unless the type is a module type that this release has.
const ModuleFormat* module_format_of(ValueType type);
/// Null unless Torc has the type with this id, and reads this version of its encoding.
const ModuleFormat* module_format(uint64_t id);
/// The same for the value in a payload, which may be malformed.
const ModuleFormat* module_format_in(std::string_view payload);

/// Reads what follows the byte kModuleType. Returns false if it is malformed or of another module.
bool read_module_value(PayloadReader& in, RestoredValue& value);

/// Returns nothing unless the intact payload has a sound Bloom filter. The result views the payload.
std::optional<PackedBloom> packed_bloom_in(std::string_view payload);

/// The whole payload of a value, whose record names its type. `pages` is null unless the record names them;
/// their exceptions pass through. An unknown type gives a payload that every server refuses.
std::string dump_module_value(std::string_view record, bool compress, PageSet* pages = nullptr);

}  // namespace torc
