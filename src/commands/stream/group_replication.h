// Restates for Redis replicas the commands that hand out or remove a stream's entries. Which entries these
// are depends on the clock and on the groups, and Redis 7.0 lacks some of the commands. So each command notes
// what it does as it goes, in commands that any replica can run: XCLAIM with FORCE, XACK, XDEL and XGROUP.
#pragma once

#include <initializer_list>
#include <string_view>

#include "commands/call.h"
#include "commands/stream/stream_state.h"
#include "types/stream/stream_group.h"

namespace torc {

class ReplicaFeed;

/// Does nothing while no replica is attached. The key must outlive it.
class StreamNotes {
  public:
    StreamNotes(Call& call, std::string_view key)
        : keys_(call.keys.is_followed() ? &call.keys : nullptr), key_(key) {}

    void consumer(std::string_view group, std::string_view name) const;
    /// The entry must be in the stream, or the replica would drop it from the group.
    void given(std::string_view group, std::string_view consumer, const PendingEntry& entry) const;
    void acknowledged(std::string_view group, StreamId id) const;
    void position(const StreamGroup& group) const;
    void deleted(StreamId id) const;
    /// The oldest entries have been removed, and `length` are left.
    void trimmed(size_t length) const;

    // Only Torc replicas are sent the following (stream_state.h).
    void consumer_times(std::string_view group, const StreamConsumer& consumer) const;
    /// Notes the settings and counts. This and remembered() must precede StreamProducers::put_back().
    void producers(const StreamProducers& record) const;
    void remembered(const StreamProducers& record, std::string_view producer, std::string_view message,
                    StreamId entry) const;
    void state(const StreamState& part) const;

  private:
    void note(std::initializer_list<std::string_view> words) const;

    Keyspace* keys_;  // null: no replica is attached
    std::string_view key_;
};

/// Sends what the command has noted.
void replicate_notes(ReplicaFeed& feed);

}  // namespace torc
