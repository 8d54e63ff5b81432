#include "types/json/json_regex.h"

#include <re2/re2.h>

#include <algorithm>
#include <charconv>
#include <mutex>

namespace torc {
namespace {
namespace json_regex_cc {

constexpr size_t kMaxPatternBytes = 32 << 10, kMaxCostlyParts = 256, kMaxOptionalCopies = 8192;
constexpr int64_t kMaxMemoryBytes = 4 << 20;  // for the program and the cache
/// The reverse of a smaller program always fits into that memory too.
constexpr int kLargeProgram = 1 << 15;

constexpr uint64_t kStepsPerPatternByte = 16, kStepsPerCostlyPart = 4096, kStepsPerInstruction = 16;
constexpr uint64_t kStepsToFillCache = 1 << 19, kInstructionsPerStep = 4;

thread_local bool has_cache_overflowed = false;

void watch_caches() {
    static std::once_flag once;
    std::call_once(once, [] {
        re2::hooks::SetDFAStateCacheResetHook(
            [](const re2::hooks::DFAStateCacheReset&) { has_cache_overflowed = true; });
        re2::hooks::SetDFASearchFailureHook(
            [](const re2::hooks::DFASearchFailure&) { has_cache_overflowed = true; });
    });
}

/// Counts what may be a counted repetition, a Unicode class or a range beyond ASCII. RE2 expands each to up
/// to thousands of nodes before it applies its memory limit.
size_t costly_parts(std::string_view pattern) {
    size_t count = 0;
    for (size_t at = 0; at + 1 < pattern.size(); ++at) {
        const char c = pattern[at];
        const auto next = static_cast<unsigned char>(pattern[at + 1]);
        if (c == '{' || (c == '\\' && (next == 'p' || next == 'P')) || (c == '-' && next >= 0x80)) ++count;
    }
    return count;
}

/// Counts one for each `?`, and the upper bound of each `{n,m}`. RE2 joins neighbouring repetitions, and
/// compiles the result in quadratic time.
size_t optional_copies(std::string_view pattern) {
    auto count = static_cast<size_t>(std::ranges::count(pattern, '?'));
    for (size_t at = pattern.find(','); at != std::string_view::npos; at = pattern.find(',', at + 1)) {
        uint16_t bound = 0;
        const char* const end = std::from_chars(pattern.begin() + at + 1, pattern.end(), bound).ptr;
        if (end != pattern.end() && *end == '}') count += bound;
    }
    return count;
}

/// The product of the counts behind groups, up to the most that RE2 allows for nested repetitions.
size_t group_copies(std::string_view pattern) {
    constexpr size_t kMaxNestedCopies = 1000;
    size_t product = 1;
    for (size_t at = pattern.find("){"); at != std::string_view::npos; at = pattern.find("){", at + 1)) {
        uint16_t count = 0;
        const char* const end = std::from_chars(pattern.begin() + at + 2, pattern.end(), count).ptr;
        if (end != pattern.end() && *end == ',') std::from_chars(end + 1, pattern.end(), count);
        product = std::min(kMaxNestedCopies, product * std::max<size_t>(count, 1));
    }
    return product;
}

[[noreturn]] void refuse() {
    throw JsonError{"ERR the regular expression is too large"};
}

}  // namespace json_regex_cc
}  // namespace

JsonRegex::JsonRegex(std::string_view pattern, JsonBudget& budget) : budget_(budget) {
    using namespace json_regex_cc;
    if (pattern.size() > kMaxPatternBytes) refuse();
    const size_t costly = costly_parts(pattern), copies = optional_copies(pattern);
    if (costly > kMaxCostlyParts || copies > kMaxOptionalCopies) refuse();
    budget_.spend(pattern.size() * kStepsPerPatternByte + costly * kStepsPerCostlyPart +
                  copies * copies * group_copies(pattern) / kInstructionsPerStep);
    watch_caches();
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(kMaxMemoryBytes);
    compiled_ = std::make_unique<RE2>(re2::StringPiece(pattern.data(), pattern.size()), options);
    if (compiled_->error_code() == RE2::ErrorPatternTooLarge) refuse();
    if (!compiled_->ok()) return;
    budget_.spend(static_cast<uint64_t>(compiled_->ProgramSize()) * kStepsPerInstruction);
    // Without its reverse program, RE2 would search slowly and not report it.
    if (compiled_->ProgramSize() > kLargeProgram && compiled_->ReverseProgramSize() < 0) refuse();
}

JsonRegex::~JsonRegex() = default;

std::string_view JsonRegex::pattern() const {
    return compiled_->pattern();
}

bool JsonRegex::is_found_in(std::string_view text) {
    using namespace json_regex_cc;
    if (!compiled_->ok()) return false;
    const uint64_t worst =
        (text.size() + 1) * static_cast<uint64_t>(compiled_->ProgramSize()) / kInstructionsPerStep;
    budget_.require(worst);
    has_cache_overflowed = false;
    const bool is_found = RE2::PartialMatch({text.data(), text.size()}, *compiled_);
    const uint64_t steps = has_cache_overflowed ? worst : std::min(worst, kStepsToFillCache - cache_steps_);
    cache_steps_ = has_cache_overflowed ? 0 : cache_steps_ + steps;
    budget_.spend(steps);
    return is_found;
}

}  // namespace torc
