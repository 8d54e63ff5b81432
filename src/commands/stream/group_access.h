// A consumer group of a stream, for commands that name one.
#pragma once

#include <optional>
#include <string_view>

#include "commands/stream/group_replication.h"
#include "commands/stream/stream_argument.h"

namespace torc {

struct FoundGroup {
    FoundStream found;
    StreamGroup group;

    /// Stores the group in its stream, and the stream under the key.
    void store(Call& call, std::string_view key, BlockedReaders readers) {
        found.stream.groups().put(group);
        store_stream(call, key, found, readers);
    }
};

/// Returns nothing after replying with WRONGTYPE or NOGROUP.
std::optional<FoundGroup> find_group(Call& call, std::string_view key, std::string_view name,
                                     unsigned traces = Keyspace::kCounted | Keyspace::kUsed);

/// The consumer for which a command reads or claims entries. It changes the group and notes that for
/// replicas.
class ActingConsumer {
  public:
    /// Makes the consumer if there is none of this name. The arguments must outlive this.
    ActingConsumer(Call& call, std::string_view key, StreamGroup& group, std::string_view name);

    const StreamConsumer& consumer() const { return consumer_; }
    /// The entry, which is in the stream, is pending for this consumer from now on.
    void take(StreamId id, int64_t delivered_ms, uint64_t deliveries);
    /// The entry has been deleted from the stream, and is pending for nobody from now on.
    void drop(StreamId id);
    /// Must be called last. The consumer was seen now. `is_active`: it got entries.
    void finish(bool is_active);

  private:
    StreamGroup& group_;
    StreamNotes notes_;
    StreamConsumer consumer_;
    int64_t now_ms_;
};

}  // namespace torc
