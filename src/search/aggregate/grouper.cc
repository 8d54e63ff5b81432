// GROUPBY. The groups lie in a tree: their order is then the same on every node, and no choice of values
// makes a look-up slow.
#include <algorithm>
#include <map>
#include <utility>

#include "search/aggregate/collector.h"

namespace torc::aggregate {
namespace {

class Grouper final : public Collector {
  public:
    Grouper(const Grouping& grouping, Budget& budget)
        : grouping_(grouping), budget_(budget), key_(grouping.keys.size()) {}

    void add(Row& row) override {
        const size_t combinations = count_combinations(row);
        if (combinations > kMaxGroupsOfRow)
            budget_.refuse("A row may join at most " + std::to_string(kMaxGroupsOfRow) + " groups");
        const uint64_t row_bytes = row.bytes();
        for (size_t i = 0; i < combinations && budget_.touch(row_bytes); ++i) {
            choose_key(row, i);
            change_group(row_bytes, [&](ReducerState& state) { state.add(row); });
        }
    }

    void write(WireWriter& out) const override {
        out.varint(groups_.size());
        for (const auto& [key, states] : groups_) {
            const size_t start = out.size();
            for (const RowValue& value : key) write_value(out, value);
            for (const auto& state : states) state->write(out);
            if (!budget_.touch(out.size() - start)) return;
        }
    }

    void merge(WireReader& in) override {
        // Only the one group of GROUPBY 0 can take no bytes.
        for (uint64_t left = in.varint(in.left() + 1); left > 0 && in.ok() && budget_.touch(); --left) {
            for (RowValue& value : key_) value = read_value(in);
            change_group(0, [&](ReducerState& state) { state.merge(in, budget_); });
        }
    }

    uint64_t total() const override { return groups_.size(); }

    void drain(const std::function<void(Row&)>& take) override {
        for (uint64_t rank = 0; !groups_.empty() && budget_.touch(); ++rank) {
            auto group = groups_.extract(groups_.begin());
            budget_.release(bytes_of(group.key()));
            Row row{order_of_rank(rank), std::move(group.key())};
            for (auto& state : group.mapped()) {
                if (!budget_.touch(state->bytes())) return;
                budget_.release(state->bytes());
                row.values.push_back(state->finish());
                state.reset();
            }
            take(row);
        }
    }

  private:
    using States = std::vector<std::unique_ptr<ReducerState>>;
    struct KeyOrder {
        bool operator()(const RowValue::List& a, const RowValue::List& b) const {
            return compare_lists(a, b) < 0;
        }
    };

    static uint64_t bytes_of(const RowValue::List& key) {
        uint64_t bytes = Budget::kTreeNodeBytes + sizeof(RowValue::List) + sizeof(States);
        for (const RowValue& value : key) bytes += value.bytes();
        return bytes;
    }

    /// Stops counting beyond the limit.
    size_t count_combinations(const Row& row) const {
        size_t combinations = 1;
        for (const Slot slot : grouping_.keys) {
            const RowValue::List* list = row.values[slot].list();
            if (list && !list->empty() && combinations <= kMaxGroupsOfRow) combinations *= list->size();
        }
        return combinations;
    }

    /// An absent property and an empty list count as null.
    void choose_key(const Row& row, size_t combination) {
        for (size_t i = 0; i < key_.size(); ++i) {
            const RowValue& value = row.values[grouping_.keys[i]];
            if (const RowValue::List* list = value.list(); list && !list->empty()) {
                key_[i] = (*list)[combination % list->size()];
                combination /= list->size();
            } else if (list || value.is_absent()) {
                key_[i] = RowValue::null();
            } else {
                key_[i] = value;
            }
        }
    }

    /// Calls `change` for each state of the group of `key_`. Each call reads up to `input_bytes`.
    void change_group(uint64_t input_bytes, const std::function<void(ReducerState&)>& change) {
        const auto [group, is_new] = groups_.try_emplace(key_);
        if (is_new) begin_group(group->second);
        for (const auto& state : group->second) {
            if (!budget_.touch(input_bytes)) return;
            budget_.release(state->bytes());
            change(*state);
            budget_.hold(state->bytes());
        }
    }

    void begin_group(States& states) {
        if (groups_.size() > kMaxGroups)
            budget_.refuse("An aggregation may have at most " + std::to_string(kMaxGroups) + " groups");
        budget_.hold(bytes_of(key_));
        states.reserve(grouping_.reducers.size());
        for (const Reducer& reducer : grouping_.reducers)
            budget_.hold(states.emplace_back(reducer.make_state(reducer))->bytes());
    }

    const Grouping& grouping_;
    Budget& budget_;
    std::map<RowValue::List, States, KeyOrder> groups_;
    RowValue::List key_;  // of the group at hand
};

}  // namespace

std::unique_ptr<Collector> make_grouper(const Grouping& grouping, Budget& budget) {
    return std::make_unique<Grouper>(grouping, budget);
}

}  // namespace torc::aggregate
