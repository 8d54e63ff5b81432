#include "repl/paged/range_comparison.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "repl/collection/atom_codec.h"
#include "repl/collection/collection_parts.h"

namespace torc {
namespace {

/// 128 elements a range at the usual step of 256 KB.
constexpr uint64_t kStepBytesPerElementOfRange = 2048;

/// The answering side, as it walks along the ranges of a question.
class AskedRanges {
  public:
    AskedRanges(ByteReader& question, AtomPosition first) : question_(question) { open(first); }

    /// Closes the ranges before this position. False when none was asked for there.
    bool reach(AtomPosition at) {
        while (at > last_ && question_.left() != 0) {
            close(last_);
            open(last_ + 1);
        }
        return at <= last_;
    }
    /// An atom in the range that was reached, whose origin the asker has seen.
    void keep(const Atom& atom) {
        const uint64_t sum = sum_of_origin(atom);
        sum_ ^= sum;
        append_le(kept_, sum);
    }
    /// `walked`: the last position looked at. Returns the last that is answered.
    AtomPosition finish(AtomPosition walked) {
        const AtomPosition last = reach(walked) ? walked : last_;
        close(last);
        return last;
    }

    std::string differing;

  private:
    void open(AtomPosition first) {
        first_ = first;
        last_ = first + question_.wide_varint();
        sum_ = question_.fixed<uint64_t>();
        if (last_ < first) question_.fail();
        kept_.clear();
    }
    void close(AtomPosition last) {
        if (sum_ == 0) return;
        append_wide_varint(differing, first_);
        append_wide_varint(differing, last - first_);
        append_text(differing, kept_);
    }

    ByteReader& question_;
    AtomPosition first_ = 0, last_ = 0;
    uint64_t sum_ = 0;  // the asker's, less what is kept
    std::string kept_;
};

std::vector<uint64_t> sorted_sums(std::string_view bytes) {
    std::vector<uint64_t> sums;
    for (ByteReader from(bytes); from.left() != 0;) sums.push_back(from.fixed<uint64_t>());
    std::ranges::sort(sums);
    return sums;
}

}  // namespace

RangeComparison::RangeComparison(std::string_view mine, std::string_view theirs, uint64_t step_bytes)
    : seen_(without_collection(mine, CellView::of_valid(mine).type())),
      theirs_(theirs),
      step_bytes_(step_bytes) {}

bool RangeComparison::holds_for(std::string_view mine) const {
    if (!is_paged_cell(mine) || CellView::of_valid(mine).type() != CellView::of_valid(theirs_).type())
        return false;
    const Cell now = decode_valid_cell(mine), seen = decode_valid_cell(seen_);
    const Cell theirs = decode_valid_cell(theirs_);
    const auto has_brought_theirs = [&](const Dot& entry) {
        const Dot* const before = find_entry(seen.context, entry);
        const Dot first_new{entry.actor, entry.birth, before != nullptr ? before->stamp + 1 : entry.birth};
        return first_new.stamp <= entry.stamp && covers(theirs, first_new);
    };
    return now.floor == seen.floor && has_all_of(mine, seen_) &&
           std::ranges::none_of(seen.context, [&](const Dot& entry) { return has_retired(now, entry); }) &&
           std::ranges::none_of(now.context, has_brought_theirs);
}

std::string RangeComparison::ask(PagedAtoms& mine) const {
    const Cell theirs = decode_valid_cell(theirs_);
    std::string question;
    append_text(question, seen_);
    append_wide_varint(question, next_);
    AtomPosition first = next_, before = next_;
    uint64_t sum = 0, elements = 0;
    const auto close = [&](AtomPosition last) {
        append_wide_varint(question, last - first);
        append_le(question, sum);
        first = last + 1;
        sum = elements = 0;
    };
    close(mine.walk_some(next_, step_bytes_, [&](AtomPosition at, const HistoryEntry& entry) {
        if (std::exchange(before, at) != at && elements * kStepBytesPerElementOfRange >= step_bytes_)
            close(at - 1);
        ++elements;
        for_each_atom(entry, [&](const Atom& atom) {
            sum ^= covers(theirs, origin_of(atom)) ? sum_of_origin(atom) : 0;
        });
        return 0;
    }));
    return question;
}

bool RangeComparison::take(PagedAtoms& mine, std::string_view answer) {
    const Cell theirs = decode_valid_cell(theirs_);
    ByteReader from(answer);
    const AtomPosition answered = from.wide_varint();
    their_sum_ ^= from.fixed<uint64_t>();
    const std::string_view added = from.text();
    const auto atoms = read_atoms(added);
    const auto is_new = [&](const Atom& atom) {
        return is_sound_atom(mine.type(), atom) && covers(theirs, atom.dot) && !covers(mine.cell(), atom.dot);
    };
    if (answered < next_ || !atoms || !std::ranges::all_of(*atoms, is_new)) return false;
    added_ += added;
    if (mine.type() == ValueType::stream && answered == kLastAtomPosition) {
        groups_ = from.text();
        if (!are_sound_groups(groups_)) return false;
    }
    while (from.left() != 0) {
        const AtomPosition first = from.wide_varint(), last = first + from.wide_varint();
        const std::vector<uint64_t> kept = sorted_sums(from.text());
        if (first < next_ || last > answered) return false;
        mine.walk(first, [&](AtomPosition at, const HistoryEntry& entry) {
            if (at > last) return false;
            for_each_atom(entry, [&](const Atom& atom) {
                if (covers(theirs, origin_of(atom)) && !std::ranges::binary_search(kept, sum_of_origin(atom)))
                    append_atom(removed_, atom);
            });
            return true;
        });
    }
    is_done_ = answered == kLastAtomPosition;
    next_ = answered + 1;
    return from.ok() && (!is_done_ || their_sum_ == read_collection(theirs.collections[0])->sum);
}

std::optional<FetchAnswer> answer_ranges(PagedAtoms& mine, std::string_view question, uint64_t step_bytes) {
    ByteReader from(question);
    const auto seen = decode_cell(from.text());
    if (!seen) return std::nullopt;
    const AtomPosition first = from.wide_varint();
    AskedRanges ranges(from, first);
    std::string added;
    uint64_t sum = 0;
    const AtomPosition walked = mine.walk_some(first, step_bytes, [&](AtomPosition at, HistoryEntry& entry) {
        if (!ranges.reach(at)) return step_bytes;
        const size_t before = added.size();
        if (!covers(*seen, entry.shown.dot)) mine.read_value(entry);
        for_each_atom(entry, [&](const Atom& atom) {
            sum ^= sum_of(atom);
            if (covers(*seen, origin_of(atom))) ranges.keep(atom);
            if (!covers(*seen, atom.dot)) append_atom(added, atom);
        });
        return added.size() - before;
    });
    const AtomPosition answered = ranges.finish(walked);
    if (!from.ok()) return std::nullopt;
    FetchAnswer answer{{}, answered == kLastAtomPosition};
    append_wide_varint(answer.bytes, answered);
    append_le(answer.bytes, sum);
    append_text(answer.bytes, added);
    if (mine.type() == ValueType::stream && answer.is_last) append_text(answer.bytes, mine.groups());
    answer.bytes += ranges.differing;
    return answer;
}

}  // namespace torc
