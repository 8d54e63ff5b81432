// The dot products that a vector search spends its time in, each in a portable form, one for AVX2 and one for
// NEON. All three return the same number.
//
// Thread rule: any thread.
#pragma once

#include <cstddef>

#include "base/bytes/vector_loops.h"

namespace torc {

inline constexpr size_t kDotStepBytes = 32;
/// With more, a sum of bytes could overflow.
inline constexpr size_t kMaxDotBytes = 131072;

/// `bytes` is the size of either vector, and a multiple of kDotStepBytes. They need no alignment.
using DotLoop = double (*)(const char* first, const char* second, size_t bytes);

/// For numbers from -127 to 127. The result is exact.
DotLoop byte_dot_loop(Instructions instructions = best_instructions());

/// For floats. It adds doubles, so it doesn't overflow, and near vectors far from the origin stay distinct.
DotLoop float_dot_loop(Instructions instructions = best_instructions());

}  // namespace torc
