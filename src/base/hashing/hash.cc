#include "base/hashing/hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/hashing/hash_avx2.h"

namespace torc {
namespace {

[[gnu::noinline, gnu::flatten]] uint64_t hash_longer(std::string_view bytes, uint64_t seed) {
#ifdef __x86_64__
    if (bytes.size() > XXH3_MIDSIZE_MAX && __builtin_cpu_supports("avx2"))
        return hash64_avx2(bytes.data(), bytes.size(), seed);
#endif
    return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace

[[gnu::flatten]] uint64_t hash64(std::string_view bytes, uint64_t seed) {
    constexpr size_t kShort = 32;  // most keys and names: XXH3 needs few registers for them
    return bytes.size() <= kShort ? XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed) : hash_longer(bytes, seed);
}

Hash128 hash128(std::string_view bytes, uint64_t seed) {
    const XXH128_hash_t h = XXH3_128bits_withSeed(bytes.data(), bytes.size(), seed);
    return {h.low64, h.high64};
}

uint32_t checksum32(std::string_view bytes, uint64_t seed) {
    const uint64_t h = hash64(bytes, seed);
    return static_cast<uint32_t>(h ^ (h >> 32));
}

}  // namespace torc
