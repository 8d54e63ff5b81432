// Computes entries-read and lag of a consumer group. Deleted entries can't be counted, so the figures are
// unknown if there may be any after the group's position.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "types/stream/stream_groups.h"
#include "types/stream/stream_value.h"

namespace torc {

/// A RESTORE payload can hold any number here, and any in a group's `entries_read`.
inline int64_t signed_entries_added(const StreamValue& stream) {
    return static_cast<int64_t>(std::min<uint64_t>(stream.entries_added(), INT64_MAX));
}

/// True if an entry after this id may have been deleted.
inline bool may_have_holes_after(const StreamValue& stream, StreamId id) {
    const StreamId deleted = stream.highest_deleted_id();
    return stream.size() != 0 && deleted != StreamId{} && id <= deleted;
}

/// Returns the number of entries added up to and including this id, if it is known.
inline std::optional<int64_t> entries_up_to(const StreamValue& stream, StreamId id) {
    const int64_t added = signed_entries_added(stream);
    const auto size = static_cast<int64_t>(stream.size());
    if (added == 0) return 0;
    if ((size == 0 && id < stream.last_id()) || id == stream.last_id()) return added;
    if (id > stream.last_id() || size == 0) return std::nullopt;
    const StreamId first = stream.first().id(), deleted = stream.highest_deleted_id();
    if (deleted != StreamId{} && deleted >= first) return std::nullopt;
    if (id < first) return added - size;
    return id == first ? std::optional(added - size + 1) : std::nullopt;
}

/// True if entries that the group had not been given were trimmed, or deleted from the front.
inline bool has_missed_entries(const StreamGroup& group, const StreamValue& stream) {
    // The counts come first, because the first entry may be on disk.
    const auto removed = static_cast<int64_t>(stream.entries_added() - stream.size());
    return group.entries_read < removed && (stream.size() == 0 || group.last_id < stream.first().id());
}

/// Advances the group past its next entry.
inline void advance(StreamGroup& group, const StreamValue& stream, StreamId id) {
    if (group.entries_read != StreamGroup::kUnknown && !may_have_holes_after(stream, group.last_id) &&
        !has_missed_entries(group, stream))
        group.entries_read += group.entries_read < INT64_MAX ? 1 : 0;
    else if (stream.entries_added() != 0)
        group.entries_read = entries_up_to(stream, id).value_or(StreamGroup::kUnknown);
    group.last_id = id;
}

/// Returns the number of entries that the group hasn't read, if it is known.
inline std::optional<int64_t> lag(const StreamGroup& group, const StreamValue& stream) {
    const int64_t added = signed_entries_added(stream);
    if (stream.size() == 0) return 0;
    if (const StreamId first = stream.first().id();
        group.last_id < first && stream.highest_deleted_id() < first)
        return static_cast<int64_t>(stream.size());
    if (group.entries_read >= 0 && !may_have_holes_after(stream, group.last_id))
        return added - group.entries_read;
    const auto read = entries_up_to(stream, group.last_id);
    return read ? std::optional(added - *read) : std::nullopt;
}

}  // namespace torc
