// Tells a command that a script has called it. A script and its commands run on one thread.
#pragma once

#include <utility>

namespace torc {

/// Lives while a script runs one command.
class ScriptScope {
  public:
    ScriptScope() : outer_(std::exchange(is_open_, true)) {}
    ~ScriptScope() { is_open_ = outer_; }
    ScriptScope(const ScriptScope&) = delete;
    ScriptScope& operator=(const ScriptScope&) = delete;

    static bool is_open() { return is_open_; }

  private:
    static inline thread_local bool is_open_ = false;
    bool outer_;
};

}  // namespace torc
