// Finds, in bounded steps, the changes that a peer's copy of a paged collection has and this node's lacks.
//
// The asker's context identifies the elements that the peer has added. Removed elements leave no trace, so
// the asker sends a sum for each range of positions (paged_atoms.h). Where the peer's sum differs, it lists
// the elements that it still has. Both sides read all their dots. The bus carries an eighth of a byte for
// each, plus the difference. The sums name an incremented number by its origin (element_total.h), so the
// asker learns whether the peer has any version of it.
//
//   question   [text: the asker's cell without elements][first position], then for each range
//              [its last position less its first][sum 8]
//   answer     [last position answered][sum of all atoms up to there 8][text: atoms, see atom_codec.h],
//              in a stream's last answer [text: its groups],
//              then for each range that differs [first position][last less first][text: a sum of 8 an atom]
//
// Positions are varints. The peer answers from one snapshot; the asker's copy may be written meanwhile.
//
// Thread rule: the thread of the pages; throws as PagedAtoms does.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "repl/paged/paged_atoms.h"
#include "repl/paged/paged_join.h"

namespace torc {

class RangeComparison {
  public:
    /// Heads of collections of one type. `step_bytes`: about how much a question reads.
    RangeComparison(std::string_view mine, std::string_view theirs, uint64_t step_bytes);

    /// Whether the comparison holds for the cell that this copy has now. It doesn't once writes have come
    /// that the peer had, too: it may have removed their elements.
    bool holds_for(std::string_view mine) const;
    std::string ask(PagedAtoms& mine) const;
    /// False when the answer is malformed, or the peer's atoms aren't those of its head.
    bool take(PagedAtoms& mine, std::string_view answer);

    bool is_done() const { return is_done_; }
    /// The difference found so far. It points into this object.
    CopyDifference difference() const { return {theirs_, added_, removed_, groups_}; }

  private:
    std::string seen_;  // this copy's cell at the beginning, without its elements
    std::string theirs_;
    uint64_t step_bytes_;
    AtomPosition next_ = 0;
    uint64_t their_sum_ = 0;
    bool is_done_ = false;
    std::string added_, removed_, groups_;
};

struct FetchAnswer {
    std::string bytes;
    bool is_last = false;
};
/// Reads about `step_bytes`, and one element at least. Nothing when the question is malformed.
std::optional<FetchAnswer> answer_ranges(PagedAtoms& mine, std::string_view question, uint64_t step_bytes);

}  // namespace torc
