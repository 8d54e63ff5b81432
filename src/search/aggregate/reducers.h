// The reducers of GROUPBY. Each has a state that nodes can merge, and whose result depends neither on the
// order of the rows nor on how they were divided, apart from the rounding of sums.
//
// Thread rule: values. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/result.h"
#include "cluster/wire/wire.h"
#include "search/aggregate/budget.h"
#include "search/aggregate/property_name.h"
#include "search/aggregate/row.h"

namespace torc::aggregate {

/// Of RANDOM_SAMPLE, as in Redis.
inline constexpr uint64_t kMaxSampleSize = 1000;
/// COUNT_DISTINCTISH is exact below this. Above, its standard error is about 3 %.
inline constexpr size_t kDistinctSketchSize = 1024;

class ReducerState;

struct Reducer {
    /// The state refers to the reducer, which must outlive it.
    std::unique_ptr<ReducerState> (*make_state)(const Reducer&) = nullptr;
    Slot input = 0;               // unused by COUNT
    std::optional<Slot> by = {};  // FIRST_VALUE
    bool is_descending = false;   // FIRST_VALUE
    double quantile = 0;
    uint64_t sample_size = 0;
};

/// `arguments` are the words behind the count of REDUCE.
Result<Reducer> parse_reducer(std::string_view name, std::span<const std::string_view> arguments,
                              const SlotFinder& find_slot);

/// What a reducer knows of one group.
class ReducerState {
  public:
    explicit ReducerState(const Reducer& reducer) : reducer_(reducer) {}
    virtual ~ReducerState() = default;

    virtual void add(const Row& row) = 0;
    virtual void write(WireWriter& out) const = 0;
    /// Adds the rows of a state that was written. Malformed bytes make the reader fail.
    virtual void merge(WireReader& in, Budget& budget) = 0;
    /// The last call.
    virtual RowValue finish() = 0;

    /// An estimate of its memory.
    uint64_t bytes() const { return bytes_; }

  protected:
    const Reducer& reducer_;
    uint64_t bytes_ = 128;
};

}  // namespace torc::aggregate
