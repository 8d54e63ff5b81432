#include "types/json/json_path.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "base/text/ascii.h"
#include "base/text/utf8.h"
#include "types/json/json_parser.h"
#include "types/json/json_text.h"

namespace torc {
namespace {
namespace json_path_cc {

constexpr size_t kMaxSelectors = 1024, kMaxConditions = 4096, kMaxNames = 65'536, kMaxNesting = 32;

using Kind = JsonSelector::Kind;
using Test = JsonFilter::Test;

/// Each comes before those that are its prefix.
constexpr std::pair<std::string_view, Test> kComparisons[] = {
    {"==", Test::equal},    {"!=", Test::unequal}, {"=~", Test::matches}, {"<=", Test::at_most},
    {">=", Test::at_least}, {"<", Test::less},     {">", Test::greater},
};

bool may_be_in_bare_name(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_decimal_digit(c) ||
           std::string_view("-_`~+#%$^/:").contains(c);
}

/// Spaces may stand between any two tokens. Each method returns false at the first error.
class PathParser {
  public:
    explicit PathParser(std::string_view text) : rest_(text) {}

    size_t unread() const { return rest_.size(); }
    /// Ends the error's message if the path has exceeded a limit.
    const std::string& excess() const { return excess_; }

    bool whole(JsonPath& path) {
        if (!path.is_legacy) take("$");
        // A legacy path may leave out its first dot.
        const bool has_dot = !path.is_legacy || rest_.starts_with('.') || rest_.starts_with('[');
        if (!has_dot && !dotted(path.selectors.emplace_back())) return false;
        return selectors(path.selectors) && rest_.empty();
    }

  private:
    bool count(size_t& counter, size_t max_count, std::string_view what) {
        if (++counter > max_count) excess_ = fmt::format(", which has more than {} {}", max_count, what);
        return counter <= max_count;
    }
    char peek() {
        while (rest_.starts_with(' ')) rest_.remove_prefix(1);
        return rest_.empty() ? '\0' : rest_.front();
    }
    bool take(std::string_view token) {
        if (peek() != token.front() || !rest_.starts_with(token)) return false;
        rest_.remove_prefix(token.size());
        return true;
    }
    std::string_view take_while(bool (*belongs)(char)) {
        const std::string_view taken(rest_.begin(), std::ranges::find_if_not(rest_, belongs));
        rest_.remove_prefix(taken.size());
        return taken;
    }

    bool selectors(std::vector<JsonSelector>& out) {
        while (peek() == '.' || peek() == '[') {
            if (!count(selector_count_, kMaxSelectors, "selectors")) return false;
            JsonSelector& selector = out.emplace_back();
            selector.descends = take("..");
            if (!selector.descends) take(".");
            if (!(take("[") ? bracketed(selector) && take("]") : dotted(selector))) return false;
        }
        return true;
    }

    bool dotted(JsonSelector& selector) {
        if (take("*")) return true;
        const std::string_view name = take_while(may_be_in_bare_name);
        selector.kind = Kind::names;
        selector.names.push_back(json_quoted(name));
        return !name.empty();
    }

    bool bracketed(JsonSelector& selector) {
        if (take("*")) return true;
        if (take("?")) {
            selector.kind = Kind::filter;
            return alternatives(selector.filter.emplace_back());
        }
        if (peek() != '"' && peek() != '\'') return indexes_or_slice(selector);
        selector.kind = Kind::names;
        do {
            if (!count(name_count_, kMaxNames, "names") || !quoted(selector.names.emplace_back()))
                return false;
        } while (take(","));
        return true;
    }

    bool indexes_or_slice(JsonSelector& selector) {
        std::optional<int64_t> number = integer();
        if (take(":")) {
            const int64_t end = integer().value_or(INT64_MAX);
            const int64_t step = take(":") ? integer().value_or(1) : 1;
            selector.kind = Kind::slice;
            selector.numbers = {number.value_or(0), end, step};
            return step > 0;
        }
        selector.kind = Kind::indexes;
        for (; number; number = integer()) {
            selector.numbers.push_back(*number);
            if (!take(",")) return true;
        }
        return false;
    }

