// Finds and stores streams for commands, and parses their ids.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "commands/call.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_value.h"

namespace torc {

inline constexpr std::string_view kBadStreamId = "ERR Invalid stream ID specified as stream command argument";

/// A missing key gives an empty stream.
struct FoundStream {
    StreamValue stream{};
    bool exists = false;
    int64_t expire_at_ms = kNoExpiry;
};

/// Returns nothing after replying with WRONGTYPE.
std::optional<FoundStream> find_stream(Call& call, std::string_view key,
                                       unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
inline std::optional<FoundStream> find_stream_to_change(Call& call, std::string_view key) {
    return find_stream(call, key, Keyspace::kUsed);
}
/// The stream of args[1], to change it. Returns nothing, with the error replied, if there is none.
std::optional<FoundStream> find_existing_stream(Call& call);

/// Whether a change may give blocked readers something. Only then are they run, since there may be thousands.
enum class BlockedReaders : uint8_t { keep_waiting, may_be_served };
/// Reads the pages that store_stream() needs, as prepare_put() in commands/large_values.h describes.
void prepare_stream(Call& call, std::string_view key, FoundStream& found);
/// An empty stream keeps its key.
void store_stream(Call& call, std::string_view key, FoundStream& found,
                  BlockedReaders readers = BlockedReaders::may_be_served);

/// Parses `5-3`, or `5` with `sequence` as its second part. Returns nothing for another word.
std::optional<StreamId> parse_stream_id(std::string_view word, uint64_t sequence = 0);
/// Parses an id. Returns nothing after replying with an error.
std::optional<StreamId> stream_id_argument(Call& call, std::string_view word, uint64_t sequence = 0);
std::optional<std::vector<StreamId>> stream_id_arguments(Call& call, Args words);

/// START and END of a range: `-`, `+`, an id, or `(` and an id that is left out.
struct StreamRange {
    StreamId first, last;
    bool is_empty = false;
};
std::optional<StreamRange> stream_range_argument(Call& call, std::string_view first, std::string_view last);

void reply_id(Call& call, StreamId id);
/// [id, [name, value, ...]]
void reply_entry(Call& call, const StreamCursor& entry);
/// Writes the id and the fields without an enclosing array.
void reply_entry_parts(Call& call, const StreamCursor& entry);

}  // namespace torc
