// A blind addition to a HyperLogLog or Bloom filter doesn't change the value that its node has, since the
// majority may have deleted that. It goes into a sibling that holds only such additions, and commands see the
// union. That sibling is a *blind value*: it has the dot of a provisional expiry.
//
// Pure functions; thread-safe.
#pragma once

#include <string>

#include "repl/versions/cell_codec.h"

namespace torc {

bool is_blind_value(const Cell& cell, const Sibling& value);
bool has_ordinary_value(const Cell& cell);
/// The union of the blind values that are of the same kind as the value that shows; empty if there are none.
/// The cell must show a HyperLogLog or a filter, and have an ordinary value.
std::string united_blind_values(const Cell& cell);

}  // namespace torc
