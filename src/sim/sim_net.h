// The network between simulated nodes, as bus/bus.h wants it: links that carry whole frames.
//
// Frames of one link arrive in order and at most once, as over TCP; everything else goes wrong: each link has
// its own delays, so that one overtakes another; a lost packet is a frame that comes late and holds up those
// behind it; links break, and then lose what was under way; a direction between two machines can be cut, and
// is then a silent black hole: what is sent waits, as with TCP's retransmissions, and comes after the
// healing, unless the link breaks meanwhile.
//
// A SimLoop is what a node's event loop is: tasks run on it in turns. Each process has one for the control
// lane and one for each of its I/O threads, which dials links of its own.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "bus/bus.h"
#include "bus/piece_stream.h"
#include "node/worker.h"
#include "sim/sim_events.h"
#include "sim/sim_watcher.h"

namespace torc {

class LinkRouter;
class SimLoop;

/// A running process as the net sees it.
class SimStation {
  public:
    virtual ~SimStation() = default;
    virtual BusIdentity identity() = 0;
    /// Serves this lane. 0: control; 1 + i: data, dialled by I/O thread i.
    virtual SimLoop& loop(unsigned lane) = 0;
};

class SimNet {
  public:
    static constexpr uint16_t kBusPort = 17000;

    SimNet(SimEvents& events, uint64_t seed) : events_(events), rng_(seed) {}

    static std::string host_of(unsigned machine) { return "10.0.0." + std::to_string(machine + 1); }
    static std::string seed_of(unsigned machine) { return host_of(machine) + ":" + std::to_string(kBusPort); }

    /// Null: nothing listens there.
    void set_station(unsigned machine, SimStation* station);
    SimStation* station(unsigned machine) const;

    // ---- faults
    /// What `from` sends doesn't reach `to`.
    void cut(unsigned from, unsigned to, bool is_cut);
    bool is_cut(unsigned from, unsigned to) const;
    void heal();
    /// One frame in so many is late by a retransmission or two; 0: none.
    void set_loss(unsigned one_in) { loss_one_in_ = one_in; }
    /// Everything between these two is so much slower.
    void set_clog(unsigned from, unsigned to, int64_t us) { clogs_[{from, to}] = us; }
    /// Each data link in this direction carries only so many bytes a second, until heal().
    void set_bandwidth(unsigned from, unsigned to, int64_t bytes) { bandwidths_[{from, to}] = bytes; }
    /// The data links in this direction hold back new frames until that time. The control link still works, so no relay
    /// replaces them.
    void stall(unsigned from, unsigned to, int64_t until_us) { stalls_[{from, to}] = until_us; }
    /// Breaks one link, wherever it is.
    void break_some_link();
    /// Breaks all links between the two. The frames that a cut has held back are lost.
    void break_links(unsigned one, unsigned other);

    /// While off, all relay frames are lost, so that a cut separates two nodes although a third reaches both.
    void set_relaying(bool is_on) { is_relaying_ = is_on; }

    /// How dialling again slows down: to once in so long, and anew only after a link that stood for so long.
    void set_redial(int64_t longest_us, int64_t stable_us) {
        longest_wait_us_ = longest_us;
        stable_us_ = stable_us;
    }
    int64_t longest_wait_us() const { return longest_wait_us_; }
    int64_t stable_us() const { return stable_us_; }

    /// Applies to the processes that start from now on.
    size_t piece_bytes = PieceStream::kPieceBytes;
    /// Applies to the links that come up from now on. A lower version makes the nodes treat each other as
    /// older releases.
    uint16_t bus_version = kBusVersionMax;

    /// Null: nobody looks on.
    SimWatcher* watcher = nullptr;

    uint64_t frames() const { return frames_; }

    // ---- for loops and links
    struct Connection;
    void connect(SimLoop& from, const Endpoint& to, NodeId expected, std::function<void(bool)> ended);
    void transmit(const std::shared_ptr<Connection>& link, int side, std::string frame);
    /// One side has closed; `silently`: its machine died, and nobody says so for a while.
    void close(const std::shared_ptr<Connection>& link, int side, bool silently);
    /// Shows the watcher a frame that the user of a link on machine `to` is about to get.
    void watch_received(const BusLink& link, unsigned to, std::string_view frame);
    SimEvents& events() { return events_; }
    Rng& rng() { return rng_; }

