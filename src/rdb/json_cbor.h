// Turns the CBOR (RFC 8949) in which Redis 8.8 saves a JSON document into JSON text.
//
// Redis writes an array of numbers of one type as a typed array of RFC 8746, in little-endian order. It uses
// the private tag 65536 for bfloat16.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace torc {

/// Returns nothing if the bytes are malformed or stand for no JSON value. The text's UTF-8 is not checked.
std::optional<std::string> json_of_cbor(std::string_view bytes);

}  // namespace torc
