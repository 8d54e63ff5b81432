#include "server/clients/event_loop.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "base/config/config.h"
#include "base/io/log.h"
#include "node/node.h"
#include "server/bus/loop_bus.h"
#include "server/clients/session.h"
#include "server/io/disk_pool.h"
#include "server/io/posted_function.h"
#include "server/io/thread_name.h"
#include "stats/stopwatch.h"

namespace torc {
namespace {

/// More handlers in one turn would make the first of them wait too long for its reply.
constexpr unsigned kHandlersPerTurn = 256;
/// What one thread frees of another's heap, only that one can use again: fewer heaps, less that lies idle.
constexpr unsigned kLoopsPerHeap = 4;

thread_local const EventLoop* current_loop = nullptr;

std::string loop_name(unsigned index) {
    return "torc-io-" + std::to_string(index);
}

}  // namespace

// UNSAFE_IO: sockets and timers of this context are touched by its own thread only, so Asio need not lock per
// event; posting from other threads stays safe.
EventLoop::EventLoop(Node& node, DiskPool& disk_pool, unsigned index, unsigned loops, BusControl* control,
                     const TlsContexts* bus_tls)
    : node_(node),
      disk_pool_(disk_pool),
      index_(index),
      bus_tls_(bus_tls),
      context_(BOOST_ASIO_CONCURRENCY_HINT_UNSAFE_IO),
      work_(context_.get_executor()),
      timer_(context_.get_executor()),
      bus_(control == nullptr ? nullptr
                              : std::make_unique<LoopBus>(*this, loop_name(index), *control,
                                                          static_cast<BusLane>(index + 1))),
      worker_(std::make_unique<Worker>(node, *this, index, loops)) {
    if (bus_) bus_->announce_to(worker_->bus_user());
}

EventLoop::~EventLoop() {
    close_sessions();
}

void EventLoop::close_sessions() {
    closed_ = true;
    for (TaskList tasks = inbox_.take(); LoopTask* task = tasks.pop();) task->drop();
    for (TaskList tasks = own_.take(); LoopTask* task = tasks.pop();) task->drop();
    for (LoopTask* const task : std::exchange(held_, {})) task->drop();
    retired_.clear();
    sessions_.clear();
}

void EventLoop::run() {
    current_loop = this;
    name_this_thread(loop_name(index_).c_str(), index_ / kLoopsPerHeap);
    open_ring();
    arm_timer();
    if (bus_) bus_->start();
    while (!stopping_.load(std::memory_order_acquire)) {
        gather_events(!own_waiting_ && held_.empty() && !poller_.has_work());
        serve_clients();
        run_own();
        worker_->end_turn();
        if (bus_) bus_->end_turn();
        poller_.flush();
        read_on();
        in_turn_ = false;
        if (!retired_.empty()) free_retired();
        worker_->note_turn(Stopwatch::to_ns(Stopwatch::ticks() - turn_began_));
    }
    current_loop = nullptr;
}

void EventLoop::open_ring() {
    if (node_.config().text("io-uring") != "yes") return;
    const auto opened = poller_.batch().open_ring();
    if (!opened && index_ == 0)
        log_at(LogLevel::notice, "io_uring is not available ({}), so each socket takes its own system calls",
               opened.error().message);
}

/// Begins the turn, runs what is due of the inbox and of Asio's handlers, and has the poller note its events.
/// A handshake uses Asio's sockets, so the loop sleeps there while it dials a link.
void EventLoop::gather_events(bool may_sleep) {
    const bool is_nested = in_turn_;
    const bool is_dialling = bus_ && bus_->is_dialling();
    const LoopTimer::time_point timer_due = bus_ ? std::min(timer_.expiry(), bus_->next_pulse()) : timer_.expiry();
    int64_t sleep_ms = 0;
    if (may_sleep) {
        worker_->going_idle();
        idle_ = true;
        // submit() exchanges this flag after it has pushed its task: either it sees the flag and wakes the poller,
        // or this function sees the task.
        sleeps_.exchange(true, std::memory_order_acq_rel);
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(timer_due - LoopTimer::clock_type::now());
        if (inbox_.empty()) sleep_ms = std::clamp<int64_t>(left.count(), 0, max_sleep_ms_);
    }
    max_sleep_ms_ = kLongestSleepMs;
    if (is_dialling)
        watch_.run_one(std::chrono::milliseconds(sleep_ms));  // a handler that touches the node calls enter_turn()
    else
        poller_.poll(static_cast<int>(sleep_ms));
    if (may_sleep) sleeps_.exchange(false, std::memory_order_acq_rel);
    enter_turn();
    if (!inbox_.empty()) run_inbox();
    if (is_dialling || LoopTimer::clock_type::now() >= timer_due) run_handlers(is_nested);
    if (is_dialling) watch_.poll_if_ready();
}

/// Within a handler, Asio counts new work with that handler, and finished work at once. It would soon find that
/// there's nothing to do, and stop for good: so each nested handler is counted twice. Too many don't matter, since
/// the loop's end doesn't depend on them.
void EventLoop::run_handlers(bool is_nested) {
    for (unsigned n = 1; n < kHandlersPerTurn && context_.poll_one() != 0; ++n)
        if (is_nested) context_.get_executor().on_work_started();
}

void EventLoop::serve_clients() {
    poller_.flush();  // replies that waited for the log needn't wait for new commands as well
    poller_.serve();
}

bool EventLoop::serve_meanwhile() {
    is_held_ = bus_ != nullptr;
    gather_events(false);
    serve_clients();
    run_inbox();
    run_own();
    worker_->end_turn();
    poller_.flush();
    read_on();
    is_held_ = false;
    return !stopping_.load(std::memory_order_acquire);
}

void EventLoop::read_on() {
    for (Session* session : reading_on_) session->read_on();
    reading_on_.clear();
}

void EventLoop::stop() {
    post([this] {
        if (bus_) bus_->stop();
        stopping_.store(true, std::memory_order_release);
    });
}

void EventLoop::begin_turn() {
    in_turn_ = true;
    turn_began_ = Stopwatch::ticks();
    if (idle_) {
        idle_ = false;
        worker_->back_from_idle();
    }
    worker_->begin_turn();
    if (bus_) bus_->begin_turn();
}

void EventLoop::post(std::function<void()> task) {
    submit(*new PostedFunction(std::move(task)));
}

void EventLoop::run_blocking(std::function<void()> task) {
    disk_pool_.submit(std::move(task));
}

void EventLoop::run_search(std::function<void()> task) {
    search_pool_->submit(std::move(task));
}

BusDialer* EventLoop::bus_dialer() {
    return bus_ ? &bus_->dialer() : nullptr;
}

void EventLoop::submit(LoopTask& task) {
    if (closed_) return task.drop();
    if (current_loop == this) {
        own_.push(task);
        own_waiting_ = true;
        return;
    }
    if (inbox_.push(task) && sleeps_.exchange(false, std::memory_order_acq_rel)) poller_.wake();
}

void EventLoop::after_hold(std::function<void()> task) {
    held_.push_back(new PostedFunction(std::move(task)));
}

void EventLoop::run_all(TaskList& tasks) {
    for (;;) {
        // Tasks that were held back are older than all others.
        if (__builtin_expect(!held_.empty(), 0) && !is_held_) {
            LoopTask* const oldest = held_.front();
            held_.pop_front();
            oldest->run();
            continue;
        }
        LoopTask* const task = tasks.pop();
        if (task == nullptr) return;
        if (is_held_ && !task->is_for_client())
            held_.push_back(task);
        else
            task->run();
    }
}

void EventLoop::run_inbox() {
    enter_turn();
    run_all(inbox_under_way_);
    inbox_under_way_ = inbox_.take();
    run_all(inbox_under_way_);
}

void EventLoop::run_own() {
    run_all(own_under_way_);
    own_waiting_ = false;
    own_under_way_ = own_.take();
    run_all(own_under_way_);
}

// A socket on its way from the listener's thread.
class EventLoop::Arrival final : public LoopTask {
  public:
    Arrival(EventLoop& loop, int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls)
        : loop_(loop), fd_(fd), state_(std::move(state)), tls_(std::move(tls)) {}
    void run() override {
        const std::unique_ptr<Arrival> self(this);
        auto session = std::make_unique<Session>(loop_, fd_, std::move(state_), std::move(tls_));
        session->set_place(loop_.sessions_.size());
        loop_.sessions_.push_back(std::move(session));
        loop_.sessions_.back()->start();
    }
    void drop() override {
        ::close(fd_);
        delete this;
    }
    bool is_for_client() const override { return true; }

