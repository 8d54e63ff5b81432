// The consumer groups of a stream that several writers have changed without knowing of each other.
//
// All groups are one element (types/elements.h). Beside it, with the same dot, stands its *sight*: up to
// which dot its writer had the entries of each other writer. An entry outside of the sight whose id a group
// has passed was delivered to nobody.
//
//   sight   [actor 8][birth 8][stamp 8]...     as a context's entries
//
// Pure functions; thread-safe.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "repl/collection/collection.h"
#include "repl/collection/element_total.h"

namespace torc {

inline constexpr std::string_view kSight = "s";

inline bool is_sight(ValueType type, const Atom& atom) {
    return type == ValueType::stream && atom.element.name == kSight;
}

/// The name of the element that the atom stands beside.
inline std::string_view owning_name(ValueType type, const Atom& atom) {
    return is_sight(type, atom) ? Elements::kGroups : atom.element.name;
}

/// Returns the sight for groups that are written now, or nothing if there is no group or no other writer.
std::optional<Atom> sight_of(const Atom& groups, std::span<const Dot> writers, Texts& texts);

/// Call this after a merge has chosen the visible atoms. It makes the groups of all concurrent writes
/// visible, each in its latest state and with the entries that it has missed (StreamGroup::add_late). The
/// written atoms and their sights move beside the record.
void unite_groups(std::vector<Atom>& shown, std::vector<Atom>& beside, std::span<const Atom> sights,
                  Texts& texts);

/// Selects the entries that unite_groups() needs, for callers that can't pass the whole stream.
class LateEntries {
  public:
    /// Uses only the atoms of groups and sights, whose texts must outlive this.
    explicit LateEntries(std::span<const Atom> atoms);

    StreamId last_id() const { return last_id_; }
    bool may_have(const Dot& entry) const;

  private:
    std::vector<std::pair<Dot, std::string_view>> sights_;  // one for each write of groups
    StreamId last_id_;
};

}  // namespace torc
