// Logs a lasting or recurring error once a minute, because a line for each attempt could fill the disk. The
// end of the error is logged only if the error was.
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

    /// Returns true if the message was logged.
    bool say(std::string_view trouble);
    void over(std::string_view relief);

  private:
    const Clock& clock_;
    std::mutex mutex_;
    int64_t said_at_ns_ = 0;
    bool ever_said_ = false;
    bool is_open_ = false;  // the last line reported the error, not its end
    uint64_t unsaid_ = 0;
};

}  // namespace torc
