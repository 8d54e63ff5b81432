#include "repl/cell/blind_values.h"

#include <algorithm>

#include "repl/collection/cell_value.h"
#include "repl/versions/provisional_expiry.h"

namespace torc {

bool is_blind_value(const Cell& cell, const Sibling& value) {
    return std::ranges::any_of(cell.expiries, [&value](const ExpirySibling& expiry) {
        return expiry.dot == value.dot && is_provisional(expiry.at_ms);
    });
}

bool has_ordinary_value(const Cell& cell) {
    return std::ranges::any_of(
        cell.siblings, [&cell](const Sibling& value) { return !value.nil && !is_blind_value(cell, value); });
}

std::string united_blind_values(const Cell& cell) {
    const ValueType type = winning_value(cell)->type;
    Cell blind = cell;
    erase_from(blind.siblings,
               [&](const Sibling& value) { return value.type != type || !is_blind_value(cell, value); });
    if (are_racing_hyperloglogs(blind)) return united_hyperloglogs(blind);
    std::string parts;
    for (const Sibling& value : blind.siblings) parts += value.bytes;
    return parts;
}

}  // namespace torc
