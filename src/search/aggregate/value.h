// The values that the rows of an aggregation hold, how they compare, and their form between nodes.
//
// Thread rule: values.
#pragma once

#include <bit>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/wire/wire.h"
#include "resp/reply.h"

namespace torc::aggregate {

/// Lists nest by at most one level for each step of a pipeline, which has fewer steps than this.
inline constexpr unsigned kMaxListDepth = 128;

class RowValue {
  public:
    /// A reply leaves out an absent property, and shows a null one. The numbers are sent between nodes.
    enum class Kind : uint8_t { absent, null, number, string, list };
    using List = std::vector<RowValue>;

    RowValue() = default;
    explicit RowValue(double number) : content_(number) {}
    explicit RowValue(std::string text) : content_(std::move(text)) {}
    explicit RowValue(std::string_view text) : content_(std::string(text)) {}
    explicit RowValue(List list) : content_(std::move(list)) {}
    static RowValue null();
    static RowValue of_truth(bool truth) { return RowValue(truth ? 1.0 : 0.0); }

    // Inline, the variant's code would be repeated in every function that touches a value.
    RowValue(const RowValue& other);
    RowValue(RowValue&& other) noexcept;
    RowValue& operator=(const RowValue& other);
    RowValue& operator=(RowValue&& other) noexcept;
    ~RowValue();

    Kind kind() const { return static_cast<Kind>(content_.index()); }
    bool is_absent() const { return kind() == Kind::absent; }
    /// Absent or null.
    bool is_nothing() const { return kind() <= Kind::null; }
    /// Each of these returns null if the value is of another kind.
    const double* number() const { return std::get_if<double>(&content_); }
    const std::string* string() const { return std::get_if<std::string>(&content_); }
    const List* list() const { return std::get_if<List>(&content_); }

    /// A string converts if all of it is a number. As in Redis, the empty string is 0.
    std::optional<double> to_number() const;
    /// Numbers print as in replies. All else but a string gives "".
    std::string to_text() const;
    /// False for nothing, 0, "" and the empty list.
    bool is_true() const;
    /// An estimate of its memory.
    uint64_t bytes() const;

  private:
    std::variant<std::monostate, std::nullptr_t, double, std::string, List> content_;
};

/// Whole numbers print in full, and others with 12 digits.
std::string text_of_number(double number);

/// A total order: nothing, numbers (NaN last), strings by their bytes, lists.
std::weak_ordering compare_values(const RowValue& a, const RowValue& b);
std::weak_ordering compare_lists(const RowValue::List& a, const RowValue::List& b);

struct ValueOrder {
    bool operator()(const RowValue& a, const RowValue& b) const { return compare_values(a, b) < 0; }
};

inline void write_double(WireWriter& out, double number) {
    out.u64(std::bit_cast<uint64_t>(number));
}
inline double read_double(WireReader& in) {
    return std::bit_cast<double>(in.u64());
}

void write_value(WireWriter& out, const RowValue& value);
/// Writes the same bytes for values that compare_values() finds equal. read_value() reads them.
void write_canonical_value(WireWriter& out, const RowValue& value);
/// Malformed bytes make the reader fail.
RowValue read_value(WireReader& in);

void reply_with_value(ReplyWriter& reply, const RowValue& value);

}  // namespace torc::aggregate
