// Streams in DUMP's payloads (dump_payload.h), as redis-server 7.0 writes them; the forms of 5.0 and 7.2 are
// read as well.
//
// Entries lie in listpacks of up to a hundred. Each begins with what its entries have in common:
//
//   count, deleted, number of fields, fields..., 0
//   flags, milliseconds and sequence since the first id, [number, fields and values | values], elements so
//   far
//
// That format has no place for the record of idempotent producers. DUMP puts it behind the value, where the
// RESTORE of Redis and Valkey doesn't look. It has the layout of Redis 8.6, with hashes for the message ids:
//
//   duration, most messages, producers, [name, messages, [message id, entry id]...]..., added, duplicates
#pragma once

#include <string>

#include "rdb/payload_codec.h"
#include "types/stream/stream_value.h"

namespace torc {

/// A whole payload.
std::string dump_stream(const StreamValue& stream, bool compress);

/// Appends the stream's record of producers, if it has one, to its payload. An RDB file must not get that.
void append_producers(std::string& payload, const StreamValue& stream);

/// What follows the type. False when it's malformed: `stream` is of no use then.
bool read_stream(PayloadReader& in, PayloadType type, StreamValue& stream);

/// Skips the record of producers behind a stream of 8.6.
bool pass_producers(PayloadReader& in);

}  // namespace torc
