// JSON documents in RDB files and DUMP payloads, by the version of their encoding:
//
//   0   the tree of nodes of RedisJSON 1. There is no version 1
//   2   the text as a string; then a number, and two more strings unless it is 0
//   3   the text as a string. Redis Stack and Redis 8 all read it
//   4   the document in CBOR (json_cbor.h) as a string
#pragma once

#include <string>
#include <string_view>

#include "rdb/payload_codec.h"
#include "rdb/value_pieces.h"
#include "types/common/page_set.h"

namespace torc {

inline constexpr unsigned kJsonNodeEncoding = 0, kJsonIndexedEncoding = 2, kJsonTextEncoding = 3,
                          kJsonCborEncoding = 4;

/// An import puts this behind the path of a JSON.DEL that Redis Stack has logged, so that an emptied document
/// stays as it did there. The zero byte keeps it apart from any surplus argument of an application.
inline constexpr std::string_view kKeepEmptyJsonMark{"\0torc:keep-empty", 16};

/// Replaces `bytes` by the document's stored form. Returns false if the fields are malformed.
bool read_json_fields(PayloadReader& in, unsigned version, std::string& bytes);

/// Writes kJsonTextEncoding. A malformed stored form gives an empty text, which every reader refuses.
/// `pages` is null unless the record names them.
void append_json_fields(std::string& out, std::string_view record, bool compress, PageSet* pages);

/// Fails with the sink's first error, or if the document is damaged.
Result<void> send_json_pieces(const PieceSource& value, const PieceSink& sink);

}  // namespace torc
