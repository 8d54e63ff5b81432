#include "repl/paged/paged_join.h"

#include <algorithm>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "repl/collection/atom_choice.h"
#include "repl/collection/atom_codec.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/racing_groups.h"
#include "repl/paged/paged_atoms.h"

namespace torc {
namespace {

struct AtomChange {
    AtomPosition position = 0;
    Atom atom;
    bool is_added = false;
};

/// Applies the changes to the atoms `before` of the copy `mine`, and sorts them for AtomChoice. An increment
/// of a number that this copy has removed is left out.
std::vector<Atom> after_changes(const Cell& mine, const std::vector<Atom>& before,
                                std::span<const AtomChange> changes) {
    std::vector<Atom> atoms = before;
    for (const AtomChange& change : changes) {
        const Atom& changed = change.atom;
        std::erase_if(atoms, [&](const Atom& atom) { return are_versions(atom, changed); });
        const bool seen_origin = changed.origin != 0 && covers(mine, origin_of(changed));
        if (change.is_added && !was_removed_before_increment(changed, seen_origin, before))
            atoms.push_back(changed);
    }
    std::ranges::sort(atoms, stands_before);
    return atoms;
}

HistoryEntry entry_showing(const Atom& shown, std::vector<Atom> beside) {
    return {shown, shown.element.name.size() + shown.element.value.size(), std::move(beside)};
}

class Joiner {
  public:
    Joiner(std::string_view head, PageSet& pages, std::string_view theirs, const PagedJoinLimits& limits)
        : head_(head), theirs_(theirs), pages_(pages), atoms_(head, pages), limits_(limits) {
        const std::string mine = without_collection(head, type());
        if (merge_cells(rest_, mine, without_collection(theirs, type()), limits.max_siblings, &dropped_) ==
            Merged::unchanged)
            rest_ = mine;
        merged_ = decode_valid_cell(rest_);
    }

    PagedJoin in_place(const CopyDifference& difference) {
        const std::vector<AtomChange> changes = sorted_changes(difference);
        const bool is_stream = type() == ValueType::stream;
        const auto elements =
            is_stream ? std::ranges::upper_bound(changes, 0U, {}, &AtomChange::position) : changes.begin();
        for (auto first = elements; first != changes.end();) {
            const auto end = std::find_if(first, changes.end(), [&](const AtomChange& next) {
                return next.position != first->position || element_before(type(), first->atom, next.atom);
            });
            change_element({std::exchange(first, end), end});
        }
        if (is_stream && is_paged_cell(theirs_) && has_all_of(theirs_, head_)) {
            take_state(difference.groups);
        } else if (is_stream) {
            std::vector<Atom> state =
                after_changes(atoms_.cell(), collect({}, 0, 0), {changes.begin(), elements});
            if (!choose_state(state)) return whole(collect(std::move(state), 1));
        }
        Cell cell = merged_;
        cell.collections.emplace_back();
        if (!is_one_collection(cell) || may_have_expired_additions(cell) || has_added_after_expiry(cell) ||
            atoms_.weight() <= limits_.min_weight)
            return whole(collect({}, 0));
        return {atoms_.head_of(std::move(cell)), dropped_};
    }

    /// Appends this copy's atoms at these positions, with their values.
    std::vector<Atom> collect(std::vector<Atom> all, AtomPosition first,
                              AtomPosition last = kLastAtomPosition,
                              const std::function<bool(const Atom&)>& is_left_out = {}) {
        atoms_.walk(first, [&](AtomPosition at, HistoryEntry& entry) {
            if (at > last) return false;
            for_each_atom(entry, [&](const Atom& atom) {
                if (is_left_out && is_left_out(atom)) return;
                if (&atom == &entry.shown) atoms_.read_value(entry);
                keep_texts(all.emplace_back(atom), texts_);
            });
            return true;
        });
        return all;
    }

    PagedJoin whole(std::vector<Atom> all) {
        if (may_have_expired_additions(merged_))
            std::erase_if(all, [this](const Atom& atom) { return is_expired_addition(merged_, atom.dot); });
        if (all.empty()) return {rest_, dropped_};
        std::ranges::sort(all, stands_before);
        AtomChoice choice(type(), limits_.max_siblings, merged_, std::move(all));
        if (choice.shown.empty()) return {rest_, dropped_};  // only expiries were left
        PagedJoin joined{{}, dropped_ + choice.dropped};
        const std::string collection = std::move(choice).collection(type() != ValueType::list);
        Cell cell = merged_;
        cell.collections.emplace_back(collection);
        std::ranges::sort(cell.collections);  // by their first byte, the type
        encode_cell(joined.cell, cell);
        return joined;
    }

  private:
    ValueType type() const { return atoms_.type(); }

