// The length of the tests that compare random histories with a model.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace torc {

/// Returns how many of `runs` histories to play: all, or a thirtieth if the environment has
/// TORC_SHORT_MODELS. The stage `models` finds the suites to play in full by their file's own #include
/// of this header.
inline uint64_t model_runs(uint64_t runs) {
    return std::getenv("TORC_SHORT_MODELS") != nullptr ? runs / 30 : runs;
}

}  // namespace torc
