#include "search/schema/option_words.h"

#include <utility>

#include "base/text/ascii.h"
#include "base/text/readable.h"
#include "resp/number.h"
#include "search/text/stemmer.h"

namespace torc {

std::string word_for_error(std::string_view word) {
    constexpr size_t kMaxShownBytes = 128;
    return readable(word.substr(0, kMaxShownBytes));
}

bool OptionWords::accept(std::string_view option) {
    if (empty() || !word_is(rest_[0], option)) return false;
    option_ = option;
    rest_ = rest_.subspan(1);
    return true;
}

std::string_view OptionWords::take() {
    if (empty()) {
        refuse_value("Expected an argument, but none provided");
        return {};
    }
    const std::string_view word = rest_[0];
    rest_ = rest_.subspan(1);
    return word;
}

uint64_t OptionWords::take_count(uint64_t min, uint64_t max) {
    const std::optional<uint64_t> count = parse_digits(take());
    if (count && *count >= min && *count <= max) return *count;
    refuse_value("Expected an integer from " + std::to_string(min) + " to " + std::to_string(max));
    return min;
}

double OptionWords::take_number(double min, double max) {
    const std::optional<double> number = parse_double(take());
    if (number && *number >= min && *number <= max) return *number;
    refuse_value("Expected a number from " + format_long_double(min) + " to " + format_long_double(max));
    return min;
}

std::span<const std::string_view> OptionWords::take_list(uint64_t max_count) {
    const uint64_t count = take_count(0, max_count);
    if (count > rest_.size()) {
        refuse_value("Expected " + std::to_string(count) + " arguments");
        return {};
    }
    const std::span<const std::string_view> list = rest_.first(count);
    rest_ = rest_.subspan(count);
    return list;
}

std::string OptionWords::take_language() {
    std::string language = lower_case(take());
    if (!has_stemmer(language)) refuse_unsupported("the language `" + word_for_error(language) + "`");
    return language;
}

void OptionWords::refuse(std::string message) {
    if (!error_) error_ = std::move(message);
    rest_ = {};
}

void OptionWords::refuse_value(std::string_view reason) {
    refuse("ERR Bad arguments for " + std::string(option_) + ": " + std::string(reason));
}

void OptionWords::refuse_unsupported(std::string_view what) {
    refuse("ERR " + std::string(what) + " is not supported");
}

Result<void> OptionWords::result() const {
    if (error_) return fail(ErrorKind::invalid, *error_);
    return {};
}

}  // namespace torc
