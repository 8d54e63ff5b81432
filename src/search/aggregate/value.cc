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

Value read_nested_value(WireReader& in, unsigned depth) {
    switch (static_cast<Value::Kind>(in.varint(std::to_underlying(Value::Kind::list)))) {
        case Value::Kind::absent:
            return {};
        case Value::Kind::null:
            return Value::null();
        case Value::Kind::number:
            return Value(read_double(in));
        case Value::Kind::string:
            return Value(in.string(in.left()));
        case Value::Kind::list:
            break;
    }
    if (depth == kMaxListDepth) in.fail();
    Value::List list;
    for (uint64_t left = in.varint(in.left()); left > 0 && in.ok(); --left)
        list.push_back(read_nested_value(in, depth + 1));
    return Value(std::move(list));
}

}  // namespace

Value::Value(const Value& other) = default;
Value::Value(Value&& other) noexcept = default;
Value& Value::operator=(const Value& other) = default;
Value& Value::operator=(Value&& other) noexcept = default;
Value::~Value() = default;

Value Value::null() {
    Value value;
    value.content_ = nullptr;
    return value;
}

std::optional<double> Value::to_number() const {
    if (number()) return *number();
    if (!string()) return std::nullopt;
    return string()->empty() ? 0.0 : parse_double(*string());
}

std::string Value::to_text() const {
    if (number()) return text_of_number(*number());
    return string() ? *string() : std::string();
}

bool Value::is_true() const {
    if (number()) return *number() != 0;
    if (string()) return !string()->empty();
    return list() && !list()->empty();
}

uint64_t Value::bytes() const {
    uint64_t sum = sizeof(Value) + (string() ? string()->size() : 0);
    if (list())
        for (const Value& element : *list()) sum += element.bytes();
    return sum;
}

std::string text_of_number(double number) {
    if (std::isnan(number)) return "nan";  // whose sign depends on the processor
    char text[kMaxDoubleChars];
    if (std::abs(number) < 0x1p63 && number == std::trunc(number))
        return {text, format_integer(text, static_cast<int64_t>(number))};
    return {text, std::to_chars(text, std::end(text), number, std::chars_format::general, 12).ptr};
}

std::weak_ordering compare_values(const Value& a, const Value& b) {
    if (a.is_nothing() && b.is_nothing()) return std::weak_ordering::equivalent;
    if (a.kind() != b.kind()) return a.kind() <=> b.kind();
    if (a.number()) return compare_numbers(*a.number(), *b.number());
    if (a.string()) return *a.string() <=> *b.string();
    return compare_lists(*a.list(), *b.list());
}

std::weak_ordering compare_lists(const Value::List& a, const Value::List& b) {
    return std::lexicographical_compare_three_way(a.begin(), a.end(), b.begin(), b.end(), compare_values);
}

void write_value(WireWriter& out, const Value& value) {
    out.u8(std::to_underlying(value.kind()));
    if (value.number()) write_double(out, *value.number());
    if (value.string()) out.string(*value.string());
    if (value.list()) {
        out.varint(value.list()->size());
        for (const Value& element : *value.list()) write_value(out, element);
    }
}

void write_canonical_value(WireWriter& out, const Value& value) {
    if (value.is_nothing()) {
        write_value(out, Value::null());
    } else if (const double* number = value.number()) {
        // Adding 0 turns -0 into 0.
        write_value(out,
                    Value(std::isnan(*number) ? std::numeric_limits<double>::quiet_NaN() : *number + 0.0));
    } else if (value.list()) {
        out.u8(std::to_underlying(Value::Kind::list));
        out.varint(value.list()->size());
        for (const Value& element : *value.list()) write_canonical_value(out, element);
    } else {
        write_value(out, value);
    }
}

Value read_value(WireReader& in) {
    return read_nested_value(in, 0);
}

void reply_with_value(ReplyWriter& reply, const Value& value) {
    if (value.number()) {
        reply.bulk(text_of_number(*value.number()));
    } else if (value.string()) {
        reply.bulk(*value.string());
    } else if (value.list()) {
        reply.array(value.list()->size());
        for (const Value& element : *value.list()) reply_with_value(reply, element);
    } else {
        reply.null();
    }
}

}  // namespace torc::aggregate
