// The functions on numbers and places.
#include <cmath>
#include <limits>

#include "resp/number.h"
#include "search/aggregate/functions.h"
#include "types/zset/geohash.h"

namespace torc::aggregate {
namespace {
namespace number_functions_cc {

constexpr double kNoNumber = std::numeric_limits<double>::quiet_NaN();

template <auto operation>
Result<RowValue> of_number(FunctionArguments arguments) {
    return RowValue(operation(arguments[0]->to_number().value_or(kNoNumber)));
}

Result<RowValue> to_number(FunctionArguments arguments) {
    if (const auto number = arguments[0]->to_number()) return RowValue(*number);
    return fail(ErrorKind::invalid, "ERR to_number: cannot convert the value");
}

/// Reads "longitude,latitude", where spaces may stand beside the comma or in its place.
std::optional<geo::Point> point_of_text(std::string_view text) {
    const size_t gap = text.find_first_of(", "), second = text.find_first_not_of(", ", gap);
    if (second == std::string_view::npos) return std::nullopt;
    const auto longitude = parse_double(text.substr(0, gap)), latitude = parse_double(text.substr(second));
    if (!longitude || !latitude) return std::nullopt;
    return geo::Point{*longitude, *latitude};
}

/// A point is one string, or two numbers.
std::optional<geo::Point> point_of_arguments(FunctionArguments arguments) {
    if (arguments.size() == 1) return point_of_text(arguments[0]->to_text());
    const auto longitude = arguments[0]->to_number(), latitude = arguments[1]->to_number();
    if (!longitude || !latitude) return std::nullopt;
    return geo::Point{*longitude, *latitude};
}

Result<RowValue> geodistance(FunctionArguments arguments) {
    const bool begins_with_pair =
        arguments.size() == 4 || (arguments.size() == 3 && arguments[0]->to_number());
    const size_t middle = begins_with_pair ? 2 : 1;
    const auto from = point_of_arguments(arguments.first(middle));
    const auto to = point_of_arguments(arguments.subspan(middle));
    if (!from || !to) return RowValue(kNoNumber);
    return RowValue(std::round(geo::distance_m(*from, *to) * 100) / 100);
}

constexpr Function kFunctions[] = {
    {"abs", ".", 1, of_number<[](double x) { return std::abs(x); }>},
    {"ceil", ".", 1, of_number<[](double x) { return std::ceil(x); }>},
    {"exp", ".", 1, of_number<[](double x) { return std::exp(x); }>},
    {"floor", ".", 1, of_number<[](double x) { return std::floor(x); }>},
    {"log", ".", 1, of_number<[](double x) { return std::log(x); }>},
    {"log2", ".", 1, of_number<[](double x) { return std::log2(x); }>},
    {"sqrt", ".", 1, of_number<[](double x) { return std::sqrt(x); }>},
    {"to_number", ".", 1, to_number},
    {"geodistance", "....", 2, geodistance},
};

}  // namespace number_functions_cc
}  // namespace

std::span<const Function> number_functions() {
    return number_functions_cc::kFunctions;
}

}  // namespace torc::aggregate
