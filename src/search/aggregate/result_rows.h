// The finished rows of an aggregation, packed, and the reply that shows them. They are kept apart from the
// protocol, since a cursor may be read through another connection than the one that made it.
//
// Thread rule: a value.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/wire/wire.h"
#include "resp/reply.h"
#include "search/aggregate/value.h"

namespace torc::aggregate {

class ResultRows {
  public:
    struct Property {
        std::string_view name;
        const RowValue* value = nullptr;
    };

    void add(std::span<const Property> row);
    /// The number that each reply begins with.
    void set_total(uint64_t total) { total_ = total; }
    uint64_t total() const { return total_; }
    size_t size() const { return starts_.size(); }
    uint64_t bytes() const { return packed_.size() + starts_.size() * sizeof(size_t); }
    /// Frees the room for further rows.
    void shrink_to_fit();
    /// The text of the row's only property, in the result of a round of keys.
    std::string_view key_of(size_t row) const;

    /// Writes `count` rows from the row `first` on. They must exist.
    void write(ReplyWriter& reply, size_t first, size_t count) const;

  private:
    void write_row(ReplyWriter& reply, size_t row) const;

    uint64_t total_ = 0;
    WireWriter packed_;
    std::vector<size_t> starts_;  // of each row in `packed_`
};

}  // namespace torc::aggregate
