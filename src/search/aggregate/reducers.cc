#include "search/aggregate/reducers.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "base/hashing/hash.h"
#include "base/text/ascii.h"
#include "resp/number.h"
#include "search/aggregate/property_name.h"

namespace torc::aggregate {
namespace {
namespace reducers_cc {

constexpr double kNoNumber = std::numeric_limits<double>::quiet_NaN();
constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr uint64_t kHashSeed = 0;  // all nodes must use the same

/// Reads a count, and calls `read_one` so often.
void read_each(WireReader& in, Budget& budget, const auto& read_one) {
    for (uint64_t left = in.varint(in.left()); left > 0 && in.ok() && budget.touch(); --left) read_one();
}

/// Visits the elements of a list, or else the value itself.
void for_each_element(const RowValue& value, const auto& visit) {
    for (const RowValue& element : value.list() ? std::span(*value.list()) : std::span(&value, 1))
        visit(element);
}

class Count final : public ReducerState {
  public:
    using ReducerState::ReducerState;

    void add(const Row&) override { ++count_; }
    void write(WireWriter& out) const override { out.varint(count_); }
    void merge(WireReader& in, Budget&) override { count_ += in.varint(); }
    RowValue finish() override { return RowValue(static_cast<double>(count_)); }

  private:
    uint64_t count_ = 0;
};

/// The figures of some numbers. They merge by the formula of Chan, Golub and LeVeque (1979).
struct Moments {
    double count = 0, sum = 0, min = kInfinity, max = -kInfinity;
    double mean = 0, squares = 0;  // the sum of the squared differences from the mean

    void add(const Moments& other) {
        if (other.count == 0) return;
        const double difference = other.mean - mean, share = other.count / (count + other.count);
        squares += other.squares + difference * (difference * count * share);
        mean += difference * share;
        count += other.count;
        sum += other.sum;
        min = std::fmin(min, other.min);
        max = std::fmax(max, other.max);
    }
};

double sum_of(const Moments& moments) {
    return moments.count > 0 ? moments.sum : kNoNumber;
}
double average_of(const Moments& moments) {
    return moments.count > 0 ? moments.sum / moments.count : kNoNumber;
}
double min_of(const Moments& moments) {
    return moments.min;
}
double max_of(const Moments& moments) {
    return moments.max;
}
double deviation_of(const Moments& moments) {
    return moments.count > 1 ? std::sqrt(moments.squares / (moments.count - 1)) : 0;
}

/// SUM, AVG, MIN, MAX and STDDEV. They skip what is no number.
class Statistic final : public ReducerState {
  public:
    using Figure = double (*)(const Moments&);
    Statistic(const Reducer& reducer, Figure figure) : ReducerState(reducer), figure_(figure) {}

    void add(const Row& row) override {
        for_each_element(row.values[reducer_.input], [&](const RowValue& value) {
            if (const auto x = value.to_number())
                moments_.add({.count = 1, .sum = *x, .min = *x, .max = *x, .mean = *x});
        });
    }
    void write(WireWriter& out) const override {
        for (const auto field : kFields) write_double(out, moments_.*field);
    }
    void merge(WireReader& in, Budget&) override {
        Moments other;
        for (const auto field : kFields) other.*field = read_double(in);
        moments_.add(other);
    }
    RowValue finish() override { return RowValue(figure_(moments_)); }

  private:
    static constexpr double Moments::* kFields[] = {&Moments::count, &Moments::sum,  &Moments::min,
                                                    &Moments::max,   &Moments::mean, &Moments::squares};
    Figure figure_;
    Moments moments_;
};

/// Keeps all numbers, since the result of a sketch would depend on their order. It picks the nearest rank.
class Quantile final : public ReducerState {
  public:
    using ReducerState::ReducerState;

    void add(const Row& row) override {
        for_each_element(row.values[reducer_.input],
                         [&](const RowValue& value) { keep(value.to_number().value_or(kNoNumber)); });
    }
    void write(WireWriter& out) const override {
        out.varint(numbers_.size());
        for (const double number : numbers_) write_double(out, number);
    }
    void merge(WireReader& in, Budget& budget) override {
        read_each(in, budget, [&] { keep(read_double(in)); });
    }
    RowValue finish() override {
        if (numbers_.empty()) return RowValue(kNoNumber);
        const double rank =
            std::max(1.0, std::ceil(reducer_.quantile * static_cast<double>(numbers_.size())));
        const auto place = numbers_.begin() + static_cast<ptrdiff_t>(rank) - 1;
        std::nth_element(numbers_.begin(), place, numbers_.end());
        return RowValue(*place);
    }

  private:
    void keep(double number) {
        if (std::isnan(number)) return;
        numbers_.push_back(number);
        bytes_ += 2 * sizeof number;  // a vector grows by doubling
    }

    std::vector<double> numbers_;
};

class DistinctValues : public ReducerState {
  public:
    using ReducerState::ReducerState;

