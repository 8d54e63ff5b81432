#include "types/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "base/bytes/coding.h"
#include "base/bytes/vector_loops.h"
#include "types/common/murmur.h"

namespace torc::hll {
namespace {

constexpr size_t kHllHeaderBytes = 16;
constexpr size_t kEncodingAt = 4;
constexpr size_t kCachedCountAt = 8;
constexpr uint64_t kOutOfDate = 1ULL << 63;
constexpr char kDense = 0, kSparse = 1;

constexpr unsigned kIndexBits = 14;
constexpr unsigned kRunBits = 64 - kIndexBits;
constexpr unsigned kRegisterBits = 6;
constexpr size_t kDenseBytes = kHllHeaderBytes + kRegisters * kRegisterBits / 8;

constexpr size_t kShortZerosMax = 64;
constexpr size_t kValuesMax = 4;
constexpr uint8_t kSparseValueMax = 32;

/// One run of sparse registers.
struct Run {
    size_t length;
    uint8_t value;
    size_t bytes;
};

/// Returns nothing for a truncated run. `at` must be before the end.
std::optional<Run> run_at(std::string_view hll, size_t at) {
    const auto byte = static_cast<unsigned char>(hll[at]);
    if ((byte & 0x80) != 0) return Run{size_t{byte & 3u} + 1, static_cast<uint8_t>((byte >> 2 & 31) + 1), 1};
    if ((byte & 0x40) == 0) return Run{size_t{byte & 63u} + 1, 0, 1};
    if (at + 1 == hll.size()) return std::nullopt;
    return Run{(size_t{byte & 63u} << 8 | static_cast<unsigned char>(hll[at + 1])) + 1, 0, 2};
}

void append_run(std::string& to, size_t length, uint8_t value) {
    if (length == 0) return;
    if (value != 0) {
        to += static_cast<char>(0x80 | (value - 1) << 2 | (length - 1));
    } else if (length <= kShortZerosMax) {
        to += static_cast<char>(length - 1);
    } else {
        to += static_cast<char>(0x40 | (length - 1) >> 8);
        to += static_cast<char>((length - 1) & 0xff);
    }
}

/// Calls visit(first register, run, offset) for each run, until it returns false. False when the registers
/// are broken.
template <class Visit>
bool for_each_run(std::string_view hll, const Visit& visit) {
    size_t first = 0;
    for (size_t at = kHllHeaderBytes; at < hll.size();) {
        const auto run = run_at(hll, at);
        if (!run || run->length > kRegisters - first) return false;
        if (!visit(first, *run, at)) return true;
        first += run->length;
        at += run->bytes;
    }
    return first == kRegisters;
}

uint8_t dense_at(std::string_view hll, size_t index) {
    const size_t bit = index * kRegisterBits;
    const char* const at = hll.data() + kHllHeaderBytes + bit / 8;
    const unsigned low = static_cast<unsigned char>(at[0]);
    // The last register ends with the last byte.
    const unsigned high = bit % 8 > 2 ? static_cast<unsigned char>(at[1]) : 0;
    return static_cast<uint8_t>((low | high << 8) >> bit % 8 & 63);
}

void set_dense(std::string& hll, size_t index, uint8_t value) {
    const size_t bit = index * kRegisterBits;
    char* const at = hll.data() + kHllHeaderBytes + bit / 8;
    const unsigned shift = bit % 8;
    const auto put = [](char& byte, unsigned mask, unsigned bits) {
        byte = static_cast<char>((static_cast<unsigned char>(byte) & ~mask) | bits);
    };
    put(at[0], 63u << shift & 0xff, static_cast<unsigned>(value) << shift & 0xff);
    if (shift > 2) put(at[1], 63u >> (8 - shift), static_cast<unsigned>(value) >> (8 - shift));
}

std::string header(char encoding) {
    std::string bytes = "HYLL";
    bytes += encoding;
    bytes.append(3, '\0');
    append_le(bytes, uint64_t{0});
    return bytes;
}

void count_is_out_of_date(std::string& hll) {
    hll[kHllHeaderBytes - 1] = static_cast<char>(static_cast<unsigned char>(hll[kHllHeaderBytes - 1]) | 0x80);
}

/// Joins neighbours with the same value around a change, as redis-server does: from the run before it, over
/// five steps.
void join_runs(std::string& hll, size_t at) {
    constexpr int kSteps = 5;
    for (int step = 0; step < kSteps && at < hll.size(); ++step) {
        const Run run = *run_at(hll, at);
        if (run.value != 0 && at + 1 < hll.size()) {
            const auto next = run_at(hll, at + 1);
            if (next && next->value == run.value && run.length + next->length <= kValuesMax) {
                std::string joined;
                append_run(joined, run.length + next->length, run.value);
                hll.replace(at, 2, joined);
                continue;
            }
        }
        at += run.bytes;
    }
}

void make_dense(std::string& hll) {
    std::string dense = header(kDense);
    dense.replace(kCachedCountAt, 8, hll, kCachedCountAt, 8);
    dense.resize(kDenseBytes, '\0');
    for_each_run(hll, [&](size_t first, const Run& run, size_t) {
        if (run.value != 0)
            for (size_t i = 0; i < run.length; ++i) set_dense(dense, first + i, run.value);
        return true;
    });
    hll = std::move(dense);
}

/// False when there isn't room: then it must become dense.
bool raise_sparse(std::string& hll, Mark mark, size_t max_bytes) {
    if (mark.value > kSparseValueMax) return false;
    size_t before = kHllHeaderBytes;  // the run before the one that changes, if any
    size_t at = kHllHeaderBytes;
    size_t first = 0;
    Run run{};
    for_each_run(hll, [&](size_t run_first, const Run& there, size_t offset) {
        before = offset == kHllHeaderBytes ? offset : at;
        at = offset;
        first = run_first;
        run = there;
        return mark.index >= run_first + there.length;
    });
    std::string changed;
    append_run(changed, mark.index - first, run.value);
    append_run(changed, 1, mark.value);
    append_run(changed, first + run.length - mark.index - 1, run.value);
    if (changed.size() > run.bytes && hll.size() + changed.size() - run.bytes > max_bytes) return false;
    hll.replace(at, run.bytes, changed);
    join_runs(hll, before);
    return true;
}

using Histogram = std::array<unsigned, 64>;

// Sums of Ertl's paper, which end when a double no longer notices the next term.
double sigma(double x) {
    if (x == 1) return std::numeric_limits<double>::infinity();
    double factor = 1;
    double sum = x;
    for (double before = -1; before != sum;) {
        x *= x;
        before = sum;
        sum += x * factor;
        factor += factor;
    }
    return sum;
}

double tau(double x) {
    if (x == 0 || x == 1) return 0;
    double factor = 1;
    double sum = 1 - x;
    for (double before = -1; before != sum;) {
        x = std::sqrt(x);
        before = sum;
        factor *= 0.5;
        sum -= (1 - x) * (1 - x) * factor;
    }
    return sum / 3;
}

uint64_t estimate(const Histogram& registers) {
    constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
    constexpr double kCount = kRegisters;
    double sum = kCount * tau((kCount - registers[kRunBits + 1]) / kCount);
    for (size_t value = kRunBits; value >= 1; --value) sum = (sum + registers[value]) * 0.5;
    sum += kCount * sigma(registers[0] / kCount);
    const double count = kAlpha * kCount * kCount / sum;
    // What llroundl() returns beyond its range depends on the processor.
    return count < 0x1p63 ? static_cast<uint64_t>(std::llroundl(count)) : uint64_t{1} << 63;
}

}  // namespace

bool is_hyperloglog(std::string_view bytes) {
    if (bytes.size() < kHllHeaderBytes || !bytes.starts_with("HYLL")) return false;
    return bytes[kEncodingAt] == kSparse || (bytes[kEncodingAt] == kDense && bytes.size() == kDenseBytes);
}

std::string empty() {
    std::string hll = header(kSparse);
    append_run(hll, kRegisters, 0);
    count_is_out_of_date(hll);
    return hll;
}

bool is_dense(std::string_view hll) {
    return hll[kEncodingAt] == kDense;
}

Mark mark_of(std::string_view element) {
    constexpr uint64_t kSeed = 0xadc83b19;
    const uint64_t hash = murmur64a(element, kSeed);
    const uint64_t run = hash >> kIndexBits | 1ULL << kRunBits;
    return {hash % kRegisters, static_cast<uint8_t>(std::countr_zero(run) + 1)};
}

std::optional<uint8_t> register_at(std::string_view hll, size_t index) {
    if (is_dense(hll)) return dense_at(hll, index);
    std::optional<uint8_t> value;
    const bool whole = for_each_run(hll, [&](size_t first, const Run& run, size_t) {
        if (index < first + run.length) value = run.value;
        return !value;
    });
    return whole ? value : std::nullopt;
}

void raise(std::string& hll, Mark mark, size_t sparse_max_bytes) {
    if (!is_dense(hll) && !raise_sparse(hll, mark, sparse_max_bytes)) make_dense(hll);
    if (is_dense(hll)) set_dense(hll, mark.index, mark.value);
    count_is_out_of_date(hll);
}

std::optional<uint64_t> stored_count(std::string_view hll) {
    const auto cached = load_le<uint64_t>(hll.data() + kCachedCountAt);
    return (cached & kOutOfDate) == 0 ? std::optional(cached) : std::nullopt;
}

std::optional<uint64_t> count(std::string_view hll) {
    if (const auto stored = stored_count(hll)) return stored;
    if (is_dense(hll)) {
        Registers registers{};
        merge(registers, hll);
        return count(registers);
    }
    Histogram counts{};
    const bool whole = for_each_run(hll, [&](size_t, const Run& run, size_t) {
        counts[run.value] += static_cast<unsigned>(run.length);
        return true;
    });
    if (!whole) return std::nullopt;
    return estimate(counts);
}

uint64_t count(const Registers& registers) {
    // Neighbours often have the same value. Counting each in a table of its own spares waiting for the one
    // before.
    std::array<Histogram, 8> counts{};
    for (size_t first = 0; first < kRegisters; first += counts.size()) {
#pragma GCC unroll 8
        for (size_t i = 0; i < counts.size(); ++i) ++counts[i][registers[first + i]];
    }
    for (size_t i = 1; i < counts.size(); ++i)
        for (size_t value = 0; value < counts[0].size(); ++value) counts[0][value] += counts[i][value];
    return estimate(counts[0]);
}

bool merge(Registers& into, std::string_view hll) {
    if (is_dense(hll)) {
        raise_to_six_bit_numbers(into, hll.substr(kHllHeaderBytes));
        return true;
    }
    return for_each_run(hll, [&](size_t first, const Run& run, size_t) {
        if (run.value != 0)
            for (size_t i = 0; i < run.length; ++i) into[first + i] = std::max(into[first + i], run.value);
        return true;
    });
}

std::string pack(const Registers& registers, bool dense, size_t sparse_max_bytes) {
    std::string hll = header(kSparse);
    dense = dense || *std::max_element(registers.begin(), registers.end()) > kSparseValueMax;
    for (size_t first = 0; first < kRegisters && !dense;) {
        const size_t longest = std::min(registers[first] == 0 ? kRegisters : kValuesMax, kRegisters - first);
        size_t length = 1;
        while (length < longest && registers[first + length] == registers[first]) ++length;
        append_run(hll, length, registers[first]);
        first += length;
        dense = hll.size() > sparse_max_bytes;
    }
    if (dense) {
        hll = header(kDense);
        hll.resize(kDenseBytes, '\0');
        char* at = hll.data() + kHllHeaderBytes;
        for (const uint8_t* four = registers.data(); four != registers.data() + kRegisters;
             four += 4, at += 3) {
            const uint32_t bits = four[0] | four[1] << kRegisterBits | four[2] << 2 * kRegisterBits |
                                  four[3] << 3 * kRegisterBits;
            std::memcpy(at, &bits, 3);
        }
    }
    count_is_out_of_date(hll);
    return hll;
}

}  // namespace torc::hll
