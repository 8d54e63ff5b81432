// The functions on strings. As in Redis, they count bytes and change the case of ASCII letters only. Each
// takes time in proportion to its arguments.
#include <algorithm>
#include <bitset>
#include <cmath>

#include "base/text/ascii.h"
#include "search/aggregate/functions.h"

namespace torc::aggregate {
namespace {
namespace string_functions_cc {

Result<RowValue> lower(FunctionArguments arguments) {
    return arguments[0]->string() ? RowValue(lower_case(*arguments[0]->string())) : RowValue::null();
}

Result<RowValue> upper(FunctionArguments arguments) {
    return arguments[0]->string() ? RowValue(upper_case(*arguments[0]->string())) : RowValue::null();
}

Result<RowValue> length(FunctionArguments arguments) {
    return RowValue(static_cast<double>(arguments[0]->string()->size()));
}

Result<RowValue> to_str(FunctionArguments arguments) {
    return RowValue(arguments[0]->to_text());
}

Result<RowValue> startswith(FunctionArguments arguments) {
    return RowValue::of_truth(arguments[0]->string()->starts_with(*arguments[1]->string()));
}

/// Counts overlapping occurrences too, by the method of Knuth, Morris and Pratt.
size_t occurrences(std::string_view text, std::string_view pattern) {
    if (pattern.empty()) return text.size() + 1;
    if (pattern.size() > text.size()) return 0;
    std::vector<uint32_t> border(pattern.size() + 1);  // by the length of a prefix
    const auto extend = [&](uint32_t matched, char next) {
        while (matched > 0 && (matched == pattern.size() || pattern[matched] != next))
            matched = border[matched];
        return pattern[matched] == next ? matched + 1 : 0;
    };
    for (size_t i = 1; i < pattern.size(); ++i) border[i + 1] = extend(border[i], pattern[i]);
    size_t count = 0;
    uint32_t matched = 0;
    for (const char next : text) {
        matched = extend(matched, next);
        if (matched == pattern.size()) ++count;
    }
    return count;
}

Result<RowValue> contains(FunctionArguments arguments) {
    return RowValue(static_cast<double>(occurrences(*arguments[0]->string(), *arguments[1]->string())));
}

/// A negative offset counts from the end, and a negative count leaves out so many bytes at the end.
Result<RowValue> substr(FunctionArguments arguments) {
    const std::string_view text = *arguments[0]->string();
    const auto size = static_cast<double>(text.size());
    double offset = std::trunc(*arguments[1]->number()), count = std::trunc(*arguments[2]->number());
    if (offset < 0) offset += size;
    if (count < 0) count += size - offset;
    const bool has_bytes = offset >= 0 && offset < size && count > 0;
    if (!has_bytes) return RowValue(std::string());
    return RowValue(text.substr(static_cast<size_t>(offset), static_cast<size_t>(std::min(count, size))));
}

Result<RowValue> format(FunctionArguments arguments) {
    const std::string& pattern = *arguments[0]->string();
    std::string text;
    size_t next = 1;
    for (size_t i = 0; i < pattern.size(); ++i) {
        const bool is_specifier = pattern[i] == '%';
        if (is_specifier) ++i;
        if (!is_specifier || pattern[i] == '%') {
            text += pattern[i];
        } else if (pattern[i] != 's') {
            return fail(ErrorKind::invalid, "ERR format() knows only %s and %%");
        } else if (next == arguments.size()) {
            return fail(ErrorKind::invalid, "ERR Not enough arguments for format");
        } else {
            const RowValue& argument = *arguments[next++];
            text += argument.is_nothing() ? "(null)" : argument.to_text();
        }
        if (text.size() > kMaxFormattedBytes) {
            return fail(ErrorKind::refused, "ERR The result of format() exceeds " +
                                                std::to_string(kMaxFormattedBytes) + " bytes");
        }
    }
    return RowValue(std::move(text));
}

/// Returns a test for whether a byte is among these.
auto is_among(std::string_view bytes) {
    std::bitset<256> members;
    for (const char byte : bytes) members.set(static_cast<uint8_t>(byte));
    return [members](char byte) { return members.test(static_cast<uint8_t>(byte)); };
}

Result<RowValue> split(FunctionArguments arguments) {
    const auto is_separator = is_among(arguments.size() > 1 ? *arguments[1]->string() : ",");
    const auto is_stripped = is_among(arguments.size() > 2 ? *arguments[2]->string() : " ");
    std::string_view rest = *arguments[0]->string();
    RowValue::List pieces;
    while (!rest.empty() && pieces.size() < kMaxSplitPieces) {
        std::string_view piece(rest.begin(), std::ranges::find_if(rest, is_separator));
        rest.remove_prefix(std::min(piece.size() + 1, rest.size()));
        while (!piece.empty() && is_stripped(piece.front())) piece.remove_prefix(1);
        while (!piece.empty() && is_stripped(piece.back())) piece.remove_suffix(1);
        if (!piece.empty()) pieces.emplace_back(piece);
    }
    return RowValue(std::move(pieces));
}

constexpr Function kFunctions[] = {
    {"contains", "ss", 2, contains},     {"format", "s*", 1, format}, {"lower", ".", 1, lower},
    {"split", "sss", 1, split},          {"strlen", "s", 1, length},  {"substr", "snn", 3, substr},
    {"startswith", "ss", 2, startswith}, {"to_str", ".", 1, to_str},  {"upper", ".", 1, upper},
};

}  // namespace string_functions_cc
}  // namespace

std::span<const Function> string_functions() {
    return string_functions_cc::kFunctions;
}

}  // namespace torc::aggregate
