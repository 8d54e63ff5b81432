#include "search/aggregate/value.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "resp/number.h"

namespace torc::aggregate {
namespace {

std::weak_ordering compare_numbers(double a, double b) {
    if (std::isnan(a) || std::isnan(b)) return std::isnan(a) <=> std::isnan(b);
    if (a == b) return std::weak_ordering::equivalent;
    return a < b ? std::weak_ordering::less : std::weak_ordering::greater;
}

RowValue read_nested_value(WireReader& in, unsigned depth) {
    switch (static_cast<RowValue::Kind>(in.varint(std::to_underlying(RowValue::Kind::list)))) {
        case RowValue::Kind::absent:
            return {};
        case RowValue::Kind::null:
            return RowValue::null();
        case RowValue::Kind::number:
            return RowValue(read_double(in));
        case RowValue::Kind::string:
            return RowValue(in.string(in.left()));
        case RowValue::Kind::list:
            break;
    }
    if (depth == kMaxListDepth) in.fail();
    RowValue::List list;
    for (uint64_t left = in.varint(in.left()); left > 0 && in.ok(); --left)
        list.push_back(read_nested_value(in, depth + 1));
    return RowValue(std::move(list));
}

}  // namespace

RowValue::RowValue(const RowValue& other) = default;
RowValue::RowValue(RowValue&& other) noexcept = default;
RowValue& RowValue::operator=(const RowValue& other) = default;
RowValue& RowValue::operator=(RowValue&& other) noexcept = default;
RowValue::~RowValue() = default;

RowValue RowValue::null() {
    RowValue value;
    value.content_ = nullptr;
    return value;
}

std::optional<double> RowValue::to_number() const {
    if (number()) return *number();
    if (!string()) return std::nullopt;
    return string()->empty() ? 0.0 : parse_double(*string());
}

std::string RowValue::to_text() const {
    if (number()) return text_of_number(*number());
    return string() ? *string() : std::string();
}

bool RowValue::is_true() const {
    if (number()) return *number() != 0;
    if (string()) return !string()->empty();
    return list() && !list()->empty();
}

uint64_t RowValue::bytes() const {
    uint64_t sum = sizeof(RowValue) + (string() ? string()->size() : 0);
    if (list())
        for (const RowValue& element : *list()) sum += element.bytes();
    return sum;
}

std::string text_of_number(double number) {
    if (std::isnan(number)) return "nan";  // whose sign depends on the processor
    char text[kMaxDoubleChars];
    if (std::abs(number) < 0x1p63 && number == std::trunc(number))
        return {text, format_integer(text, static_cast<int64_t>(number))};
    return {text, std::to_chars(text, std::end(text), number, std::chars_format::general, 12).ptr};
}

std::weak_ordering compare_values(const RowValue& a, const RowValue& b) {
    if (a.is_nothing() && b.is_nothing()) return std::weak_ordering::equivalent;
    if (a.kind() != b.kind()) return a.kind() <=> b.kind();
    if (a.number()) return compare_numbers(*a.number(), *b.number());
    if (a.string()) return *a.string() <=> *b.string();
    return compare_lists(*a.list(), *b.list());
}

std::weak_ordering compare_lists(const RowValue::List& a, const RowValue::List& b) {
    return std::lexicographical_compare_three_way(a.begin(), a.end(), b.begin(), b.end(), compare_values);
}

void write_value(WireWriter& out, const RowValue& value) {
    out.u8(std::to_underlying(value.kind()));
    if (value.number()) write_double(out, *value.number());
    if (value.string()) out.string(*value.string());
    if (value.list()) {
        out.varint(value.list()->size());
        for (const RowValue& element : *value.list()) write_value(out, element);
    }
}

void write_canonical_value(WireWriter& out, const RowValue& value) {
    if (value.is_nothing()) {
        write_value(out, RowValue::null());
    } else if (const double* number = value.number()) {
        // Adding 0 turns -0 into 0.
        write_value(out,
                    RowValue(std::isnan(*number) ? std::numeric_limits<double>::quiet_NaN() : *number + 0.0));
    } else if (value.list()) {
        out.u8(std::to_underlying(RowValue::Kind::list));
        out.varint(value.list()->size());
        for (const RowValue& element : *value.list()) write_canonical_value(out, element);
    } else {
        write_value(out, value);
    }
}

RowValue read_value(WireReader& in) {
    return read_nested_value(in, 0);
}

void reply_with_value(ReplyWriter& reply, const RowValue& value) {
    if (value.number()) {
        reply.bulk(text_of_number(*value.number()));
    } else if (value.string()) {
        reply.bulk(*value.string());
    } else if (value.list()) {
        reply.array(value.list()->size());
        for (const RowValue& element : *value.list()) reply_with_value(reply, element);
    } else {
        reply.null();
    }
}

}  // namespace torc::aggregate
