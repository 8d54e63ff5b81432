// XXH3 of long inputs, compiled for processors with AVX2: the same values with half the instructions.
#pragma once

#include <cstddef>
#include <cstdint>

namespace torc {

/// Only on x86-64, and only where the processor has AVX2.
uint64_t hash64_avx2(const char* bytes, size_t size, uint64_t seed);

}  // namespace torc
