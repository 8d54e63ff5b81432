// A stream's record of its idempotent producers (XADD IDMP): for each producer its latest message ids,
// and the entry that each has become.
//
// The record is stored as a consumer group that clients don't see. It therefore has the groups' pages, deltas
// and merging, and an older release keeps it intact. The group's consumers hold two numbers each:
//
//   "s"                                         the settings: duration, most messages
//   "c"                                         the counts: messages added, duplicates
//   "p" + name                                  a producer: its next sequence number, its messages
//   "m" + producer's number + hash of the id    a message: the two parts of its entry's id
//
// Each message also has a pending entry, whose id is the producer's number and the sequence number, and whose
// time is that of the stream's entry. These order the messages by producer and by age.
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hashing/hash.h"
#include "types/stream/stream_groups.h"

namespace torc {

/// True for the name of the hidden group.
bool is_producer_record(std::string_view group);
/// All groups but the record of producers, and their number.
std::vector<StreamGroup> client_groups(const StreamGroups& groups);
size_t client_group_count(const StreamGroups& groups);

struct ProducerSettings {
    int64_t duration_s = 0;    // for which a message is remembered
    int64_t max_messages = 0;  // of each producer

    friend bool operator==(const ProducerSettings&, const ProducerSettings&) = default;
};

struct ProducerFigures {
    ProducerSettings settings;
    int64_t producers = 0, messages = 0;  // that are remembered now
    int64_t added = 0, duplicates = 0;    // ever
};
/// Returns nothing for a stream without a record. Reads all messages.
std::optional<ProducerFigures> producer_figures(const StreamGroups& groups, int64_t now_ms);

/// A whole record, as it travels in a payload.
struct ProducerRecord {
    struct Message {
        Hash128 hash;  // message_hash() of its id
        StreamId entry;
    };
    struct Producer {
        std::string name;
        std::vector<Message> messages;  // the oldest first
    };
    ProducerSettings settings;
    std::vector<Producer> producers;
    int64_t added = 0, duplicates = 0;
};
Hash128 message_hash(std::string_view message);
/// Returns nothing for a stream without a record.
std::optional<ProducerRecord> producer_record(const StreamGroups& groups);
/// Returns the settings and counts of the hidden group, and only the messages with these pending ids.
ProducerRecord partial_producer_record(const StreamGroup& record, const std::set<StreamId>& messages = {});
/// True if this consumer of the hidden group holds its settings.
bool is_settings_row(const StreamConsumer& row);

/// Takes the record out of the groups, to change it. put_back() must follow.
class StreamProducers {
  public:
    /// A stream without a record gets one with the settings that `usual` returns.
    StreamProducers(StreamGroups& groups, const std::function<ProducerSettings()>& usual, int64_t now_ms);

    ProducerSettings settings() const;
    /// Forgets all messages if the settings differ from the present ones.
    void configure(const ProducerSettings& wanted);

    /// The entry that this message has become, if it is still remembered.
    std::optional<StreamId> find(std::string_view producer, std::string_view message) const;
    /// Replaces an earlier entry of this message. The producer's oldest message may go, and so do some
    /// expired ones.
    void remember(std::string_view producer, std::string_view message, StreamId entry);
    void count_duplicate();
    /// Adds the messages of `record`, and takes its counts.
    void load(const ProducerRecord& record);
    /// Repeats a change on a replica: takes the settings and counts, and remembers the messages.
    void apply(const ProducerRecord& change);
    /// Returns the settings and counts, without messages.
    ProducerRecord summary() const { return partial_producer_record(group_); }

    void put_back() { groups_.put(group_); }

  private:
    StreamConsumer row(std::string name);
    void set(StreamConsumer row, int64_t first, int64_t second);
    void remember(std::string_view producer, Hash128 message, StreamId entry);
    void forget(const PendingEntry& message);
    void forget_some_expired();
    void forget_oldest(const StreamConsumer& producer);

    StreamGroups& groups_;
    StreamGroup group_;
    int64_t now_ms_;
    std::forward_list<std::string> names_;  // a listed group views them
};

}  // namespace torc