    std::vector<AtomChange> sorted_changes(const CopyDifference& difference) const {
        std::vector<AtomChange> changes;
        for (const bool is_added : {false, true}) {
            const std::vector<Atom> some = *read_atoms(is_added ? difference.added : difference.removed);
            for (const Atom& atom : some) changes.push_back({position_of(type(), atom), atom, is_added});
        }
        std::ranges::sort(changes, [](const AtomChange& a, const AtomChange& b) {
            return a.position != b.position ? a.position < b.position : stands_before(a.atom, b.atom);
        });
        return changes;
    }

    void change_element(std::span<const AtomChange> changes) {
        std::vector<Atom> before;
        if (const auto found = atoms_.find(changes.front().atom))
            for_each_atom(*found, [&](const Atom& atom) { before.push_back(atom); });
        AtomChoice choice(type(), limits_.max_siblings, merged_,
                          after_changes(atoms_.cell(), before, changes));
        dropped_ += choice.dropped;
        if (choice.shown.empty())
            atoms_.erase(changes.front().atom.element.name);
        else
            atoms_.put(entry_showing(choice.shown.front(), std::move(choice.beside)));
    }

    // ---- a stream's counters and groups

    /// The rest of the state is in the head, so none of that copy's pages is read.
    void take_state(std::string_view groups) {
        PagedAtoms theirs(theirs_, pages_);
        if (const auto counters = theirs.find({{Elements::kCounters}, {}})) atoms_.put(*counters);
        HistoryEntry entry = theirs.entry_of_groups();
        entry.shown.element.value = groups;
        atoms_.put(entry);
    }

    /// Returns false if a concurrent DEL has removed the counters or the groups.
    bool choose_state(std::vector<Atom> state) {
        const auto name_of = [](const Atom& atom) { return atom.element.name; };
        for (const std::string_view name : {Elements::kCounters, Elements::kGroups})
            if (std::ranges::find(state, name, name_of) == state.end()) return false;
        const LateEntries late(state);
        atoms_.walk(1, [&](AtomPosition, HistoryEntry& entry) {
            if (late.last_id() < *entry_id(entry.shown.element)) return false;
            if (late.may_have(entry.shown.dot)) keep_texts(state.emplace_back(entry.shown), texts_);
            return true;
        });
        std::ranges::sort(state, stands_before);
        const AtomChoice choice(type(), limits_.max_siblings, merged_, std::move(state));
        dropped_ += choice.dropped;
        for (const std::string_view name : {Elements::kCounters, Elements::kGroups}) {
            std::vector<Atom> beside;
            for (const Atom& atom : choice.beside)
                if (owning_name(type(), atom) == name) beside.push_back(atom);
            atoms_.put(entry_showing(*std::ranges::find(choice.shown, name, name_of), std::move(beside)));
        }
        return true;
    }

    std::string_view head_, theirs_;
    PageSet& pages_;
    PagedAtoms atoms_;
    PagedJoinLimits limits_;
    std::string rest_;  // the resulting cell without its collection
    Cell merged_;       // views rest_
    size_t dropped_ = 0;
    Texts texts_;
};

}  // namespace

PagedJoin join_difference(std::string_view head, PageSet& pages, const CopyDifference& difference,
                          const PagedJoinLimits& limits) {
    return Joiner(head, pages, difference.cell, limits).in_place(difference);
}

PagedJoin join_into_pages(std::string_view head, PageSet& pages, std::string_view whole,
                          const PagedJoinLimits& limits) {
    PagedAtoms mine(head, pages);
    const Cell theirs = decode_valid_cell(whole);
    std::string added, removed;
    // `kept` and `raised` hold their atoms by sum_of_origin(). A raised one only replaces its earlier
    // version.
    std::unordered_set<uint64_t> kept;
    std::unordered_map<uint64_t, std::string> raised;
    visit_atoms(collection_of_type(theirs, mine.type()), [&](const Atom& atom) {
        if (covers(mine.cell(), atom.dot))
            kept.insert(sum_of_origin(atom));
        else
            append_atom(covers(mine.cell(), origin_of(atom)) ? raised[sum_of_origin(atom)] : added, atom);
    });
    const auto goes = [&](const Atom& atom) {
        return covers(theirs, origin_of(atom)) && !kept.contains(sum_of_origin(atom));
    };
    size_t all = 0, going = 0;
    mine.walk(0, [&](AtomPosition, HistoryEntry& entry) {
        for_each_atom(entry, [&](const Atom& atom) {
            ++all;
            if (!goes(atom)) return;
            ++going;
            append_atom(removed, atom);
            if (const auto later = raised.find(sum_of_origin(atom)); later != raised.end())
                added += later->second;
        });
        return true;
    });
    Joiner joiner(head, pages, whole, limits);
    // After a concurrent DEL, collecting the survivors is cheaper than erasing the rest.
    if (going > all - all / 4)
        return joiner.whole(joiner.collect(*read_atoms(added), 0, kLastAtomPosition, goes));
    return joiner.in_place({whole, added, removed});
}

}  // namespace torc