    void write(WireWriter& out) const override {
        out.varint(values_.size());
        for (const RowValue& value : values_) write_value(out, value);
    }
    void merge(WireReader& in, Budget& budget) override {
        read_each(in, budget, [&] { keep(read_value(in)); });
    }

  protected:
    void keep(const RowValue& value) {
        if (!value.is_nothing() && values_.insert(value).second)
            bytes_ += Budget::kTreeNodeBytes + value.bytes();
    }

    std::set<RowValue, ValueOrder> values_;
};

class CountDistinct final : public DistinctValues {
  public:
    using DistinctValues::DistinctValues;

    void add(const Row& row) override { keep(row.values[reducer_.input]); }
    RowValue finish() override { return RowValue(static_cast<double>(values_.size())); }
};

class ToList final : public DistinctValues {
  public:
    using DistinctValues::DistinctValues;

    void add(const Row& row) override {
        for_each_element(row.values[reducer_.input], [&](const RowValue& value) { keep(value); });
    }
    RowValue finish() override {
        RowValue::List list;
        list.reserve(values_.size());
        while (!values_.empty()) list.push_back(std::move(values_.extract(values_.begin()).value()));
        return RowValue(std::move(list));
    }
};

/// Estimates from the k smallest hashes (Beyer and others, "On synopses for distinct-value estimation under
/// multiset operations", 2007). Unlike a HyperLogLog, it is small and exact for the many small groups.
class CountDistinctish final : public ReducerState {
  public:
    using ReducerState::ReducerState;

    void add(const Row& row) override {
        if (row.values[reducer_.input].is_nothing()) return;
        WireWriter bytes;
        write_canonical_value(bytes, row.values[reducer_.input]);
        keep(hash64(bytes.bytes(), kHashSeed));
    }
    void write(WireWriter& out) const override {
        out.varint(hashes_.size());
        for (const uint64_t hash : hashes_) out.u64(hash);
    }
    void merge(WireReader& in, Budget& budget) override {
        read_each(in, budget, [&] { keep(in.u64()); });
    }
    RowValue finish() override {
        if (hashes_.size() < kDistinctSketchSize) return RowValue(static_cast<double>(hashes_.size()));
        return RowValue(std::round((kDistinctSketchSize - 1) * 0x1p64 / static_cast<double>(hashes_.back())));
    }

  private:
    void keep(uint64_t hash) {
        const auto place = std::ranges::lower_bound(hashes_, hash);
        if (place != hashes_.end() && *place == hash) return;
        hashes_.insert(place, hash);
        if (hashes_.size() > kDistinctSketchSize) {
            hashes_.pop_back();
        } else {
            bytes_ += 2 * sizeof hash;
        }
    }

    std::vector<uint64_t> hashes_;  // ascending
};

/// Keeps the values of the rows whose Row::order has the smallest hashes. The same rows thus give the same
/// sample.
class RandomSample final : public ReducerState {
  public:
    using ReducerState::ReducerState;

    void add(const Row& row) override {
        const RowValue& value = row.values[reducer_.input];
        if (!value.is_absent()) keep(hash64(row.order, kHashSeed), value);
    }
    void write(WireWriter& out) const override {
        out.varint(sample_.size());
        for (const auto& [hash, value] : sample_) {
            out.u64(hash);
            write_value(out, value);
        }
    }
    void merge(WireReader& in, Budget& budget) override {
        read_each(in, budget, [&] {
            const uint64_t hash = in.u64();
            keep(hash, read_value(in));
        });
    }
    RowValue finish() override {
        RowValue::List list;
        list.reserve(sample_.size());
        for (auto& [hash, value] : sample_) list.push_back(std::move(value));
        return RowValue(std::move(list));
    }

  private:
    void keep(uint64_t hash, const RowValue& value) {
        if (sample_.size() == reducer_.sample_size) {
            if (sample_.empty() || hash >= sample_.rbegin()->first) return;
            bytes_ -= Budget::kTreeNodeBytes + sample_.rbegin()->second.bytes();
            sample_.erase(std::prev(sample_.end()));
        }
        sample_.emplace(hash, value);
        bytes_ += Budget::kTreeNodeBytes + value.bytes();
    }

    std::multimap<uint64_t, RowValue> sample_;
};

class FirstValue final : public ReducerState {
  public:
    explicit FirstValue(const Reducer& reducer) : ReducerState(reducer) { bytes_ += held_bytes(); }

    void add(const Row& row) override {
        const RowValue none;
        offer(row.values[reducer_.input], reducer_.by ? row.values[*reducer_.by] : none, row.order);
    }
    void write(WireWriter& out) const override {
        write_value(out, value_);
        write_value(out, by_);
        out.string(order_);
    }
    void merge(WireReader& in, Budget&) override {
        const RowValue value = read_value(in), by = read_value(in);
        offer(value, by, in.string(in.left()));
    }
    RowValue finish() override { return value_.is_absent() ? RowValue::null() : std::move(value_); }

