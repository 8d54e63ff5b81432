#include "search/aggregate/expression.h"

#include <cmath>
#include <limits>
#include <utility>

#include "search/aggregate/functions.h"
#include "search/schema/option_words.h"

namespace torc::aggregate {
namespace {

class Evaluator {
  public:
    Evaluator(const Row& row, Budget& budget) : row_(row), budget_(budget) {}

    /// Returns a literal or a property without copying it. Any other result is put into `made`.
    const RowValue& value_of(const Expression& expression, RowValue& made) {
        const RowValue& value = look_up_or_compute(expression, made);
        budget_.touch(value.bytes());
        return value;
    }

  private:
    const RowValue& look_up_or_compute(const Expression& expression, RowValue& made) {
        const std::vector<Expression>& operands = expression.operands;
        switch (expression.kind) {
            case Expression::Kind::literal:
                return expression.value;
            case Expression::Kind::property:
                return property(expression);
            case Expression::Kind::choice:
                return value_of(operands[is_true(operands[0]) ? 1 : 2], made);
            case Expression::Kind::chain:
                return made = chain(expression);
            case Expression::Kind::negation:
                return made = RowValue::of_truth(!is_true(operands[0]));
            case Expression::Kind::exists:
                return made = RowValue::of_truth(exists(operands[0]));
            case Expression::Kind::call:
                return made = call(expression);
        }
        std::unreachable();
    }

    bool is_true(const Expression& expression) {
        RowValue made;
        return value_of(expression, made).is_true();
    }

    const RowValue& property(const Expression& expression) {
        const RowValue& value = row_.values[expression.slot];
        if (value.is_absent()) {
            budget_.refuse(
                "Could not find the value for a parameter name, consider using EXISTS if applicable for " +
                word_for_error(expression.value.to_text()));
        }
        return value;
    }

    bool exists(const Expression& expression) {
        if (expression.kind == Expression::Kind::property) return !row_.values[expression.slot].is_absent();
        RowValue made;
        return !value_of(expression, made).is_nothing();
    }

    RowValue chain(const Expression& expression) {
        RowValue result;
        const RowValue* left = &value_of(expression.operands[0], result);
        for (size_t i = 0; i < expression.operators.size() && budget_.ok(); ++i) {
            result = join(*left, expression.operators[i], expression.operands[i + 1]);
            left = &result;
        }
        return result;
    }

    RowValue join(const RowValue& left, Operator op, const Expression& operand) {
        if (op == Operator::either) return RowValue::of_truth(left.is_true() || is_true(operand));
        if (op == Operator::both) return RowValue::of_truth(left.is_true() && is_true(operand));
        RowValue made;
        const RowValue& right = value_of(operand, made);
        if (op <= Operator::at_least) return RowValue::of_truth(compare(left, op, right));
        const auto a = left.to_number(), b = right.to_number();
        if (a && b) return RowValue(calculate(*a, op, *b));
        budget_.refuse("Could not convert value to a number");
        return {};
    }

    /// Beside a number, a string counts as a number.
    bool compare(const RowValue& left, Operator op, const RowValue& right) {
        std::partial_ordering order = compare_values(left, right);
        if ((left.number() || right.number()) && !left.is_nothing() && !right.is_nothing()) {
            const auto a = left.to_number(), b = right.to_number();
            order = a && b ? *a <=> *b : std::partial_ordering::unordered;
            if (!(a && b) && op != Operator::equal && op != Operator::unequal)
                return budget_.refuse("Error converting string to a number");
        }
        switch (op) {
            case Operator::equal:
                return order == 0;
            case Operator::unequal:
                return order != 0;
            case Operator::less:
                return order < 0;
            case Operator::at_most:
                return order <= 0;
            case Operator::greater:
                return order > 0;
            default:
                return order >= 0;
        }
    }

    static double calculate(double a, Operator op, double b) {
        switch (op) {
            case Operator::add:
                return a + b;
            case Operator::subtract:
                return a - b;
            case Operator::multiply:
                return a * b;
            case Operator::divide:
                return b != 0 ? a / b : std::numeric_limits<double>::quiet_NaN();
            case Operator::remainder:
                return std::fmod(a, b);
            default:
                return std::pow(a, b);
        }
    }

    RowValue call(const Expression& expression) {
        RowValue::List made(expression.operands.size());
        std::vector<const RowValue*> arguments(made.size());
        for (size_t i = 0; i < made.size(); ++i) {
            arguments[i] = &value_of(expression.operands[i], made[i]);
            if (!budget_.ok()) return {};
        }
        auto result = expression.function->call(arguments);
        if (!result) {
            budget_.stop(std::move(result.error()));
            return {};
        }
        made_bytes_ += result->bytes();
        budget_.fits(made_bytes_);
        return std::move(*result);
    }

    const Row& row_;
    Budget& budget_;
    uint64_t made_bytes_ = 0;  // of the results of all calls, which may be alive at once
};

}  // namespace

RowValue evaluate(const Expression& expression, const Row& row, Budget& budget) {
    RowValue made;
    const RowValue& value = Evaluator(row, budget).value_of(expression, made);
    if (&value != &made) made = value;
    return made;
}

}  // namespace torc::aggregate
