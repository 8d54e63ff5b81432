// Compiled with -mavx2. It includes nothing with inline functions that others share: the linker might keep
// this file's copy of them.
#include "base/hashing/hash_avx2.h"

#ifdef __x86_64__
#define XXH_INLINE_ALL
#include <xxhash.h>

namespace torc {

uint64_t hash64_avx2(const char* bytes, size_t size, uint64_t seed) {
    return XXH3_64bits_withSeed(bytes, size, seed);
}

}  // namespace torc
#endif
