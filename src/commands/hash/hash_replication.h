// Replicates changes of a hash's fields. Replicas may not know field expiry, so they can still hold fields
// that have expired here; such hashes are replicated field by field.
#pragma once

#include "commands/effects/replica_feed.h"

namespace torc {

/// The places of field names among a command's arguments: from `first` to before `end`, `step` apart.
struct FieldPlaces {
    size_t first;
    size_t step;
    size_t end = SIZE_MAX;
};

/// The most that a command can have changed of a field that still exists.
enum class FieldChange : uint8_t { expiry, value };

/// Sends the present state of the named fields, and of those that the command found expired.
void send_fields(ReplicaFeed& feed, FieldPlaces places, FieldChange change = FieldChange::value);

/// Sends the command verbatim, or its fields if any field of the hash expires.
void send_verbatim_or_fields(ReplicaFeed& feed, FieldPlaces places);

}  // namespace torc
