// One I/O thread: an io_context, the node's Worker on it, and the sessions that live here for good.
//
// A turn: sleep until something is ready -> begin_turn() -> work from other threads, the timer, the sessions'
// input -> end_turn(), which flushes the log once -> the replies are sent -> sessions that ended are freed.
// Nothing is freed inside a turn, so the node may hold on to clients until end_turn(). The sockets of sessions and
// links are in a Poller. The loop sleeps there, and in the io_context only while it dials a link.
//
// On a clustered node the loop also has its part of the bus: the links that its worker dials, and those that
// the control thread accepted for it. What the worker sent on them in a turn is written at its end, once.
//
// Thread rule: all on the loop's own thread, except post(), run_blocking(), submit(), adopt(), adopt_link(),
// stop() and sessions().
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "commands/client_state.h"
#include "node/worker.h"
#include "server/io/asio.h"
#include "server/bus/bus_loop.h"
#include "server/io/poller_watch.h"
#include "server/io/task_queue.h"
#include "tls/tls_channel.h"

namespace torc {

class BusControl;
class DiskPool;
class LoopBus;
class Node;
class Session;
struct BusConnection;

class EventLoop final : public WorkerHost, public BusLoop {
  public:
    /// `control`: null without a cluster. `bus_tls`: as BusLoop has it.
    EventLoop(Node& node, DiskPool& disk_pool, unsigned index, unsigned loops, BusControl* control = nullptr,
              const TlsContexts* bus_tls = nullptr);
    ~EventLoop() override;
    EventLoop(const EventLoop&) = delete;
    EventLoop& operator=(const EventLoop&) = delete;

    /// Call it before run(). Without it the disk pool runs the search tasks too.
    void search_on(DiskPool& pool) { search_pool_ = &pool; }
    void run_search(std::function<void()> task) override;

    /// Serves until stop().
    void run();
    void stop();
    /// After run() has ended and on one thread for all loops, before the first of them is destroyed: ends the
    /// sessions. What was posted and has not run, or is posted from here on, is dropped.
    void close_sessions();

    void post(std::function<void()> task) override;
    void wake_within(int64_t ms) override { max_sleep_ms_ = std::clamp<int64_t>(ms, 0, max_sleep_ms_); }
    void run_blocking(std::function<void()> task) override;
    BusDialer* bus_dialer() override;
    /// As post(), for a task that brings its own memory. It must live until it has run.
    void submit(LoopTask& task);
    /// A turn within the turn, which frees nothing.
    bool serve_meanwhile() override;
    /// Takes over a connected, non-blocking socket and counts it at once. `tls`: as Session has it.
    void adopt(int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls = nullptr);
    /// Takes over a data link that a peer dialled.
    void adopt_link(BusConnection connection);
    /// Connections that live here or are on their way.
    size_t sessions() const { return session_count_.load(std::memory_order_relaxed); }

    // ---- for the loop's sessions
    asio::io_context& context() override { return context_; }
    const TlsContexts* bus_tls() const override { return bus_tls_; }
    bool is_held() const override { return is_held_; }
    void after_hold(std::function<void()> task) override;
    Poller& poller() override { return poller_; }
    Node& node() { return node_; }
    Worker& worker() { return *worker_; }
    /// First thing in every handler.
    void enter_turn() override {
        if (!in_turn_) begin_turn();
    }
    /// Lets the session read on when this turn's replies have been sent.
    void read_after_turn(Session& session) { reading_on_.push_back(&session); }
    /// Frees the session after this turn.
    void retire(Session& session);

  private:
    static constexpr int64_t kLongestSleepMs = 1000;

    class Arrival;
    class LinkArrival;

    void open_ring();
    void gather_events(bool may_sleep);
    void run_handlers(bool is_nested);
    void serve_clients();
    void begin_turn();
    void run_all(TaskList& tasks);
    void run_inbox();
    void run_own();
    void read_on();
    void free_retired();
    void arm_timer();
    void on_timer();
    void check_sessions();

    Node& node_;
    DiskPool& disk_pool_;
    DiskPool* search_pool_ = &disk_pool_;
    const unsigned index_;
    const TlsContexts* const bus_tls_;
    asio::io_context context_;
    asio::executor_work_guard<IoExecutor> work_;
    LoopTimer timer_;
    Poller poller_;
    PollerWatch watch_{context_, poller_};
    std::unique_ptr<LoopBus> bus_;  // null without a cluster
    std::unique_ptr<Worker> worker_;

    TaskQueue inbox_;  // from other threads
    TaskQueue own_;    // from this one: run at the end of the turn, without waking anything
    TaskList inbox_under_way_, own_under_way_;  // taken out; a turn within the turn goes on with them
    std::deque<LoopTask*> held_;                // until a slow script on a cluster has ended
    bool is_held_ = false;
    std::atomic<bool> sleeps_{false};
    int64_t max_sleep_ms_ = kLongestSleepMs;
    bool in_turn_ = false;
    uint64_t turn_began_ = 0;  // in ticks of the Stopwatch
    bool idle_ = false;
    bool own_waiting_ = false;
    bool closed_ = false;
    uint64_t ticks_ = 0;
    std::vector<std::unique_ptr<Session>> sessions_;
    std::vector<Session*> reading_on_;
    std::vector<Session*> retired_;
    std::atomic<size_t> session_count_{0};
    std::atomic<bool> stopping_{false};
};

}  // namespace torc
