// Lets a subcommand that runs for long end in an orderly way on SIGINT or SIGTERM.
#pragma once

#include <atomic>
#include <csignal>

namespace torc {

inline std::atomic<bool> is_stopped{false};

/// The first signal sets `is_stopped`, and the second ends the process at once.
inline void stop_at_signals() {
    struct sigaction action{};
    action.sa_handler = [](int) { is_stopped = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    for (const int signal : {SIGINT, SIGTERM}) ::sigaction(signal, &action, nullptr);
}

}  // namespace torc
