#include "open_loop.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "base/io/owned_fd.h"

namespace bench {
namespace {

using Clock = std::chrono::steady_clock;  // CLOCK_MONOTONIC
using std::chrono::nanoseconds;

constexpr std::chrono::milliseconds kTimeToAccept{50};  // the server's, before the first command
constexpr std::chrono::minutes kPatience{1};

/// Waits for replies, for the end of standard input, and for a time. A timerfd has no timer slack, unlike a
/// timeout.
class Events {
  public:
    explicit Events(std::span<const std::unique_ptr<LoadClient>> clients) : clients_(clients) {
        for (size_t i = 0; i < clients.size(); ++i) watch(clients[i]->socket(), EPOLLIN, i);
        watch(timer_.get(), EPOLLIN | EPOLLET, kTimer);
        watch(STDIN_FILENO, EPOLLONESHOT, kInput);  // only a hang-up is reported; a file can't be watched
    }

    void wait_until(Clock::time_point time, Outcome& outcome) {
        const int64_t ns = nanoseconds(time.time_since_epoch()).count();
        const itimerspec setting{.it_interval = {}, .it_value = {ns / 1'000'000'000, ns % 1'000'000'000}};
        if (time != std::exchange(timer_set_to_, time))
            ::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &setting, nullptr);
        std::array<epoll_event, 64> events;
        const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), -1);
        for (const epoll_event& event : std::span(events).first(static_cast<size_t>(std::max(count, 0)))) {
            has_input_ended_ |= event.data.u64 == kInput;
            if (event.data.u64 < clients_.size()) clients_[event.data.u64]->receive(outcome);
        }
    }
    bool has_input_ended() const { return has_input_ended_; }

  private:
    static constexpr uint64_t kTimer = UINT64_MAX, kInput = UINT64_MAX - 1;

    void watch(int fd, uint32_t kinds, uint64_t tag) {
        epoll_event event{kinds, {.u64 = tag}};
        if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) != 0 && tag != kInput)
            throw std::runtime_error("cannot watch a connection");
    }

    const std::span<const std::unique_ptr<LoadClient>> clients_;
    const torc::OwnedFd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
    const torc::OwnedFd timer_{::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)};
    Clock::time_point timer_set_to_;
    bool has_input_ended_ = false;
};

}  // namespace

nanoseconds run_open_loop(std::span<const std::unique_ptr<LoadClient>> clients, double rate,
                          const std::function<bool(LoadClient&)>& add, Outcome& outcome) {
    Events events(clients);
    const Clock::time_point start = Clock::now() + kTimeToAccept;
    const auto due = [&](uint64_t number) {
        return start + nanoseconds(static_cast<int64_t>(static_cast<double>(number) * 1e9 / rate));
    };
    nanoseconds latest{0};
    uint64_t sent = 0;
    for (bool is_sending = true; is_sending || outcome.operations < sent;) {
        const Clock::time_point give_up = due(outcome.operations) + kPatience;
        if (Clock::now() >= give_up) throw std::runtime_error("a reply is a minute late");
        events.wait_until(is_sending ? due(sent) : give_up, outcome);
        is_sending = is_sending && !events.has_input_ended();
        for (const Clock::time_point now = Clock::now(); is_sending && due(sent) <= now;) {
            LoadClient& client = *clients[sent % clients.size()];
            is_sending = add(client);
            if (!is_sending) break;
            latest = std::max(latest, now - due(sent));
            client.send_due(due(sent++), outcome);
        }
    }
    return latest;
}

}  // namespace bench