  private:
    EventLoop& loop_;
    int fd_;
    std::unique_ptr<ClientState> state_;
    std::unique_ptr<TlsChannel> tls_;
};

void EventLoop::adopt(int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls) {
    session_count_.fetch_add(1, std::memory_order_relaxed);
    submit(*new Arrival(*this, fd, std::move(state), std::move(tls)));
}

// A link on its way from the control thread.
class EventLoop::LinkArrival final : public LoopTask {
  public:
    LinkArrival(EventLoop& loop, BusConnection connection)
        : loop_(loop), connection_(std::move(connection)) {}
    void run() override {
        const std::unique_ptr<LinkArrival> self(this);
        loop_.bus_->adopt(std::move(connection_));
    }
    void drop() override { delete this; }

  private:
    EventLoop& loop_;
    BusConnection connection_;
};

void EventLoop::adopt_link(BusConnection connection) {
    submit(*new LinkArrival(*this, std::move(connection)));
}

void EventLoop::retire(Session& session) {
    retired_.push_back(&session);
}

void EventLoop::free_retired() {
    // Ending a client may wake others, and those may retire sessions of their own: later ones wait a turn.
    std::vector<Session*> ending;
    ending.swap(retired_);
    for (Session* session : ending) {
        if (!session->let_go()) continue;  // a wake-up is still on its way; it retires the session again
        const size_t place = session->place();
        TORC_CHECK(sessions_[place].get() == session);
        std::swap(sessions_[place], sessions_.back());
        sessions_[place]->set_place(place);
        sessions_.pop_back();
        session_count_.fetch_sub(1, std::memory_order_relaxed);
    }
}

void EventLoop::arm_timer() {
    const int64_t hz = std::clamp<int64_t>(node_.config().live.hz.load(std::memory_order_relaxed), 1, 500);
    timer_.expires_at(next_multiple_of(std::chrono::microseconds(1'000'000 / hz)));
    timer_.async_wait([this](const IoError& error) {
        if (!error) on_timer();
    });
}

void EventLoop::on_timer() {
    enter_turn();
    worker_->on_timer();
    const auto hz = std::max<int64_t>(node_.config().live.hz.load(std::memory_order_relaxed), 1);
    if (++ticks_ % static_cast<uint64_t>(hz) == 0) check_sessions();
    arm_timer();
}

// Once a second: idle timeouts, soft output limits, and peers that left while their client was blocked (a
// paused session isn't reading, so nothing else would tell).
void EventLoop::check_sessions() {
    std::vector<pollfd> blocked;
    std::vector<Session*> owners;
    for (const auto& session : sessions_) {
        session->check_limits();
        if (session->blocked()) {
            blocked.push_back({session->fd(), POLLRDHUP, 0});
            owners.push_back(session.get());
        }
    }
    if (blocked.empty() || ::poll(blocked.data(), blocked.size(), 0) <= 0) return;
    for (size_t i = 0; i < blocked.size(); ++i) {
        if (blocked[i].revents != 0) owners[i]->close(true);
    }
}

}  // namespace torc
