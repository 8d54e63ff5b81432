// An expression of APPLY or FILTER, and its evaluation.
//
// Thread rule: a value.
#pragma once

#include <cstdint>
#include <vector>

#include "search/aggregate/budget.h"
#include "search/aggregate/row.h"

namespace torc::aggregate {

struct Function;

enum class Operator : uint8_t {
    either,
    both,
    equal,
    unequal,
    less,
    at_most,
    greater,
    at_least,
    add,
    subtract,
    multiply,
    divide,
    remainder,
    power,
};

struct Expression {
    enum class Kind : uint8_t {
        literal,   // `value`
        property,  // `slot`; `value` is its name
        chain,     // operands, joined from the left by `operators`. A long `a || b || ...` is thus not deep.
        negation,  // one operand
        exists,    // one operand
        choice,    // case(): a condition and two results
        call,      // `function`, with the operands as arguments
    };

    Kind kind = Kind::literal;
    RowValue value = {};
    Slot slot = 0;
    const Function* function = nullptr;
    std::vector<Expression> operands = {};
    std::vector<Operator> operators = {};  // one less than the operands
};

/// An error stops the budget, and the result then has no meaning. As in Redis, an absent property is an error
/// outside exists().
RowValue evaluate(const Expression& expression, const Row& row, Budget& budget);

}  // namespace torc::aggregate
