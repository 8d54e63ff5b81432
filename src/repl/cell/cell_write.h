// Steps of a write to a decoded cell, for whole ones (cell_write.cc) and heads (paged_cell.cc).
//
// Thread-safe.
#pragma once

#include <cstdint>

#include "repl/cell/cell.h"
#include "repl/versions/cell_codec.h"

namespace torc {

/// Clamps an expiry to the ranges that a cell can store. Times before 1970 have passed anyway.
int64_t stored_expiry(int64_t at_ms, const WriteStamp& stamp);

/// Extends the cell's context by a new dot. Outside a split it also calls forget_end_of_key().
Dot issue_dot(Cell& cell, WriteStamp stamp);

/// Removes the mark of when the key last expired (provisional_expiry.h).
void forget_end_of_key(Cell& cell);

/// Replaces the cell's expiries, except that mark. A provisional expiry replaces only its writer's last one,
/// because the others still identify their writers' additions.
void replace_expiries(Cell& cell, const ExpirySibling& expiry);

/// Applies a collection's write to the rest of the cell: it removes strings, and sets the expiry if that
/// differs.
void cover_all_but_collection(Cell& cell, const Dot& dot, int64_t expire_at_ms);

}  // namespace torc
