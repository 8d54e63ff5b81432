#include "sim/sim_process.h"

#include <algorithm>

#include "control/control_plane.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/node_core.h"

namespace torc {
namespace {

constexpr int64_t kControlTickUs = 25'000;
constexpr int64_t kTimerUs = 100'000;
constexpr int64_t kSyncUs = 1'000'000;
constexpr int64_t kMaintenanceUs = 200'000;

}  // namespace

SimSession::SimSession(SimLoop& loop, Worker& worker, uint64_t number,
                       std::function<void(std::string)> received)
    : loop_(loop), received_(std::move(received)) {
    auto state = std::make_unique<ClientState>();
    state->address = "10.1.0.1:" + std::to_string(number);
    state->local = true;
    client_ = std::make_unique<Client>(worker, *this, std::move(state));
}

SimSession::~SimSession() {
    alive_ = nullptr;
}

void SimSession::wake() {
    loop_.post(while_alive(alive_, [this] { client_->resume(); }));
}

void SimSession::send() {
    const size_t bytes = client_->sendable();
    if (bytes == 0) return;
    std::string out(client_->output().view().substr(0, bytes));
    client_->sent(bytes);
    received_(std::move(out));
}

void SimSession::input(std::string_view bytes) {
    client_->input().append(bytes);
    client_->on_input();
}

SimProcess::SimProcess(Setting setting)
    : setting_(std::move(setting)),
      control_loop_(setting_.net, setting_.machine, 0, setting_.runner) {
    control_loop_.disk_delay_us = setting_.disk_delay_us;
    for (unsigned thread = 0; thread < setting_.threads; ++thread) {
        const auto runner = [this](std::function<void()> what) { run_when_free(std::move(what)); };
        data_loops_.push_back(std::make_unique<SimLoop>(setting_.net, setting_.machine, 1 + thread, runner));
        data_loops_.back()->disk_delay_us = setting_.disk_delay_us;
    }
}

SimProcess::~SimProcess() {
    alive_ = nullptr;
    if (setting_.net.station(setting_.machine) == this) setting_.net.set_station(setting_.machine, nullptr);
    control_loop_.die(silent_death_);
    for (const auto& loop : data_loops_) loop->die(silent_death_);
    sessions_.clear();
    workers_.clear();
    node_ = nullptr;
}

ControlPlane& SimProcess::control() {
    return *node_->core().control;
}

ClusterCore& SimProcess::cluster() {
    return *node_->core().cluster;
}

Result<void> SimProcess::start() {
    if (auto read = config_.load(setting_.directives); !read) return read;
    Node::Environment environment{setting_.disk, setting_.clock, setting_.random_seed, [this] { stopped_(); }};
    environment.traces_have_times = false;
    node_ = std::make_unique<Node>(config_, std::move(environment));
    if (auto opened = node_->open(); !opened) return opened;
    cluster().least_patched = 0;  // the workload's cells are small
    for (unsigned thread = 0; thread < setting_.threads; ++thread) {
        SimLoop& loop = *data_loops_[thread];
        loop.add_router(*node_->bus_control());
        Worker* const worker =
            workers_.emplace_back(std::make_unique<Worker>(*node_, loop, thread, setting_.threads)).get();
        loop.set_user(worker->bus_user());
        loop.set_turn([worker] { worker->begin_turn(); }, [worker] { worker->end_turn(); });
    }
    BusControl& control = *node_->bus_control();
    control_loop_.add_router(control);
    control_loop_.set_user(control.user());
    node_->on_sync_wanted([this] { sync(); });
    setting_.net.set_station(setting_.machine, this);
    control.start(*control_loop_.bus_dialer(), control_loop_);
    setting_.net.events().after(setting_.load_after_us,
                                while_alive(alive_, [this] { run([this] { (void)node_->load(); }); }));
    every(kControlTickUs, [&control] { control.on_tick(); });
    for (const auto& each : workers_)
        every(kTimerUs, [this, worker = each.get()] {
            if (setting_.net.events().now_us() < busy_until_us_) return;
            worker->begin_turn();
            worker->on_timer();
            worker->end_turn();
        });
    every(kSyncUs, [this] { sync_step(); });
    every(kMaintenanceUs, [this] { (void)node_->maintenance_step(); });
    return {};
}

void SimProcess::shutdown() {
    sessions_.clear();
    workers_.clear();
    (void)node_->shutdown();
}

void SimProcess::terminate(std::function<void()> stopped) {
    stopped_ = std::move(stopped);
    run([this] { node_->shut_down_by_signal("shutdown-on-sigterm"); });
}

void SimProcess::keep_busy(int64_t us) {
    busy_until_us_ = setting_.net.events().now_us() + us;
}

void SimProcess::run_when_free(std::function<void()> what) {
    const int64_t left_us = busy_until_us_ - setting_.net.events().now_us();
    if (left_us <= 0) return setting_.runner(std::move(what));
    setting_.net.events().after(left_us,
                                while_alive(alive_, [this, what = std::move(what)] { run_when_free(what); }));
}

void SimProcess::run(std::function<void()> what) {
    setting_.runner(while_alive(alive_, std::move(what)));
}

void SimProcess::every(int64_t us, std::function<void()> what) {
    // Nobody's timers fire at the same moment as another's.
    const int64_t first = static_cast<int64_t>(setting_.net.rng().below(static_cast<uint64_t>(us)));
    auto again = std::make_shared<std::function<void()>>();
    *again = [this, us, what = std::move(what), alive = std::weak_ptr(alive_), self = std::weak_ptr(again)] {
        if (alive.expired()) return;
        run([this, us, what, again = self.lock()] {
            what();
            setting_.net.events().after(us, [again] { (*again)(); });
        });
    };
    setting_.net.events().after(first, [again] { (*again)(); });
}

void SimProcess::sync() {
    if (std::exchange(sync_wanted_, true)) return;
    setting_.net.events().after(setting_.disk_delay_us(), [this, alive = std::weak_ptr(alive_)] {
        if (alive.expired()) return;
        run([this] {
            sync_wanted_ = false;
            sync_step();
        });
    });
}

void SimProcess::sync_step() {
    if (!sync_hangs_) return node_->sync_step();
    if (!std::exchange(is_in_sync_call_, true)) node_->core().disk_health->begin_sync();
}

void SimProcess::set_sync_hangs(bool hangs) {
    sync_hangs_ = hangs;
    if (!hangs && std::exchange(is_in_sync_call_, false)) sync();
}

void SimProcess::stood_still() {
    const auto reset = [this](SimLoop& loop, Worker* worker) {
        node_->bus_control()->counters().pauses.fetch_add(1, std::memory_order_relaxed);
        if (worker != nullptr) worker->begin_turn();
        loop.reset_all();
        if (worker != nullptr) worker->end_turn();
    };
    reset(control_loop_, nullptr);
    for (size_t i = 0; i < data_loops_.size(); ++i) reset(*data_loops_[i], workers_[i].get());
}

std::weak_ptr<SimSession> SimProcess::connect(unsigned lane,
                                              std::function<void(std::string)> received) {
    Worker& worker = *workers_[(lane - 1) % workers_.size()];
    sessions_.push_back(
        std::make_shared<SimSession>(loop(lane), worker, next_session_++, std::move(received)));
    return sessions_.back();
}

}  // namespace torc
