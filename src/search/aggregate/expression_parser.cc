#include "search/aggregate/expression_parser.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text/ascii.h"
#include "search/aggregate/functions.h"

namespace torc::aggregate {
namespace {
namespace expression_parser_cc {

enum Binding : uint8_t { kOr, kAnd, kComparison, kSum, kProduct, kPower };

struct OperatorSign {
    std::string_view text;
    Operator op;
    Binding binding;
};

// A sign stands before those that it begins with.
constexpr OperatorSign kSigns[] = {
    {"||", Operator::either, kOr},
    {"&&", Operator::both, kAnd},
    {"==", Operator::equal, kComparison},
    {"!=", Operator::unequal, kComparison},
    {"<=", Operator::at_most, kComparison},
    {">=", Operator::at_least, kComparison},
    {"<", Operator::less, kComparison},
    {">", Operator::greater, kComparison},
    {"+", Operator::add, kSum},
    {"-", Operator::subtract, kSum},
    {"*", Operator::multiply, kProduct},
    {"/", Operator::divide, kProduct},
    {"%", Operator::remainder, kProduct},
    {"^", Operator::power, kPower},
};

bool is_letter(char c) {
    return lower_case(c) >= 'a' && lower_case(c) <= 'z';
}

bool is_name_byte(char c) {
    return is_letter(c) || is_decimal_digit(c) || c == '_' || static_cast<uint8_t>(c) >= 0x80;
}

/// Precedence climbing. After the first error the text seems to have ended, so all loops and calls return.
class Parser {
  public:
    Parser(std::string_view text, const SlotFinder& find_slot)
        : text_(text), rest_(text), find_slot_(find_slot) {}

    Result<Expression> parse() {
        Expression whole = expression(kOr);
        if (!rest_.empty()) syntax_error();
        if (error_) return fail(*error_);
        return whole;
    }

  private:
    Expression expression(int weakest) {
        if (depth_ == kMaxExpressionDepth)
            return refuse("An expression may nest at most " + std::to_string(kMaxExpressionDepth) +
                          " levels deep");
        ++depth_;
        Expression chain{.kind = Expression::Kind::chain};
        chain.operands.push_back(operand());
        while (const OperatorSign* sign = take_operator(weakest)) {
            chain.operators.push_back(sign->op);
            chain.operands.push_back(expression(sign->binding == kPower ? kPower : sign->binding + 1));
        }
        --depth_;
        if (chain.operators.empty()) return std::move(chain.operands[0]);
        return chain;
    }

    const OperatorSign* take_operator(int weakest) {
        for (const OperatorSign& sign : kSigns)
            if (sign.binding >= weakest && take(sign.text)) return &sign;
        return nullptr;
    }

    Expression operand() {
        if (take("(")) {
            Expression inner = expression(kOr);
            if (!take(")")) return syntax_error();
            return inner;
        }
        if (take("!")) {
            Expression negation{.kind = Expression::Kind::negation};
            negation.operands.push_back(expression(kComparison));
            return negation;
        }
        if (take("@")) return property();
        if (take("\"")) return string_up_to('"');
        if (take("'")) return string_up_to('\'');
        if (rest_.empty() || !is_letter(rest_[0]) || word_is(next_word(), "inf")) return number();
        const std::string_view word = next_word();
        rest_.remove_prefix(word.size());
        if (take("(")) return call(word);
        if (word == "NULL") return {.value = RowValue::null()};
        return refuse("Unknown symbol " + quoted_word(word));
    }

    Expression number() {
        const bool is_negative = take("-");
        if (!is_negative) take("+");
        double number = 0;
        const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
        if (error != std::errc() || rest_.starts_with('-')) return syntax_error();
        rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
        return {.value = RowValue(is_negative ? -number : number)};
    }

    Expression string_up_to(char quote) {
        std::string text;
        while (!rest_.empty() && rest_[0] != quote) text += take_byte();
        if (rest_.empty()) return syntax_error();
        rest_.remove_prefix(1);
        return {.value = RowValue(std::move(text))};
    }

    Expression property() {
        std::string name;
        while (!rest_.empty() && (is_name_byte(rest_[0]) || is_at_escape())) name += take_byte();
        if (name.empty()) return syntax_error();
        const auto slot = find_slot_(name);
        if (!slot) return stop(slot.error());
        return {.kind = Expression::Kind::property, .value = RowValue(std::move(name)), .slot = *slot};
    }

    Expression call(std::string_view name) {
        Expression call{.kind = Expression::Kind::call, .function = find_function(name)};
        if (word_is(name, "exists")) {
            call.kind = Expression::Kind::exists;
        } else if (word_is(name, "case")) {
            call.kind = Expression::Kind::choice;
        } else if (word_is(name, "matched_terms")) {
            return refuse("matched_terms() is not supported");
        } else if (!call.function) {
            return refuse("Unknown function name " + quoted_word(name));
        }
        if (!take(")")) {
            do call.operands.push_back(expression(kOr));
            while (take(","));
            if (!take(")")) return syntax_error();
        }
        const size_t count = call.operands.size();
        if (call.function ? !call.function->takes(count)
                          : count != (call.kind == Expression::Kind::exists ? 1 : 3))
            return refuse("Wrong number of arguments for " + std::string(name) + "()");
        return call;
    }

    /// Skips spaces even if `sign` doesn't follow.
    bool take(std::string_view sign) {
        rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
        if (!rest_.starts_with(sign)) return false;
        rest_.remove_prefix(sign.size());
        return true;
    }

    /// A backslash escapes punctuation and spaces. Before a letter or a digit it stands for itself.
    bool is_at_escape() const {
        return rest_.size() > 1 && rest_[0] == '\\' && (rest_[1] == '_' || !is_name_byte(rest_[1]));
    }

    char take_byte() {
        if (is_at_escape()) rest_.remove_prefix(1);
        const char byte = rest_[0];
        rest_.remove_prefix(1);
        return byte;
    }

    std::string_view next_word() const {
        return {rest_.begin(), std::ranges::find_if_not(rest_, is_name_byte)};
    }

    Expression syntax_error() {
        if (error_) return {};
        return refuse("Syntax error at offset " + std::to_string(text_.size() - rest_.size()) + " near " +
                      quoted_word(rest_));
    }

    Expression refuse(const std::string& reason) { return stop({ErrorKind::invalid, "ERR " + reason}); }

    Expression stop(const Error& error) {
        if (!error_) error_ = error;
        rest_.remove_prefix(rest_.size());
        return {};
    }

    std::string_view text_, rest_;
    const SlotFinder& find_slot_;
    size_t depth_ = 0;
    std::optional<Error> error_;
};

}  // namespace expression_parser_cc
}  // namespace

Result<Expression> parse_expression(std::string_view text, const SlotFinder& find_slot) {
    if (text.size() > kMaxExpressionBytes) {
        return fail(ErrorKind::refused,
                    "ERR An expression may have at most " + std::to_string(kMaxExpressionBytes) + " bytes");
    }
    return expression_parser_cc::Parser(text, find_slot).parse();
}

}  // namespace torc::aggregate
