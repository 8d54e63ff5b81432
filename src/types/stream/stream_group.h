// One consumer group of a stream: how far it has read, its consumers, and the entries that they were given
// and haven't acknowledged. A command takes it out of the stream's groups (stream_groups.h), changes it, and
// must then put it back.
//
//   listed     [bytes behind this 4][name][last id 16][entries read 8][consumers 4][consumer]...
//              [pending entries]
//   consumer   [name][seen at 8][active at 8][number 4][pending 4][oldest 16]     in the order of the names
//   name       [length 4][bytes]
//
//   paged      [last id 16][entries read 8][root of the consumers, paged_consumers.h]
//              [1 if there is an index by time][its root][pending entries]
//   by time    [given out at 8, plus 2^63][id 16] -> nothing                      big-endian
//
// Thread rule: one thread. A listed group views the stream's record and the names that it was given, which
// must outlive it. The name of a consumer that it returns is valid until the group changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "types/stream/listed_consumers.h"
#include "types/stream/paged_consumers.h"
#include "types/stream/pending_entries.h"

namespace torc {

class GroupJournal;

class StreamGroup {
  public:
    static constexpr int64_t kUnknown = -1;

    /// A new, listed group.
    explicit StreamGroup(std::string_view name) : name_(name) {}
    /// `bytes`: as save() wrote them.
    static StreamGroup listed(std::string_view bytes, StreamPages pages);
    /// `bytes`: as save_paged() wrote them. They and the name are copied.
    static StreamGroup paged(std::string_view name, std::string_view bytes, StreamPages pages);

    /// Appends the listed form.
    enum class Pending : uint8_t { where_it_is, in_record, left_out };
    void save(std::string& to, Pending pending = Pending::where_it_is) const;
    /// Moves into pages what belongs there, and appends the paged form.
    void save_paged(std::string& to, StreamPages pages);
    /// The size of the listed form with all pending entries in it. Reads no page.
    size_t whole_size() const;
    /// Reads the pages that save() doesn't need, so that a check notices one that is lost.
    void read_indexes() const;
    /// Gives back all of its pages, before the group goes.
    void free_pages();

    std::string_view name() const { return name_; }
    StreamId last_id;
    int64_t entries_read = kUnknown;  // since the stream began

    // ---- consumers
    size_t consumer_count() const;
    /// In the order of the names. `visit` must not change the group.
    void walk_consumers(const ConsumerVisit& visit) const;
    std::optional<StreamConsumer> find_consumer(std::string_view name) const;
    std::optional<StreamConsumer> find_consumer(uint32_t number) const;
    std::string_view consumer_name(uint32_t number) const;
    struct Known {
        StreamConsumer consumer;
        bool is_new = false;
    };
    /// Adds the consumer if there is none of this name.
    Known consumer(std::string_view name);
    /// The name and the number must be unused.
    void add_consumer(std::string_view name, uint32_t number);
    /// Stores seen_ms and active_ms of a consumer that exists.
    void set_times(const StreamConsumer& consumer);
    /// For a replica that is told the bound of a consumer that exists. No pending id of it may be lower.
    void set_oldest(uint32_t number, StreamId id);
    /// Removes its pending entries too, and returns their number. Absent if there is no such consumer.
    std::optional<size_t> remove_consumer(std::string_view name);

    // ---- pending entries
    const PendingEntries& pending() const { return pending_; }
    /// Calls look() for this consumer's entries from an id on, until it returns false.
    void walk_pending(const StreamConsumer& consumer, StreamId from, const PendingLook& look) const;
    /// Calls look() for all entries by delivery time and then id, until it returns false. Without an index it
    /// sorts them all first.
    void walk_by_time(const PendingLook& look) const;
    /// Returns the entry that walk_by_time() visits last among those delivered before `end_ms`.
    std::optional<PendingEntry> last_delivered_before(int64_t end_ms) const;
    /// Makes a paged group keep an index by delivery time. Only XNACK and XREADGROUP with CLAIM need it.
    void index_by_time();
    /// `entry.consumer` exists. The entry is taken from the consumer that had it.
    void give(const PendingEntry& entry);
    /// False if the id wasn't pending.
    bool acknowledge(StreamId id);

    /// An entry that has come after the group had passed its id, as on a cluster after a failure. Until a
    /// reader takes it, it is pending for a consumer of this name, with no delivery.
    static constexpr std::string_view kLateConsumer = "torc:late";
    void add_late(StreamId id);
    bool is_late(const PendingEntry& entry) const {
        return entry.deliveries == 0 && consumer_name(entry.consumer) == kLateConsumer;
    }
    /// Removes and returns the first `max_count` late entries. Their consumer is removed with the last one.
    std::vector<StreamId> take_late(size_t max_count);

  private:
    friend class StreamGroups;

    std::string_view name_;
    std::variant<ListedConsumers, PagedConsumers> consumers_;
    PendingEntries pending_;
    std::optional<SortedPages> by_time_;
    StreamPages pages_;                        // of a paged group
    std::shared_ptr<const std::string> copy_;  // of a paged group's name and bytes, which the above view
    GroupJournal* journal_ = nullptr;
};

}  // namespace torc
