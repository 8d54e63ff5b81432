#include "server/signals.h"

#include <fmt/format.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <initializer_list>
#include <utility>

namespace torc {
namespace {

sigset_t signal_set_of(std::initializer_list<int> signals) {
    sigset_t set;
    sigemptyset(&set);
    for (const int signal : signals) sigaddset(&set, signal);
    return set;
}

void change_signal_mask(int how, std::initializer_list<int> signals) {
    const sigset_t set = signal_set_of(signals);
    pthread_sigmask(how, &set, nullptr);
}

}  // namespace

void ignore_stray_signals() {
    change_signal_mask(SIG_BLOCK, {SIGHUP});
    for (const int signal : {SIGPIPE, SIGXFSZ, SIGUSR1, SIGUSR2, SIGALRM}) (void)std::signal(signal, SIG_IGN);
}

void defer_stop_signals() {
    change_signal_mask(SIG_BLOCK, {SIGTERM, SIGINT});
}

bool stop_signal_is_pending() {
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

void let_interrupt_end_process() {
    (void)std::signal(SIGINT, SIG_DFL);  // a shell starts background jobs with SIGINT ignored
    change_signal_mask(SIG_UNBLOCK, {SIGINT});
}

Result<void> SignalReader::start(std::function<void(int)> on_signal) {
    const sigset_t set = signal_set_of({SIGTERM, SIGINT, SIGHUP});
    const int fd = ::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (fd < 0) return fail(ErrorKind::io, fmt::format("Can't receive signals: {}", std::strerror(errno)));
    descriptor_.assign(fd);
    on_signal_ = std::move(on_signal);
    await_signal();
    return {};
}

void SignalReader::await_signal() {
    descriptor_.async_wait(Descriptor::wait_read, [this](const IoError& error) {
        if (error) return;
        for (signalfd_siginfo info{}; ::read(descriptor_.native_handle(), &info, sizeof info) == sizeof info;)
            on_signal_(static_cast<int>(info.ssi_signo));
        await_signal();
    });
}

}  // namespace torc
