// The length of the tests that compare random histories with a model.
#pragma once

#include <cstdint>

namespace torc {

/// Returns how many of `runs` histories this build plays. Sanitizer and emulated builds play a thirtieth.
constexpr uint64_t model_runs(uint64_t runs) {
#ifdef TORC_SHORT_MODELS
    return runs / 30;
#else
    return runs;
#endif
}

}  // namespace torc