  private:
    /// Rows without the property behind BY come last in both directions.
    bool comes_first(const RowValue& by, std::string_view order) const {
        if (by.is_nothing() != by_.is_nothing()) return by_.is_nothing();
        const auto comparison = reducer_.is_descending ? compare_values(by_, by) : compare_values(by, by_);
        return comparison != 0 ? comparison < 0 : order < order_;
    }
    void offer(const RowValue& value, const RowValue& by, std::string_view order) {
        if (has_row_ && !comes_first(by, order)) return;
        has_row_ = true;
        bytes_ -= held_bytes();
        value_ = value;
        by_ = by;
        order_ = order;
        bytes_ += held_bytes();
    }
    uint64_t held_bytes() const { return value_.bytes() + by_.bytes() + order_.size(); }

    bool has_row_ = false;
    RowValue value_, by_;
    std::string order_;
};

template <class State, auto... arguments>
std::unique_ptr<ReducerState> make(const Reducer& reducer) {
    return std::make_unique<State>(reducer, arguments...);
}

using Words = std::span<const std::string_view>;

// These read the arguments behind the first, and return false if they are wrong.
Result<bool> no_more(Reducer&, Words words, const SlotFinder&) {
    return words.empty();
}

/// Redis' second argument sizes its sketch. An exact result satisfies any size.
Result<bool> quantile_arguments(Reducer& reducer, Words words, const SlotFinder&) {
    if (words.empty() || words.size() > 2 || (words.size() == 2 && !parse_digits(words[1]))) return false;
    reducer.quantile = parse_double(words[0]).value_or(-1);
    return reducer.quantile >= 0 && reducer.quantile <= 1;
}

Result<bool> sample_arguments(Reducer& reducer, Words words, const SlotFinder&) {
    const auto size = words.size() == 1 ? parse_digits(words[0]) : std::nullopt;
    if (!size) return false;
    if (*size > kMaxSampleSize)
        return fail(ErrorKind::refused,
                    "ERR Sample size too large: at most " + std::to_string(kMaxSampleSize));
    reducer.sample_size = *size;
    return true;
}

Result<bool> first_value_arguments(Reducer& reducer, Words words, const SlotFinder& find_slot) {
    if (words.empty()) return true;
    if (words.size() < 2 || words.size() > 3 || !word_is(words[0], "BY")) return false;
    const auto by = find_slot(without_at_sign(words[1]));
    if (!by) return fail(by.error());
    reducer.by = *by;
    reducer.is_descending = words.size() == 3 && word_is(words[2], "DESC");
    return words.size() == 2 || reducer.is_descending || word_is(words[2], "ASC");
}

struct ReducerKind {
    std::string_view name;
    decltype(Reducer::make_state) make_state;
    decltype(&no_more) read_arguments = no_more;
    bool has_input = true;
};

constexpr ReducerKind kKinds[] = {
    {"COUNT", make<Count>, no_more, false},
    {"COUNT_DISTINCT", make<CountDistinct>},
    {"COUNT_DISTINCTISH", make<CountDistinctish>},
    {"SUM", make<Statistic, sum_of>},
    {"MIN", make<Statistic, min_of>},
    {"MAX", make<Statistic, max_of>},
    {"AVG", make<Statistic, average_of>},
    {"STDDEV", make<Statistic, deviation_of>},
    {"QUANTILE", make<Quantile>, quantile_arguments},
    {"TOLIST", make<ToList>},
    {"FIRST_VALUE", make<FirstValue>, first_value_arguments},
    {"RANDOM_SAMPLE", make<RandomSample>, sample_arguments},
};

Result<Reducer> parse_arguments(const ReducerKind& kind, Words words, const SlotFinder& find_slot) {
    const auto bad_arguments = fail(ErrorKind::invalid, "ERR Bad arguments for " + std::string(kind.name));
    Reducer reducer{.make_state = kind.make_state};
    if (kind.has_input) {
        if (words.empty()) return bad_arguments;
        const auto input = find_slot(without_at_sign(words[0]));
        if (!input) return fail(input.error());
        reducer.input = *input;
        words = words.subspan(1);
    }
    const auto are_right = kind.read_arguments(reducer, words, find_slot);
    if (!are_right) return fail(are_right.error());
    if (!*are_right) return bad_arguments;
    return reducer;
}

}  // namespace reducers_cc
}  // namespace

Result<Reducer> parse_reducer(std::string_view name, std::span<const std::string_view> arguments,
                              const SlotFinder& find_slot) {
    for (const auto& kind : reducers_cc::kKinds)
        if (word_is(name, kind.name)) return reducers_cc::parse_arguments(kind, arguments, find_slot);
    return fail(ErrorKind::invalid, "ERR No such reducer: " + quoted_word(name));
}

}  // namespace torc::aggregate
