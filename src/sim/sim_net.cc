#include "sim/sim_net.h"

#include <algorithm>
#include <charconv>

#include "bus/link_router.h"

namespace torc {
namespace {

constexpr int64_t kFirstWaitUs = 50'000;

/// -1: no machine has this address.
int machine_of(const Endpoint& endpoint) {
    constexpr std::string_view kPrefix = "10.0.0.";
    if (!endpoint.host.starts_with(kPrefix) || endpoint.port != SimNet::kBusPort) return -1;
    int last = 0;
    std::from_chars(endpoint.host.data() + kPrefix.size(), endpoint.host.data() + endpoint.host.size(), last);
    return last - 1;
}

}  // namespace

struct SimNet::Connection {
    /// One end of it.
    class End final : public BusLink {
      public:
        NodeId peer() const override { return peer_id; }
        bool dialled() const override { return side == 0; }
        uint16_t version() const override { return connection->version; }
        BusLane lane() const override { return static_cast<BusLane>(connection->lane); }
        std::string peer_host() const override { return host_of(connection->ends[1 - side].machine); }
        void send(std::string_view payload) override {
            if (up) net->transmit(connection->self.lock(), side, std::string(payload));
        }
        size_t queued_bytes() const override { return connection->ends[1 - side].waiting_bytes; }
        void reset() override {
            if (!up || resetting) return;
            resetting = true;
            loop->post([link = connection->self.lock(), at = side, to = loop] { to->link_down(link, at); });
        }

