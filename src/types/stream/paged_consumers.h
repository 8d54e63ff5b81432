// The consumers of a group in two sorted maps, with an index of the pending entries of each. A change costs a
// descent or two, however many consumers and pending entries there are. The methods are those of
// ListedConsumers.
//
//   root        [consumers 4][bytes of their names 8][last id that isn't indexed 16]
//               [root by name][root by number]
//   by name     name -> [number 4]
//   by number   [number 4] -> [seen at 8][active at 8][pending 4][oldest 16][name]
//               [number 4][pending id 16] -> nothing
//
// Numbers in keys are big-endian. The index leaves out the ids that a released version had put into pages
// already: indexing them all at once would stall the write that moves the group here.
//
// Thread rule: as for SortedPages. Names are views of pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "types/stream/listed_consumers.h"
#include "types/stream/pending_entries.h"
#include "types/stream/sorted_pages.h"

namespace torc {

class PagedConsumers {
  public:
    static constexpr size_t kRootBytes = 28 + 2 * SortedPages::kRootBytes;

    /// Puts these consumers into new pages. `pending` are their pending entries.
    PagedConsumers(StreamPages pages, const ListedConsumers& listed, const PendingEntries& pending);
    /// `root` begins with the bytes that save() wrote.
    PagedConsumers(StreamPages pages, std::string_view root);
    void save(std::string& to) const;

    size_t size() const { return size_; }
    size_t name_bytes() const { return name_bytes_; }
    std::optional<StreamConsumer> find(std::string_view name) const;
    std::optional<StreamConsumer> find(uint32_t number) const;
    void walk(const ConsumerVisit& visit) const;
    void walk_pending(const PendingEntries& pending, const StreamConsumer& consumer, StreamId from,
                      const PendingLook& look) const;

    void read_index() const { by_number_.read_all(); }

    uint32_t free_number() const;
    void add(const StreamConsumer& consumer);
    void erase(uint32_t number);
    void set_times(uint32_t number, int64_t seen_ms, int64_t active_ms);
    void set_oldest(uint32_t number, StreamId id);
    void count_given(uint32_t number, StreamId id);
    void count_taken(uint32_t number, StreamId id);
    void clear();

  private:
    uint32_t size_ = 0;
    uint64_t name_bytes_ = 0;
    StreamId last_unindexed_;
    SortedPages by_name_, by_number_;
};

}  // namespace torc
