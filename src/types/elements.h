// A collection of any type as a flat sequence of elements, which replicas compare and merge. Commands use the
// types' own classes.
//
//            name             value                      number
//   list                      element
//   set      member
//   zset     member                                      the score's bits
//   hash     field            value                      when it expires; kNoExpiry: never
//   stream   id, big-endian   names and values
//            kCounters        last id, highest deleted, entries added
//            kGroups          consumer groups
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "types/common/element.h"
#include "types/common/page_set.h"
#include "types/common/stream_id.h"

namespace torc {

class StreamValue;

class Elements {
  public:
    static constexpr std::string_view kCounters = "c", kGroups = "g";

    /// `record` must outlive it. Expired fields are elements as well. A paged record needs `pages`.
    Elements(ValueType type, std::string_view record, PageSet* pages = nullptr);

    std::span<const Element> all() const { return all_; }
    size_t size() const { return all_.size(); }
    const Element& operator[](size_t index) const { return all_[index]; }

  private:
    void read_stream(std::string_view record, PageSet* pages);
    void add(std::string_view name, std::string_view value = {}, uint64_t number = 0);
    /// Allocates bytes that live as long as this object.
    char* room(size_t bytes);
    std::string_view keep(std::string_view text);

    std::vector<Element> all_;
    std::forward_list<std::string> own_;  // decoded bytes
    size_t room_left_ = 0;                // in the first of own_
};

/// Returns the id of a stream's element, or nothing if it is not an entry.
std::optional<StreamId> entry_id(const Element& element);
/// The value of the element kCounters.
std::string counters_of(const StreamValue& stream);
/// Returns false, with nothing changed, if `counters` is malformed.
bool set_counters(StreamValue& stream, std::string_view counters);
/// Raises the counters to cover all entries. After concurrent writes they come from only one writer.
void raise_counters(StreamValue& stream);

/// The record of these elements, each name once. `outgrown`: redis-server would have left its compact
/// encoding.
std::string record_of_elements(ValueType type, std::span<const Element> elements, bool outgrown);
/// Moves the elements of `record` into new pages, and returns the record that names them.
std::string record_in_pages(ValueType type, std::string_view record, PageSet& pages);
/// The reverse, which leaves the pages as they are.
std::string record_out_of_pages(ValueType type, std::string_view record, PageSet& pages);
bool has_outgrown(ValueType type, std::string_view record);

}  // namespace torc
