#include "base/io/repeated_warning.h"

#include "base/io/log.h"

namespace torc {
namespace {

constexpr int64_t kSilenceNs = 60'000'000'000;

}  // namespace

bool RepeatedWarning::say(std::string_view trouble) {
    const std::lock_guard guard(mutex_);
    const int64_t now = clock_.monotonic_ns();
    if (ever_said_ && now - said_at_ns_ < kSilenceNs) {
        ++unsaid_;
        return false;
    }
    if (unsaid_ == 0)
        log_warning("{}", trouble);
    else
        log_warning("{} (repeated {} times since it was last logged)", trouble, unsaid_);
    said_at_ns_ = now;
    ever_said_ = is_open_ = true;
    unsaid_ = 0;
    return true;
}

void RepeatedWarning::over(std::string_view relief) {
    const std::lock_guard guard(mutex_);
    if (!is_open_) return;
    is_open_ = false;
    log_notice("{}", relief);
}

}  // namespace torc
