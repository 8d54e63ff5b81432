// The consumers of a group that stands in its stream's record (stream_groups.h), in memory. PagedConsumers
// has the same methods for a group in pages.
//
// Thread rule: one thread. Names are views of what was added, which must outlive this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "types/stream/pending_entries.h"
#include "types/stream/stream_consumer.h"

namespace torc {

class ListedConsumers {
  public:
    ListedConsumers() = default;
    /// `all` is in the order of the names.
    explicit ListedConsumers(std::vector<StreamConsumer> all) : all_(std::move(all)) {}

    size_t size() const { return all_.size(); }
    size_t name_bytes() const;
    std::optional<StreamConsumer> find(std::string_view name) const;
    std::optional<StreamConsumer> find(uint32_t number) const;
    /// In the order of the names.
    void walk(const ConsumerVisit& visit) const;
    /// Calls look() for the consumer's part of `pending` from an id on, until it returns false.
    void walk_pending(const PendingEntries& pending, const StreamConsumer& consumer, StreamId from,
                      const PendingLook& look) const;

    /// The number after the highest in use, or the lowest unused one if there is none after it.
    uint32_t free_number();
    /// Its name and its number must be unused.
    void add(const StreamConsumer& consumer);

    // The following name a consumer that exists.
    void erase(uint32_t number);
    void set_times(uint32_t number, int64_t seen_ms, int64_t active_ms);
    void set_oldest(uint32_t number, StreamId id) { numbered(number).oldest = id; }
    void count_given(uint32_t number, StreamId id) { numbered(number).count_given(id); }
    void count_taken(uint32_t number, StreamId /*id*/) { --numbered(number).pending; }

    void clear() { *this = {}; }

  private:
    /// The first index whose name isn't less.
    size_t place_of(std::string_view name) const;
    /// size() if no consumer has the number.
    size_t index_of(uint32_t number) const;
    StreamConsumer& numbered(uint32_t number);

    std::vector<StreamConsumer> all_;
    /// Names by number. Filled by the first search among many, as in a group that is being restored.
    mutable std::unordered_map<uint32_t, std::string_view> names_;
    std::optional<uint32_t> highest_;  // of the numbers in use, if it is known
};

}  // namespace torc
