// JSON values as replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "resp/reply.h"
#include "types/json/json_document.h"

namespace torc {

/// As JSON.TYPE says it.
std::string_view json_kind_name(JsonKind kind);

/// An integer reply, a big number above the signed range, or a double.
void reply_json_number(ReplyWriter& reply, JsonItem number);

enum class JsonShape : uint8_t {
    text,      // a string of JSON
    scalars,   // FORMAT EXPAND1: null, booleans and numbers are RESP3's, all else is text
    expanded,  // FORMAT EXPAND: all is RESP3's
    tagged,    // JSON.RESP: arrays that begin with [ or {
};
/// The shape for the word behind FORMAT, where `text_word` means JsonShape::text. Throws JsonError for
/// another word, and in RESP2.
JsonShape json_shape_argument(const ReplyWriter& reply, std::string_view word, std::string_view text_word);

void reply_json(ReplyWriter& reply, JsonDocument& document, JsonItem item, JsonShape shape, size_t depth = 0);

}  // namespace torc