  private:
    struct Packet {
        int64_t arrival_us = 0;
        std::string frame;
        bool end = false;  // of the link
    };
    void watch_sent(const Connection& link, int side, std::string_view frame);
    void break_link(const std::shared_ptr<Connection>& link);
    void push(const std::shared_ptr<Connection>& link, int to_side, Packet packet);
    void deliver(const std::shared_ptr<Connection>& link, int to_side);
    int64_t delay_us(unsigned from, unsigned to);

    SimEvents& events_;
    Rng rng_;
    std::map<unsigned, SimStation*> stations_;
    std::map<std::pair<unsigned, unsigned>, bool> cuts_;
    std::map<std::pair<unsigned, unsigned>, int64_t> clogs_, stalls_, bandwidths_;
    std::vector<std::weak_ptr<Connection>> connections_;
    std::map<NodeId, unsigned> machines_;
    bool is_relaying_ = true;
    unsigned loss_one_in_ = 0;
    int64_t longest_wait_us_ = 1'000'000, stable_us_ = 0;
    uint64_t frames_ = 0;
};

/// One event loop of a simulated process, and the dialler of its lane.
class SimLoop final : public WorkerHost, public BusDialer, private BusUser {
  public:
    /// What the machine does with a turn: now, or when it is thawed.
    using Runner = std::function<void(std::function<void()>)>;

    SimLoop(SimNet& net, unsigned machine, unsigned lane, Runner runner);
    ~SimLoop() override;

    /// Before anything comes in.
    void set_user(BusUser& user) { user_ = &user; }
    /// Puts a LinkRouter between the links and the user, as the server does.
    void add_router(BusControl& control);
    void set_turn(std::function<void()> begin, std::function<void()> end) {
        begin_turn_ = std::move(begin);
        end_turn_ = std::move(end);
    }
    std::function<int64_t()> disk_delay_us;

    // ---- WorkerHost
    void post(std::function<void()> task) override;
    void wake_within(int64_t ms) override;
    void run_blocking(std::function<void()> task) override;
    BusDialer* bus_dialer() override;

    // ---- BusDialer
    void keep_link(NodeId peer, const Endpoint& bus) override;
    void drop_link(NodeId peer) override;
    void redial_now(NodeId peer) override;
    void dial(const Endpoint& bus) override;
    void dial_stranger(NodeId peer, const Endpoint& bus);

    /// The loop stood still for long: all links go down (server/bus/loop_bus.h).
    void reset_all();
    /// The process is gone: nothing runs any more, and peers see their links break, sooner or later.
    void die(bool silently);

    unsigned machine() const { return machine_; }
    unsigned lane() const { return lane_; }
    std::weak_ptr<bool> lives() const { return alive_; }

    // ---- for the net
    void link_up(const std::shared_ptr<SimNet::Connection>& link, int side);
    void link_frame(const std::shared_ptr<SimNet::Connection>& link, int side, const std::string& frame);
    void link_down(const std::shared_ptr<SimNet::Connection>& link, int side);

  private:
    struct Kept {
        Endpoint bus;
        int64_t wait_us = 0;
        int64_t up_since_us = 0;
        bool dialling = false;
        uint64_t backoff = 0;  // the number of the backoff that is running; 0: none
    };
    // ---- BusUser: passes the calls on to the user
    void on_link_up(BusLink& link) override { user_->on_link_up(link); }
    void on_link_down(BusLink& link) override { user_->on_link_down(link); }
    void on_frame(BusLink& link, std::string_view payload) override;

    void tick_router_later();
    void want_turn();
    void turn();
    void redial(NodeId peer);
    void redial_later(NodeId peer);

    SimNet& net_;
    const unsigned machine_;
    const unsigned lane_;
    Runner runner_;
    BusUser* user_ = nullptr;
    std::unique_ptr<LinkRouter> router_;
    BusUser* direct_user_ = this;  // gets the direct links: the router, if there is one
    std::function<void()> begin_turn_, end_turn_;
    std::deque<std::function<void()>> tasks_;
    std::list<std::function<void()>> disk_tasks_;  // they hold parts of the node, so they must die with it
    int64_t wake_us_ = 0;  // the time of the earliest wake_within() that is still to come
    bool turn_wanted_ = false;
    std::map<NodeId, Kept> kept_;
    uint64_t backoffs_ = 0;
    /// By peer, whether we dialled it, and lane.
    using LinkKey = std::tuple<NodeId, bool, unsigned>;
    static LinkKey key_of(const SimNet::Connection& link, int side);
    bool dials(NodeId peer) const { return links_.contains({peer, true, lane_}); }
    std::map<LinkKey, std::shared_ptr<SimNet::Connection>> links_;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace torc
