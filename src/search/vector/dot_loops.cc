#include "search/vector/dot_loops.h"

#ifdef __x86_64__
#include <immintrin.h>
#else
#include <arm_neon.h>
#endif

#include <cstdint>
#include <cstring>

namespace torc {
namespace {
namespace dot_loops_cc {

double portable_bytes(const char* first, const char* second, size_t bytes) {
    int32_t sum = 0;
    for (size_t at = 0; at < bytes; ++at)
        sum += static_cast<int8_t>(first[at]) * static_cast<int8_t>(second[at]);
    return sum;
}

double portable_floats(const char* first, const char* second, size_t bytes) {
    double sums[4] = {};
    for (size_t at = 0; at < bytes; at += 4 * sizeof(float)) {
        float a[4], b[4];
        std::memcpy(a, first + at, sizeof a);
        std::memcpy(b, second + at, sizeof b);
        for (size_t lane = 0; lane < 4; ++lane) sums[lane] += double{a[lane]} * b[lane];
    }
    return (sums[0] + sums[2]) + (sums[1] + sums[3]);
}

#ifdef __x86_64__

/// AVX2 multiplies only unsigned by signed bytes, so the first one's sign moves to the second. Without -128
/// no pair of products saturates.
[[gnu::target("avx2"), gnu::always_inline]] inline __m256i products(const char* first, const char* second) {
    const __m256i a = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(first));
    const __m256i b = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(second));
    const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(a), _mm256_sign_epi8(b, a));
    return _mm256_madd_epi16(pairs, _mm256_set1_epi16(1));
}

[[gnu::target("avx2")]] double vector_bytes(const char* first, const char* second, size_t bytes) {
    __m256i sums = _mm256_setzero_si256(), other_sums = sums;
    size_t at = 0;
    for (; at + 64 <= bytes; at += 64) {
        sums = _mm256_add_epi32(sums, products(first + at, second + at));
        other_sums = _mm256_add_epi32(other_sums, products(first + at + 32, second + at + 32));
    }
    if (at < bytes) sums = _mm256_add_epi32(sums, products(first + at, second + at));
    sums = _mm256_add_epi32(sums, other_sums);
    __m128i half = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    half = _mm_add_epi32(half, _mm_unpackhi_epi64(half, half));
    return _mm_cvtsi128_si32(half) + _mm_extract_epi32(half, 1);
}

[[gnu::target("avx2")]] double vector_floats(const char* first, const char* second, size_t bytes) {
    __m256d sums = _mm256_setzero_pd();
    for (size_t at = 0; at < bytes; at += sizeof(__m128)) {
        sums += _mm256_cvtps_pd(_mm_loadu_ps(reinterpret_cast<const float*>(first + at))) *
                _mm256_cvtps_pd(_mm_loadu_ps(reinterpret_cast<const float*>(second + at)));
    }
    return (sums[0] + sums[2]) + (sums[1] + sums[3]);
}

#else

int8x16_t load(const char* at) {
    return vld1q_s8(reinterpret_cast<const int8_t*>(at));
}

/// ARMv8.0 has no dot product. Without -128, two products fit into 16 bits.
int16x8_t products(int8x16_t a, int8x16_t b) {
    return vmlal_high_s8(vmull_s8(vget_low_s8(a), vget_low_s8(b)), a, b);
}

double vector_bytes(const char* first, const char* second, size_t bytes) {
    int32x4_t sums = vdupq_n_s32(0), other_sums = sums;
    for (size_t at = 0; at < bytes; at += 32) {
        sums = vpadalq_s16(sums, products(load(first + at), load(second + at)));
        other_sums = vpadalq_s16(other_sums, products(load(first + at + 16), load(second + at + 16)));
    }
    return vaddvq_s32(vaddq_s32(sums, other_sums));
}

/// A product of two floats is exact as a double, so fusing it with the addition changes nothing.
double vector_floats(const char* first, const char* second, size_t bytes) {
    float64x2_t low = vdupq_n_f64(0), high = low;
    for (size_t at = 0; at < bytes; at += sizeof(float32x4_t)) {
        const float32x4_t a = vreinterpretq_f32_s8(load(first + at));
        const float32x4_t b = vreinterpretq_f32_s8(load(second + at));
        low = vfmaq_f64(low, vcvt_f64_f32(vget_low_f32(a)), vcvt_f64_f32(vget_low_f32(b)));
        high = vfmaq_f64(high, vcvt_high_f64_f32(a), vcvt_high_f64_f32(b));
    }
    return vaddvq_f64(vaddq_f64(low, high));
}

#endif

}  // namespace dot_loops_cc
}  // namespace

DotLoop byte_dot_loop(Instructions instructions) {
    return instructions == Instructions::portable ? dot_loops_cc::portable_bytes : dot_loops_cc::vector_bytes;
}

DotLoop float_dot_loop(Instructions instructions) {
    return instructions == Instructions::portable ? dot_loops_cc::portable_floats
                                                  : dot_loops_cc::vector_floats;
}

}  // namespace torc
