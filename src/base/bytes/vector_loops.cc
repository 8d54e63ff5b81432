#include "base/bytes/vector_loops.h"

#ifdef __x86_64__
#include <immintrin.h>
#else
#include <arm_neon.h>
#endif

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/bytes/coding.h"
#include "base/check.h"

namespace torc {
namespace {
namespace vector_loops_cc {

// The vector forms return how many bytes or numbers they have done, and the portable forms do the rest.

/// `Word` is an integer or one of the compiler's vectors. The loop is inlined to be compiled for its caller's
/// instructions.
template <class Word, BitRule kRule>
[[gnu::always_inline]] inline size_t combine_words(char* into, std::string_view with, size_t at) {
    for (; at + sizeof(Word) <= with.size(); at += sizeof(Word)) {
        Word first, second;
        std::memcpy(&first, into + at, sizeof first);
        std::memcpy(&second, with.data() + at, sizeof second);
        if constexpr (kRule == BitRule::both) first &= second;
        if constexpr (kRule == BitRule::either) first |= second;
        if constexpr (kRule == BitRule::exactly_one) first ^= second;
        if constexpr (kRule == BitRule::first_only) first &= static_cast<Word>(~second);
        std::memcpy(into + at, &first, sizeof first);
    }
    return at;
}

template <class Word>
[[gnu::always_inline]] inline size_t combine_from(char* into, std::string_view with, BitRule rule,
                                                  size_t at) {
    switch (rule) {
        case BitRule::both:
            return combine_words<Word, BitRule::both>(into, with, at);
        case BitRule::either:
            return combine_words<Word, BitRule::either>(into, with, at);
        case BitRule::exactly_one:
            return combine_words<Word, BitRule::exactly_one>(into, with, at);
        case BitRule::first_only:
            break;
    }
    return combine_words<Word, BitRule::first_only>(into, with, at);
}

#ifdef __x86_64__

using Vector32 [[gnu::vector_size(32)]] = uint64_t;

[[gnu::target("avx2")]] size_t combine_vectors(char* into, std::string_view with, BitRule rule) {
    return combine_from<Vector32>(into, with, rule, 0);
}

/// Looks each half of a byte up in a table (Mula, Kurz and Lemire 2018).
[[gnu::target("avx2")]] size_t count_vectors(std::string_view bytes, uint64_t& sum) {
    const __m256i table =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
    const __m256i low_half = _mm256_set1_epi8(0x0f);
    constexpr size_t kBlockBytes = 31 * sizeof(__m256i);  // no byte of `counts` overflows
    const size_t end = bytes.size() - bytes.size() % sizeof(__m256i);
    __m256i sums = _mm256_setzero_si256();
    for (size_t at = 0; at < end;) {
        __m256i counts = _mm256_setzero_si256();
        for (const size_t block_end = std::min(at + kBlockBytes, end); at < block_end;
             at += sizeof(__m256i)) {
            const __m256i part = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(bytes.data() + at));
            const __m256i low = _mm256_shuffle_epi8(table, part & low_half);
            const __m256i high = _mm256_shuffle_epi8(table, _mm256_srli_epi16(part, 4) & low_half);
            counts = _mm256_add_epi8(counts, _mm256_add_epi8(low, high));
        }
        sums += _mm256_sad_epu8(counts, _mm256_setzero_si256());
    }
    sum += static_cast<uint64_t>(sums[0] + sums[1] + sums[2] + sums[3]);
    return end;
}

[[gnu::target("avx2")]] size_t raise_vectors(std::span<uint8_t> into, std::string_view packed) {
    // Each half of the vector gets twelve bytes, and each of its four words three of those.
    const __m256i spread =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 2, -1, 3, 4, 5, -1, 6, 7, 8, -1, 9, 10, 11, -1));
    constexpr size_t kReadBytes = 12 + sizeof(__m128i);
    size_t done = 0;
    for (size_t at = 0; at + kReadBytes <= packed.size(); at += 24, done += sizeof(__m256i)) {
        const __m256i words =
            _mm256_shuffle_epi8(_mm256_loadu2_m128i(reinterpret_cast<const __m128i*>(packed.data() + at + 12),
                                                    reinterpret_cast<const __m128i*>(packed.data() + at)),
                                spread);
        const __m256i numbers = (words & _mm256_set1_epi32(0x3f)) |
                                (_mm256_slli_epi32(words, 2) & _mm256_set1_epi32(0x3f00)) |
                                (_mm256_slli_epi32(words, 4) & _mm256_set1_epi32(0x3f0000)) |
                                (_mm256_slli_epi32(words, 6) & _mm256_set1_epi32(0x3f000000));
        auto* const target = reinterpret_cast<__m256i*>(into.data() + done);
        _mm256_storeu_si256(target, _mm256_max_epu8(_mm256_loadu_si256(target), numbers));
    }
    return done;
}

