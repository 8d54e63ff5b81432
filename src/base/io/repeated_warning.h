// A trouble that lasts, or comes again and again, is said in the log once, then once a minute: a line for
// each attempt would fill the disk that may be the trouble. Its end is said when its beginning was.
//
// Any thread. `clock` must outlive it.
#pragma once

#include <cstdint>
#include <mutex>
#include <string_view>

#include "base/time.h"

namespace torc {

class RepeatedWarning {
  public:
    explicit RepeatedWarning(const Clock& clock) : clock_(clock) {}

    /// True when it went to the log.
    bool say(std::string_view trouble);
    void over(std::string_view relief);

  private:
    const Clock& clock_;
    std::mutex mutex_;
    int64_t said_at_ns_ = 0;
    bool ever_said_ = false;
    bool is_open_ = false;  // the last line said the trouble, not its end
    uint64_t unsaid_ = 0;
};

}  // namespace torc
