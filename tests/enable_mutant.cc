// Enables the planted bug that the environment variable TORC_MUTANT names, for scripts/mutants.
#include <cstdlib>

#include "base/mutant.h"

#ifdef TORC_MUTANTS
namespace torc {
namespace {

[[gnu::constructor]] void enable_mutant() {
    if (const char* const name = std::getenv("TORC_MUTANT")) enabled_mutant = name;
}

}  // namespace
}  // namespace torc
#endif
