// What a decoded cell shows: its winner, its sum, its expiry.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "repl/versions/cell_codec.h"

namespace torc {

struct CollectionHead;

/// Which of two writes is shown: the later stamp, then actor, then birth.
bool ranks_before(const Dot& a, const Dot& b);

/// Of the context, the one that ranks before all others: the last that was written under.
const Dot& last_entry(const Cell& cell);

/// True if the dot's writer has a provisional expiry.
bool has_added_blindly(const Cell& cell, const Dot& dot);
/// True if the dot's writer has added blindly, and no other writer's key had expired by then. Its
/// value or collection then ranks behind all others, as a server that had seen them would have answered
/// WRONGTYPE.
bool ranks_last(const Cell& cell, const Dot& dot);

/// True if the cell has both a blind addition's expiry and the mark of a time at which the key expired.
bool may_have_expired_additions(const Cell& cell);
/// True for a blind addition from before that time. A merge drops it.
bool is_expired_addition(const Cell& cell, const Dot& dot);

/// True if the key's expiry had passed at the time of a blind addition.
bool has_added_after_expiry(const Cell& cell);
/// True if a blind addition followed the key's expiry, and the expired contents haven't been deleted yet. A
/// merge can't drop those, since its copy may lack a renewal. So the whole key counts as expired until its
/// coordinator calls write_end_of_key().
bool has_late_additions(const Cell& cell);

/// Returns null if the cell has no value, or if its values rank behind a counter.
const Sibling* winning_value(const Cell& cell);
/// The values alone, the winner first.
std::vector<const Sibling*> ranked_values(const Cell& cell);

/// Whether a total goes beyond what `value` (null: no value) and the deletes beside it have seen.
bool has_unseen(const Cell& cell, const Sibling* value);
/// The stamp of a blind SET that has replaced totals without seeing them, or 0. It does so only while they
/// don't change.
Stamp totals_hidden_before(const Cell& cell);
inline bool hides_totals(const Cell& cell) {
    return totals_hidden_before(cell) != 0;
}
/// `value` (null: nothing, counted as 0) plus the increments unseen; its own bytes where nothing is unseen
/// or they are no number.
void append_shown(std::string& to, const Cell& cell, const Sibling* value);

/// Keeps the `max` (at least one) latest values and tells how many went, their expiries with them:
/// covered by the context they are gone for every copy. Deletes, types that unite and blind values stay, and
/// don't count. Racing HyperLogLogs stay too, unless `max` is 1.
/// If the siblings would outgrow a record, more values go, and then the lowest ranked of those that stay.
size_t drop_lowest_values(Cell& cell, size_t max);

/// The collection that commands see: null when there's none, or a string that ranks before all of them. `heads`: of all
/// the cell's collections.
const CollectionHead* shown_collection(const Cell& cell, std::span<const CollectionHead> heads);

/// The latest of the expiries; kNoExpiry when one of them is that, or there is none. The result is
/// provisional only if there are no others, or the key had expired and was deleted before the addition. If
/// the latest write is a blind SET, older expiries don't count, and its own gives way to later ones.
int64_t effective_expiry(const Cell& cell);

/// Several values, and each is a HyperLogLog: shown is then what has the elements of all, the highest of each
/// register. Where the registers of one are broken, the winner.
bool are_racing_hyperloglogs(const Cell& cell);
std::string united_hyperloglogs(const Cell& cell);

/// The bytes of all values of this type, in a cell that was decoded and has at least one. It views the cell.
std::string_view concatenated_values(const Cell& cell, ValueType type);

}  // namespace torc