#else

size_t combine_vectors(char* into, std::string_view with, BitRule rule) {
    return combine_from<uint64x2_t>(into, with, rule, 0);
}

size_t count_vectors(std::string_view bytes, uint64_t& sum) {
    constexpr size_t kStepBytes = 2 * sizeof(uint8x16_t);
    constexpr size_t kBlockBytes = 2047 * kStepBytes;  // a step adds up to 32 to a lane of `counts`
    const auto* const data = reinterpret_cast<const uint8_t*>(bytes.data());
    const size_t end = bytes.size() - bytes.size() % kStepBytes;
    for (size_t at = 0; at < end;) {
        uint16x8_t counts = vdupq_n_u16(0);
        for (const size_t block_end = std::min(at + kBlockBytes, end); at < block_end; at += kStepBytes) {
            const uint8x16_t first = vcntq_u8(vld1q_u8(data + at));
            const uint8x16_t second = vcntq_u8(vld1q_u8(data + at + sizeof(uint8x16_t)));
            counts = vpadalq_u8(counts, vaddq_u8(first, second));
        }
        sum += vaddlvq_u16(counts);
    }
    return end;
}

size_t raise_vectors(std::span<uint8_t> into, std::string_view packed) {
    const uint8x16_t six_bits = vdupq_n_u8(0x3f);
    size_t done = 0;
    for (; done + sizeof(uint8x16x4_t) <= into.size(); done += sizeof(uint8x16x4_t)) {
        // These loads deal the bytes out in turn, so a lane has one group of three bytes and four numbers.
        const uint8x16x3_t bytes = vld3q_u8(reinterpret_cast<const uint8_t*>(packed.data()) + done / 4 * 3);
        uint8x16x4_t most = vld4q_u8(into.data() + done);
        const uint8x16_t second = vsliq_n_u8(vshrq_n_u8(bytes.val[0], 6), bytes.val[1], 2);
        const uint8x16_t third = vsliq_n_u8(vshrq_n_u8(bytes.val[1], 4), bytes.val[2], 4);
        most.val[0] = vmaxq_u8(most.val[0], vandq_u8(bytes.val[0], six_bits));
        most.val[1] = vmaxq_u8(most.val[1], vandq_u8(second, six_bits));
        most.val[2] = vmaxq_u8(most.val[2], vandq_u8(third, six_bits));
        most.val[3] = vmaxq_u8(most.val[3], vshrq_n_u8(bytes.val[2], 2));
        vst4q_u8(into.data() + done, most);
    }
    return done;
}

#endif

}  // namespace vector_loops_cc
}  // namespace

Instructions best_instructions() {
#ifdef __x86_64__
    return __builtin_cpu_supports("avx2") ? Instructions::avx2 : Instructions::portable;
#else
    return Instructions::neon;
#endif
}

uint64_t count_set_bits(std::string_view bytes, Instructions instructions) {
    uint64_t sum = 0;
    size_t at = instructions != Instructions::portable ? vector_loops_cc::count_vectors(bytes, sum) : 0;
    for (; at + sizeof(uint64_t) <= bytes.size(); at += sizeof(uint64_t))
        sum += static_cast<uint64_t>(std::popcount(load_le<uint64_t>(bytes.data() + at)));
    for (; at < bytes.size(); ++at)
        sum += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(bytes[at])));
    return sum;
}

void combine_bits(std::span<char> into, std::string_view with, BitRule rule, Instructions instructions) {
    TORC_CHECK(with.size() <= into.size());
    size_t at = instructions != Instructions::portable
                    ? vector_loops_cc::combine_vectors(into.data(), with, rule)
                    : 0;
    at = vector_loops_cc::combine_from<uint64_t>(into.data(), with, rule, at);
    vector_loops_cc::combine_from<uint8_t>(into.data(), with, rule, at);
}

void raise_to_six_bit_numbers(std::span<uint8_t> into, std::string_view packed, Instructions instructions) {
    TORC_CHECK(into.size() % 4 == 0 && packed.size() == into.size() / 4 * 3);
    size_t done = instructions != Instructions::portable ? vector_loops_cc::raise_vectors(into, packed) : 0;
    while (done < into.size()) {
        const char* const at = packed.data() + done / 4 * 3;
        uint32_t bits = load_le<uint16_t>(at) | uint32_t{static_cast<uint8_t>(at[2])} << 16;
        for (int i = 0; i < 4; ++i, ++done, bits >>= 6)
            into[done] = std::max(into[done], static_cast<uint8_t>(bits & 63));
    }
}

}  // namespace torc