    /// Takes nothing unless an integer follows.
    std::optional<int64_t> integer() {
        const size_t sign = peek() == '-' ? 1 : 0;
        int64_t number = 0;
        const auto [end, error] = std::from_chars(rest_.begin(), rest_.end(), number);
        const auto size = static_cast<size_t>(end - rest_.begin());
        if (error != std::errc() || (size > sign + 1 && rest_[sign] == '0')) return std::nullopt;
        rest_.remove_prefix(size);
        return number;
    }

    /// A backslash escapes only the quote and itself.
    bool quoted(std::string& canonical) {
        const char quote = peek();
        if (quote != '"' && quote != '\'') return false;
        rest_.remove_prefix(1);
        std::string bytes;
        while (!rest_.starts_with(quote)) {
            if (rest_.starts_with('\\')) {
                rest_.remove_prefix(1);
                if (!rest_.starts_with(quote) && !rest_.starts_with('\\')) return false;
            }
            const size_t size = rest_.empty() ? 0 : first_utf8_character(rest_).size;
            if (size == 0) return false;
            bytes += rest_.substr(0, size);
            rest_.remove_prefix(size);
        }
        rest_.remove_prefix(1);
        canonical = json_quoted(bytes);
        return true;
    }

    /// && binds tighter than ||.
    bool alternatives(JsonFilter& filter) {
        if (!count(nesting_, kMaxNesting, "levels of nesting")) return false;
        filter.test = Test::any_part;
        do {
            JsonFilter& conjunction = filter.parts.emplace_back();
            conjunction.test = Test::all_parts;
            do {
                if (!condition(conjunction.parts.emplace_back())) return false;
            } while (take("&&"));
        } while (take("||"));
        --nesting_;
        return true;
    }

    bool condition(JsonFilter& filter) {
        if (!count(condition_count_, kMaxConditions, "conditions")) return false;
        if (take("(")) return alternatives(filter) && take(")");
        if (!operand(filter.left)) return false;
        for (const auto& [token, test] : kComparisons) {
            if (!take(token)) continue;
            filter.test = test;
            return operand(filter.right);
        }
        return true;
    }

    bool operand(JsonOperand& out) {
        const char first = peek();
        if (first == '"' || first == '\'') return quoted(out.literal);
        if (take("@") || take("$")) {
            out.kind = first == '@' ? JsonOperand::Kind::from_current : JsonOperand::Kind::from_root;
            const bool lacks_dot = peek() == '*' || may_be_in_bare_name(peek());
            return (!lacks_dot || dotted(out.selectors.emplace_back())) && selectors(out.selectors);
        }
        const auto is_in_literal = [](char c) {
            return is_decimal_digit(c) || c == '-' || c == '.' || (c >= 'a' && c <= 'z');
        };
        const std::string_view word = take_while(is_in_literal);
        const bool has_exponent = (first == '-' || is_decimal_digit(first)) && word.contains('e');
        return !has_exponent && append_canonical_json(out.literal, word).has_value();
    }

    std::string_view rest_;
    size_t selector_count_ = 0, condition_count_ = 0, name_count_ = 0, nesting_ = 0;
    std::string excess_;
};

}  // namespace json_path_cc
}  // namespace

bool JsonPath::is_static() const {
    return std::ranges::all_of(selectors, [](const JsonSelector& selector) {
        return !selector.descends && selector.names.size() + selector.numbers.size() == 1;
    });
}

bool is_legacy_json_path(std::string_view text) {
    return text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
}

Result<JsonPath> parse_json_path(std::string_view text) {
    JsonPath path{is_legacy_json_path(text), {}};
    if (text == "$" || text == ".") return path;
    json_path_cc::PathParser parser(text);
    if (parser.whole(path)) return path;
    return fail(ErrorKind::invalid, fmt::format("Error occurred at position {} of the path{}",
                                                text.size() - parser.unread() + 1, parser.excess()));
}

}  // namespace torc