        SimNet* net = nullptr;
        Connection* connection = nullptr;
        int side = 0;
        NodeId peer_id = 0;
        unsigned machine = 0;
        SimLoop* loop = nullptr;
        std::weak_ptr<bool> loop_lives;
        SimLoop* live_loop() const { return loop_lives.expired() ? nullptr : loop; }
        bool up = false;  // announced, and not as down
        bool closed = false;
        bool resetting = false;
        std::deque<Packet> arriving;
        size_t waiting_bytes = 0;
        int64_t last_arrival_us = 0;
    };
    End ends[2];  // who dialled, who accepted
    unsigned lane = 0;
    uint16_t version = 0;
    std::weak_ptr<Connection> self;
};

void SimNet::set_station(unsigned machine, SimStation* station) {
    stations_[machine] = station;
}

SimStation* SimNet::station(unsigned machine) const {
    const auto at = stations_.find(machine);
    return at == stations_.end() ? nullptr : at->second;
}

bool SimNet::is_cut(unsigned from, unsigned to) const {
    const auto at = cuts_.find({from, to});
    return at != cuts_.end() && at->second;
}

void SimNet::cut(unsigned from, unsigned to, bool is_cut) {
    cuts_[{from, to}] = is_cut;
    if (is_cut) return;
    std::erase_if(connections_, [](const auto& weak) { return weak.expired(); });
    for (const auto& weak : connections_) {
        const auto link = weak.lock();
        for (const int side : {0, 1}) {
            if (link->ends[1 - side].machine != from || link->ends[side].machine != to) continue;
            if (link->ends[side].arriving.empty()) continue;
            // Some connections don't live through it; the others send again what was lost.
            if (rng_.one_in(2)) break_link(link);
            const int64_t again_us = events_.now_us() + 1000 + static_cast<int64_t>(rng_.below(200'000));
            for (Packet& packet : link->ends[side].arriving)
                packet.arrival_us = std::max(packet.arrival_us, again_us);
            link->ends[side].last_arrival_us = std::max(link->ends[side].last_arrival_us, again_us);
            events_.at(again_us, [this, link, side] { deliver(link, side); });
        }
    }
}

void SimNet::heal() {
    for (const auto& [pair, was_cut] : std::map(cuts_))
        if (was_cut) cut(pair.first, pair.second, false);
    clogs_.clear();
    bandwidths_.clear();
    loss_one_in_ = 0;
}

void SimNet::break_some_link() {
    std::erase_if(connections_, [](const auto& weak) { return weak.expired(); });
    if (connections_.empty()) return;
    const auto link = connections_[rng_.below(connections_.size())].lock();
    if (link == nullptr) return;
    break_link(link);
}

void SimNet::break_links(unsigned one, unsigned other) {
    for (const auto& weak : std::vector(connections_)) {
        const auto link = weak.lock();
        if (link != nullptr &&
            std::minmax(link->ends[0].machine, link->ends[1].machine) == std::minmax(one, other))
            break_link(link);
    }
}

void SimNet::break_link(const std::shared_ptr<Connection>& link) {
    for (const int side : {0, 1}) {
        link->ends[side].arriving.clear();
        link->ends[side].waiting_bytes = 0;
        push(link, side, {0, {}, true});
    }
}

int64_t SimNet::delay_us(unsigned from, unsigned to) {
    int64_t us = 100 + static_cast<int64_t>(rng_.below(400));
    if (rng_.one_in(50)) us += static_cast<int64_t>(rng_.below(5'000));
    if (loss_one_in_ != 0 && rng_.one_in(loss_one_in_)) {
        us += 200'000;
        if (rng_.one_in(loss_one_in_)) us += 400'000;
    }
    if (const auto clog = clogs_.find({from, to}); clog != clogs_.end()) us += clog->second;
    return us;
}

void SimNet::connect(SimLoop& from, const Endpoint& to, NodeId expected, std::function<void(bool)> ended) {
    const int target = machine_of(to);
    const unsigned here = from.machine();
    const unsigned lane = from.lane();
    if (target < 0 || static_cast<unsigned>(target) == here)
        return events_.after(1000, [ended] { ended(false); });
    const auto there = static_cast<unsigned>(target);
    const int64_t us = delay_us(here, there) + delay_us(there, here);
    events_.after(us, [this, alive = from.lives(), here, there, to, lane, expected, ended = std::move(ended)] {
        if (alive.expired()) return;  // a process that is started meanwhile didn't dial
        SimStation* const dialler = station(here);
        SimStation* const acceptor = station(there);
        const bool reached = !is_cut(here, there) && !is_cut(there, here);
        if (!reached || dialler == nullptr || acceptor == nullptr) return ended(false);
        const BusIdentity ours = dialler->identity(), theirs = acceptor->identity();
        const bool strangers =
            ours.cluster_id != 0 && theirs.cluster_id != 0 && ours.cluster_id != theirs.cluster_id;
        // As server/bus/bus_dialer.cc does when another node answers at a member's address.
        if (lane == kControlLane && expected != 0 && theirs.id != expected && strangers)
            dialler->loop(lane).dial_stranger(theirs.id, to);
        if (ours.secret != theirs.secret || theirs.id == ours.id || (lane != 0 && strangers) ||
            (expected != 0 && theirs.id != expected))
            return ended(false);
        auto link = std::make_shared<Connection>();
        link->self = link;
        link->lane = lane;
        link->version = bus_version;
        for (const int side : {0, 1}) {
            Connection::End& end = link->ends[side];
            end.net = this;
            end.connection = link.get();
            end.side = side;
            end.peer_id = side == 0 ? theirs.id : ours.id;
            end.machine = side == 0 ? here : there;
            end.loop = side == 0 ? &dialler->loop(lane) : &acceptor->loop(lane);
            end.loop_lives = end.loop->lives();
        }
        connections_.push_back(link);
        machines_[ours.id] = here;
        machines_[theirs.id] = there;
        SimLoop* const first = link->ends[0].loop;
        SimLoop* const second = link->ends[1].loop;
        second->post([second, link] { second->link_up(link, 1); });
        first->post([first, link] { first->link_up(link, 0); });
        ended(true);
    });
}

/// The watcher sees a tunnel's frame once, as if it were sent directly. It doesn't see a large frame leave.
void SimNet::watch_sent(const Connection& link, int side, std::string_view frame) {
    if (watcher == nullptr || link.lane == 0) return;
    const unsigned from = link.ends[side].machine;
    const Connection::End& receiver = link.ends[1 - side];
    const auto relayed = decode_relay(frame);
    if (PieceStream::is_own(relayed ? relayed->payload : frame)) return;
    if (!relayed) return watcher->on_sent(from, receiver.machine, link.lane, frame);
    if (relayed->kind == RelayMessage::Kind::last_piece && relayed->from == receiver.peer_id)
        watcher->on_sent(from, machines_.at(relayed->to), relayed->lane, relayed->payload);
}

void SimNet::watch_received(const BusLink& link, unsigned to, std::string_view frame) {
    if (watcher != nullptr && link.lane() != kControlLane)
        watcher->on_received(machines_.at(link.peer()), to, link.lane(), frame);
}

void SimNet::transmit(const std::shared_ptr<Connection>& link, int side, std::string frame) {
    Connection::End& sender = link->ends[side];
    const Connection::End& receiver = link->ends[1 - side];
    if (!is_relaying_ && is_relay_frame(frame)) return;
    watch_sent(*link, side, frame);
    if (!receiver.closed) return push(link, 1 - side, {0, std::move(frame), false});
    // A machine that is back knows nothing of the connections it had, and says so to who uses them.
    if (station(receiver.machine) == nullptr || is_cut(sender.machine, receiver.machine) ||
        is_cut(receiver.machine, sender.machine))
        return;
    events_.after(delay_us(sender.machine, receiver.machine), [link, side] {
        SimLoop* const loop = link->ends[side].live_loop();
        if (loop != nullptr) loop->post([loop, link, side] { loop->link_down(link, side); });
    });
}

void SimNet::push(const std::shared_ptr<Connection>& link, int to_side, Packet packet) {
    Connection::End& end = link->ends[to_side];
    if (end.closed) return;
    const unsigned from = link->ends[1 - to_side].machine;
    int64_t us = events_.now_us() + delay_us(from, end.machine);
    if (const auto stall = stalls_.find({from, end.machine}); stall != stalls_.end() && link->lane != kControlLane)
        us = std::max(us, stall->second);
    us = std::max(us, end.last_arrival_us);
    const auto rate = bandwidths_.find({from, end.machine});
    if (rate != bandwidths_.end() && link->lane != kControlLane)
        us += static_cast<int64_t>(packet.frame.size()) * 1'000'000 / rate->second;
    packet.arrival_us = end.last_arrival_us = us;
    end.waiting_bytes += packet.frame.size();
    end.arriving.push_back(std::move(packet));
    events_.at(end.last_arrival_us, [this, link, to_side] { deliver(link, to_side); });
}

void SimNet::deliver(const std::shared_ptr<Connection>& link, int to_side) {
    Connection::End& end = link->ends[to_side];
    if (is_cut(link->ends[1 - to_side].machine, end.machine)) return;  // comes after the healing
    while (!end.arriving.empty() && end.arriving.front().arrival_us <= events_.now_us()) {
        Packet packet = std::move(end.arriving.front());
        end.arriving.pop_front();
        end.waiting_bytes -= packet.frame.size();
        SimLoop* const loop = end.live_loop();
        if (loop == nullptr) return close(link, to_side, false);
        if (packet.end) {
            loop->post([loop, link, to_side] { loop->link_down(link, to_side); });
            continue;
        }
        ++frames_;
        loop->post([loop, link, to_side, frame = std::move(packet.frame)] {
            loop->link_frame(link, to_side, frame);
        });
    }
}

void SimNet::close(const std::shared_ptr<Connection>& link, int side, bool silently) {
    Connection::End& end = link->ends[side];
    if (end.closed) return;
    end.closed = true;
    end.arriving.clear();
    end.waiting_bytes = 0;
    Connection::End& other = link->ends[1 - side];
    if (other.closed) return;
    if (silently) {
        // A dead machine says nothing. What was on the wire comes yet; the end shows when the peer's
        // keepalive finds out.
        other.last_arrival_us = std::max(
            other.last_arrival_us, events_.now_us() + 500'000 + static_cast<int64_t>(rng_.below(5'000'000)));
    }
    push(link, 1 - side, {0, {}, true});
}

// ---- loops

SimLoop::SimLoop(SimNet& net, unsigned machine, unsigned lane, Runner runner)
    : net_(net), machine_(machine), lane_(lane), runner_(std::move(runner)) {}

SimLoop::~SimLoop() {
    die(false);
}

void SimLoop::add_router(BusControl& control) {
    router_ = std::make_unique<LinkRouter>(
        LinkRouter::Options{.self = control.identity().id,
                            .lane = static_cast<BusLane>(lane_),
                            .table = control.relays(),
                            .dialer = *this,
                            .post = [this](std::function<void()> task) { post(std::move(task)); },
                            .first_tunnel_id = static_cast<uint64_t>(net_.events().now_us()),
                            .piece_bytes = net_.piece_bytes});
    router_->announce_to(*this);
    direct_user_ = router_.get();
    tick_router_later();
}

void SimLoop::tick_router_later() {
    net_.events().after(LinkRouter::kTickMs * 1000, [this, alive = std::weak_ptr(alive_)] {
        if (alive.expired()) return;
        if (!router_->needs_tick()) return tick_router_later();
        post([this] {
            router_->on_tick();
            tick_router_later();
        });
    });
}

BusDialer* SimLoop::bus_dialer() {
    if (router_ != nullptr) return router_.get();
    return this;
}

void SimLoop::post(std::function<void()> task) {
    tasks_.push_back(std::move(task));
    want_turn();
}

void SimLoop::wake_within(int64_t ms) {
    const int64_t now_us = net_.events().now_us(), us = std::max<int64_t>(ms, 1) * 1000;
    if (wake_us_ > now_us && wake_us_ <= now_us + us + 1000) return;
    wake_us_ = now_us + us;
    net_.events().after(us, while_alive(alive_, [this] { want_turn(); }));
}

void SimLoop::run_blocking(std::function<void()> task) {
    const int64_t us = disk_delay_us ? disk_delay_us() : 100;
    if (alive_ == nullptr) return;
    const auto kept = disk_tasks_.insert(disk_tasks_.end(), std::move(task));
    net_.events().after(us, [alive = std::weak_ptr(alive_), this, kept] {
        if (alive.expired()) return;
        runner_([alive, this, kept] {
            if (alive.expired()) return;
            const auto due = std::move(*kept);
            disk_tasks_.erase(kept);
            due();
            post([] {});
        });
    });
}

void SimLoop::want_turn() {
    if (std::exchange(turn_wanted_, true)) return;
    // A loop needs a moment to wake up.
    net_.events().after(5, while_alive(alive_, [this] { runner_(while_alive(alive_, [this] { turn(); })); }));
}

void SimLoop::turn() {
    turn_wanted_ = false;
    if (begin_turn_) begin_turn_();
    for (size_t n = tasks_.size(); n-- > 0 && !tasks_.empty();) {
        const auto task = std::move(tasks_.front());
        tasks_.pop_front();
        task();
    }
    if (end_turn_) end_turn_();
    if (!tasks_.empty()) want_turn();
}

void SimLoop::keep_link(NodeId peer, const Endpoint& bus) {
    const auto [at, fresh] = kept_.try_emplace(peer);
    at->second.bus = bus;
    if (fresh) redial(peer);
}

void SimLoop::drop_link(NodeId peer) {
    kept_.erase(peer);
    if (const auto at = links_.find({peer, true, lane_}); at != links_.end()) at->second->ends[0].reset();
}

void SimLoop::redial_now(NodeId peer) {
    const auto at = kept_.find(peer);
    if (at == kept_.end()) return;
    at->second.wait_us = 0;
    if (std::exchange(at->second.backoff, 0) != 0) at->second.dialling = false;
    redial(peer);
}

void SimLoop::dial(const Endpoint& bus) {
    net_.connect(*this, bus, 0, [](bool) {});
}

void SimLoop::dial_stranger(NodeId peer, const Endpoint& bus) {
    if (!kept_.contains(peer) && !dials(peer)) dial(bus);
}

void SimLoop::redial(NodeId peer) {
    const auto at = kept_.find(peer);
    if (at == kept_.end() || at->second.dialling || dials(peer)) return;
    at->second.dialling = true;
    net_.connect(*this, at->second.bus, peer, [this, peer, alive = std::weak_ptr(alive_)](bool good) {
        if (alive.expired()) return;
        const auto kept = kept_.find(peer);
        if (kept == kept_.end()) return;
        kept->second.dialling = false;
        if (!good) return redial_later(peer);
        kept->second.up_since_us = net_.events().now_us();
        if (net_.stable_us() == 0) kept->second.wait_us = 0;
    });
}

void SimLoop::redial_later(NodeId peer) {
    const auto at = kept_.find(peer);
    if (at == kept_.end() || at->second.dialling) return;
    int64_t& wait_us = at->second.wait_us;
    wait_us = std::clamp(wait_us * 2, kFirstWaitUs, net_.longest_wait_us());
    const int64_t us =
        wait_us / 2 + static_cast<int64_t>(net_.rng().below(static_cast<uint64_t>(wait_us / 2)));
    at->second.dialling = true;
    at->second.backoff = ++backoffs_;
    net_.events().after(us, [this, peer, backoff = backoffs_, alive = std::weak_ptr(alive_)] {
        if (alive.expired()) return;
        const auto again = kept_.find(peer);
        if (again == kept_.end() || again->second.backoff != backoff) return;
        again->second.backoff = 0;
        again->second.dialling = false;
        redial(peer);
    });
}

SimLoop::LinkKey SimLoop::key_of(const SimNet::Connection& link, int side) {
    return {link.ends[side].peer_id, side == 0, link.lane};
}

void SimLoop::link_up(const std::shared_ptr<SimNet::Connection>& link, int side) {
    auto& end = link->ends[side];
    if (end.closed || end.resetting) return;
    const LinkKey key = key_of(*link, side);
    // Of two the newer stays: the peer made it because the older one is of no use to it.
    if (const auto old = std::exchange(links_[key], link)) link_down(old, side);
    end.up = true;
    direct_user_->on_link_up(end);
}

void SimLoop::link_frame(const std::shared_ptr<SimNet::Connection>& link, int side,
                         const std::string& frame) {
    auto& end = link->ends[side];
    if (!end.up || end.resetting) return;
    direct_user_->on_frame(end, frame);
}

void SimLoop::on_frame(BusLink& link, std::string_view payload) {
    net_.watch_received(link, machine_, payload);
    user_->on_frame(link, payload);
}

void SimLoop::link_down(const std::shared_ptr<SimNet::Connection>& link, int side) {
    auto& end = link->ends[side];
    if (end.closed) return;
    net_.close(link, side, false);
    if (std::exchange(end.up, false)) {
        const LinkKey key = key_of(*link, side);
        if (const auto at = links_.find(key); at != links_.end() && at->second == link) links_.erase(at);
        direct_user_->on_link_down(end);
    }
    if (side != 0) return;
    const auto kept = kept_.find(end.peer_id);
    if (net_.stable_us() == 0 || kept == kept_.end() || dials(end.peer_id)) return redial(end.peer_id);
    if (net_.events().now_us() - kept->second.up_since_us >= net_.stable_us()) kept->second.wait_us = 0;
    redial_later(end.peer_id);
}

void SimLoop::reset_all() {
    for (const auto& [key, link] : std::map(links_)) link_down(link, std::get<1>(key) ? 0 : 1);
}

void SimLoop::die(bool silently) {
    if (alive_ == nullptr) return;
    alive_ = nullptr;
    tasks_.clear();
    disk_tasks_.clear();
    kept_.clear();
    for (const auto& [key, link] : std::map(links_)) {
        auto& end = link->ends[std::get<1>(key) ? 0 : 1];
        net_.close(link, end.side, silently);
        end.up = false;
    }
    links_.clear();
}

}  // namespace torc
