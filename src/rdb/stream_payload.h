// Streams in DUMP's payloads (dump_payload.h), as redis-server 7.0 writes them; the forms of 5.0 and 7.2 are
// read as well.
//
// Entries lie in listpacks of up to a hundred. Each begins with what its entries have in common:
//
//   count, deleted, number of fields, fields..., 0
//   flags, milliseconds and sequence since the first id, [number, fields and values | values], elements so
//   far
//
// That format has no place for the record of idempotent producers, nor for the time at which each consumer
// was last active. A payload has these extras behind the value, where the RESTORE of Redis and Valkey doesn't
// look. They have the layout of the record in Redis 8.6, with hashes for the message ids:
//
//   duration, most messages, producers, [name, messages, [message id, entry id]...]..., added, duplicates
//
// The times are the name of a first producer without messages, which the third release skips:
//
//   1 if the stream has a record of producers, else 0; for each consumer in the payload's order, its time + 1
#pragma once

#include <string>

#include "rdb/payload_codec.h"
#include "types/stream/stream_value.h"

namespace torc {

/// A whole payload, without the extras.
std::string dump_stream(const StreamValue& stream, bool compress);
/// A whole payload, with the extras if the stream has any.
std::string dump_stream_with_extras(const StreamValue& stream, bool compress);
/// Returns the extras in a payload of any type, or an empty view.
std::string_view stream_extras(std::string_view payload);
/// An RDB file has a stream's extras in an auxiliary field of this name, before the key. Redis ignores it.
inline constexpr std::string_view kStreamExtrasField = "torc-stream";

/// Reads the value after its type. Returns false if it is malformed, and `stream` must then be dropped.
bool read_stream(PayloadReader& in, PayloadType type, StreamValue& stream);

/// Skips the record of producers behind a stream of 8.6.
bool pass_producers(PayloadReader& in);

}  // namespace torc
