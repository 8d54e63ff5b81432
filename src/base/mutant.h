// Planted faults, to find out whether the simulator would find real ones (docs/internals/simulator.md). At
// the place of a fault stands
//
//   if (mutant("actor-reused")) ...the fault...
//
// which is false and costs nothing in every build but one with TORC_MUTANTS, where `vopr --mutant NAME` turns
// one of them on.
#pragma once

#include <string_view>

namespace torc {

#ifdef TORC_MUTANTS
/// Set it before other threads begin.
inline std::string_view enabled_mutant;

inline bool mutant(std::string_view name) {
    return name == enabled_mutant;
}
#else
constexpr bool mutant(std::string_view) {
    return false;
}
#endif

}  // namespace torc
