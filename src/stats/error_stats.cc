#include "stats/error_stats.h"

#include <algorithm>

namespace torc {
namespace {

/// The first word of the error. A script chooses it freely, and it becomes the name of a field of INFO and a
/// label of /metrics, which must be valid UTF-8.
std::string code_of_error(std::string_view text) {
    const std::string_view head = text.substr(0, ErrorStats::kMaxCodeBytes + 1);
    std::string code(head.substr(0, head.find(' ')));
    if (code.size() > ErrorStats::kMaxCodeBytes) return "ERR";
    const auto is_unsafe = [](unsigned char c) { return c < ' ' || c > '~' || c == ':' || c == '#'; };
    std::ranges::replace_if(code, is_unsafe, '_');
    return code;
}

}  // namespace

void ErrorStats::count(std::string_view text, uint64_t times) {
    const std::string code = code_of_error(text);
    std::lock_guard lock(mutex_);
    total_ += times;
    const auto found = counts_.find(code);
    if (found != counts_.end()) {
        found->second += times;
    } else if (counts_.size() < kMaxCodes) {
        counts_.emplace(code, times);
    }
}

std::vector<std::pair<std::string, uint64_t>> ErrorStats::counts() const {
    std::lock_guard lock(mutex_);
    return {counts_.begin(), counts_.end()};
}

uint64_t ErrorStats::total() const {
    std::lock_guard lock(mutex_);
    return total_;
}

void ErrorStats::reset() {
    std::lock_guard lock(mutex_);
    counts_.clear();
    total_ = 0;
}

}  // namespace torc
