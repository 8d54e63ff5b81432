// A document or a group on its way through an aggregation.
//
// Thread rule: a value.
#pragma once

#include <cstdint>
#include <string>

#include "search/aggregate/value.h"

namespace torc::aggregate {

/// The place of a property in a row. Each GROUPBY numbers its properties anew.
using Slot = uint32_t;

struct Row {
    /// Of two rows that tie, the one whose bytes here are lower comes first. They don't depend on the node:
    /// they are a document's key, or the row's rank in the step before.
    std::string order;
    RowValue::List values;  // by slot

    uint64_t bytes() const {
        uint64_t sum = sizeof(Row) + order.size();
        for (const RowValue& value : values) sum += value.bytes();
        return sum;
    }
};

/// Bytes that sort as the numbers do.
inline std::string order_of_rank(uint64_t rank) {
    std::string bytes(sizeof rank, '\0');
    for (size_t i = sizeof rank; i-- > 0; rank >>= 8) bytes[i] = static_cast<char>(rank);
    return bytes;
}

}  // namespace torc::aggregate
