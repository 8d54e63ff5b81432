// One running node of the simulated cluster: a whole Node with its workers and its control plane, on a
// machine's disk and clock. Dropping the object is the death of the process: nothing is shut down, nothing is
// flushed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/config/config.h"
#include "node/local/clients/client.h"
#include "node/node.h"
#include "node/worker.h"
#include "sim/sim_clock.h"
#include "sim/sim_disk.h"
#include "sim/sim_net.h"

namespace torc {

class ControlPlane;
class ClusterCore;

/// A client's connection to a process, as the process has it.
class SimSession final : public ClientPort {
  public:
    SimSession(SimLoop& loop, Worker& worker, uint64_t number, std::function<void(std::string)> received);
    ~SimSession() override;

    // ---- ClientPort
    void wake() override;
    void send() override;
    void close(bool now) override { (void)now, closed_ = true; }

    void input(std::string_view bytes);
    bool closed() const { return closed_; }
    ClientState& state() { return client_->state(); }

  private:
    SimLoop& loop_;
    std::function<void(std::string)> received_;
    bool closed_ = false;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
    std::unique_ptr<Client> client_;
};

class SimProcess final : public SimStation {
  public:
    struct Setting {
        SimNet& net;
        SimDisk& disk;
        SimClock& clock;
        unsigned machine = 0;
        unsigned threads = 1;  // that run commands
        uint64_t random_seed = 0;
        std::vector<std::string> directives;
        SimLoop::Runner runner;                  // runs a turn now, or when the machine is thawed
        std::function<int64_t()> disk_delay_us;  // of one sync or read
        int64_t load_after_us = 0;
    };

    explicit SimProcess(Setting setting);
    ~SimProcess() override;

    /// Opens the directory and begins; the error when it can't.
    Result<void> start();
    /// A clean end.
    void shutdown();
    void set_silent_death() { silent_death_ = true; }
    /// As SIGTERM does. `stopped` is called when the server would end its loops, from inside the process.
    void terminate(std::function<void()> stopped);
    /// The threads that run commands do nothing for so long, as during a script. The control thread goes on.
    void keep_busy(int64_t us);
    /// While on, the next sync of the log doesn't return. Reads, writes and other files are not affected.
    void set_sync_hangs(bool hangs);

    // ---- SimStation
    BusIdentity identity() override { return node_->bus_control()->identity(); }
    SimLoop& loop(unsigned lane) override {
        return lane == 0 ? control_loop_ : *data_loops_[(lane - 1) % data_loops_.size()];
    }

    /// The machine stood still for longer than loops tolerate.
    void stood_still();
    /// Inside a turn of that lane's loop. The session lives as long as the process, or till disconnect().
    std::weak_ptr<SimSession> connect(unsigned lane, std::function<void(std::string)> received);
    void disconnect(const std::shared_ptr<SimSession>& session) { std::erase(sessions_, session); }

    Node& node() { return *node_; }
    ControlPlane& control();
    ClusterCore& cluster();
    const std::shared_ptr<bool>& lives() const { return alive_; }

  private:
    void every(int64_t us, std::function<void()> what);
    void run(std::function<void()> what);
    void run_when_free(std::function<void()> what);
    void sync();
    void sync_step();

    Setting setting_;
    Config config_;
    std::unique_ptr<Node> node_;
    SimLoop control_loop_;
    std::vector<std::unique_ptr<SimLoop>> data_loops_;  // each with its worker
    std::vector<std::unique_ptr<Worker>> workers_;
    std::vector<std::shared_ptr<SimSession>> sessions_;
    uint64_t next_session_ = 1;
    bool sync_wanted_ = false;
    bool sync_hangs_ = false, is_in_sync_call_ = false;
    bool silent_death_ = false;
    int64_t busy_until_us_ = 0;
    std::function<void()> stopped_ = [] {};
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace torc
