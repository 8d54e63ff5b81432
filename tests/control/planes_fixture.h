// Control planes without workers, connected in memory.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>

#include "bus/worker_host.h"
#include "cluster/paxos/node_identity.h"
#include "control/control_plane.h"
#include "sim/sim_clock.h"
#include "sim/sim_disk.h"
#include "tests/control/fake_level_host.h"

namespace torc {

/// Runs blocking tasks at once, unless the disk hangs.
class PlaneHost final : public WorkerHost {
  public:
    void post(std::function<void()>) override {}
    void run_blocking(std::function<void()> task) override {
        hangs_ ? waiting_.push_back(std::move(task)) : task();
    }
    void set_hangs(bool hangs) {
        hangs_ = hangs;
        for (auto& task : std::exchange(waiting_, {})) run_blocking(std::move(task));
    }

  private:
    bool hangs_ = false;
    std::vector<std::function<void()>> waiting_;
};

/// Several control planes whose dialled links are pairs of queues.
class Planes : public testing::Test {
  protected:
    class Link;
    struct One {
        std::unique_ptr<SimDisk> disk = std::make_unique<SimDisk>(3);
        std::unique_ptr<NodeClock> clock;
        std::unique_ptr<ClusterCore> core;
        std::shared_ptr<FakeLevelHost> levels;
        std::unique_ptr<ControlPlane> plane;
        std::unique_ptr<BusDialer> dialer;
        PlaneHost host;
        Endpoint bus;
        NodeId id = 0;
        bool up = true;
    };
    /// One end of a connection.
    class Link final : public BusLink {
      public:
        Link(NodeId peer, bool dialled, uint16_t version)
            : peer_(peer), dialled_(dialled), version_(version) {}
        uint16_t version() const override { return version_; }
        NodeId peer() const override { return peer_; }
        bool dialled() const override { return dialled_; }
        std::string peer_host() const override { return "10.0.0." + std::to_string(peer_); }
        void send(std::string_view payload) override { out.emplace_back(payload); }
        size_t queued_bytes() const override { return 0; }
        void reset() override {}
        std::vector<std::string> out;

      private:
        NodeId peer_;
        bool dialled_;
        uint16_t version_;
    };
    struct Pair {
        NodeId from = 0, to = 0;
        std::unique_ptr<Link> near, far;
    };
    class Dialer final : public BusDialer {
      public:
        Dialer(Planes& planes, NodeId self) : planes_(planes), self_(self) {}
        void keep_link(NodeId peer, const Endpoint&) override { planes_.wanted_.emplace_back(self_, peer); }
        void drop_link(NodeId) override {}
        void redial_now(NodeId) override {}
        void dial(const Endpoint& bus) override {
            for (const auto& [id, one] : planes_.nodes_)
                if (one.bus == bus) planes_.wanted_.emplace_back(self_, id);
        }

      private:
        Planes& planes_;
        NodeId self_;
    };

    void add(NodeId id, std::vector<NodeId> seeds = {}, uint32_t replication_factor = 3) {
        One& one = nodes_[id];
        one.id = id;
        one.bus = endpoint(id);
        ControlPlane::Settings settings;
        settings.directory = "data";
        settings.self = {id, "dc1", "r", 16};
        settings.replication_factor = replication_factor;
        for (const NodeId seed : seeds) settings.seeds.push_back(endpoint(seed));
        settings.bus = endpoint(id);
        settings.client = {"10.0.0." + std::to_string(id), 7000};
        settings.random_seed = id * 77;
        ASSERT_TRUE(one.disk->make_directory("data"));
        ASSERT_TRUE(open_node_identity(*one.disk, "data", id));
        one.core = std::make_unique<ClusterCore>(id, id + 1000, "dc1");
        one.core->founds_provisional_ring = false;
        settings.level_host = one.levels = std::make_shared<FakeLevelHost>(*one.core);
        settings.is_linearizable = linearizable_.contains(id);
        settings.coordinators = coordinators_;
        one.clock = std::make_unique<NodeClock>(clock_);
        one.plane = std::make_unique<ControlPlane>(*one.core, *one.disk, *one.clock, settings);
        const auto opened = one.plane->open();
        ASSERT_TRUE(opened) << opened.error().message;
        one.dialer = std::make_unique<Dialer>(*this, id);
        one.plane->start(*one.dialer, one.host);
        one.plane->set_ready();
    }
    /// Node 1003 has the address of node 3.
    static Endpoint endpoint(NodeId id) { return {"10.0.0." + std::to_string(id % 1000), 17000}; }

    void connect() {
        for (const auto& [from, to] : std::exchange(wanted_, {})) {
            if (from == to || !nodes_.at(from).up || !nodes_.at(to).up) continue;
            const bool there = std::ranges::any_of(links_, [from = from, to = to](const Pair& pair) {
                return pair.from == from && pair.to == to;
            });
            if (there) continue;
            Pair pair;
            pair.from = from, pair.to = to;
            const uint16_t version = old_.contains(from) || old_.contains(to) ? old_version_ : kBusVersionMax;
            pair.near = std::make_unique<Link>(to, true, version);
            pair.far = std::make_unique<Link>(from, false, version);
            Link &near = *pair.near, &far = *pair.far;
            links_.push_back(std::move(pair));
            nodes_.at(to).plane->on_link_up(far);
            nodes_.at(from).plane->on_link_up(near);
        }
    }
    /// From now on frames between the two sides get lost, and links stay up.
    void cut(std::vector<NodeId> a, std::vector<NodeId> b) {
        for (const NodeId from : a)
            for (const NodeId to : b) cuts_.insert({from, to}), cuts_.insert({to, from});
    }
    bool carry() {
        bool moved = false;
        for (size_t i = 0; i < links_.size(); ++i) {
            if (cuts_.contains({links_[i].from, links_[i].to})) {
                links_[i].near->out.clear(), links_[i].far->out.clear();
                continue;
            }
            for (std::string& frame : std::exchange(links_[i].near->out, {})) {
                nodes_.at(links_[i].to).plane->on_frame(*links_[i].far, frame);
                moved = true;
            }
            for (std::string& frame : std::exchange(links_[i].far->out, {})) {
                nodes_.at(links_[i].from).plane->on_frame(*links_[i].near, frame);
                moved = true;
            }
        }
        return moved;
    }
    void run_ms(int64_t ms) {
        for (int64_t passed = 0; passed < ms; passed += 25) {
            clock_.advance_ms(25);
            for (auto& [id, one] : nodes_)
                if (one.up) one.plane->on_tick();
            connect();
            for (int round = 0; round < 20 && carry(); ++round) {
            }
            if (fills_)
                for (auto& [id, one] : nodes_)
                    for (unsigned shard = 0; shard < kShards; ++shard)
                        one.core->settle(static_cast<ShardId>(shard));
        }
    }
    void kill(NodeId id) {
        nodes_.at(id).up = false;
        for (size_t i = links_.size(); i-- > 0;) {
            Pair& pair = links_[i];
            if (pair.from != id && pair.to != id) continue;
            if (pair.from != id) nodes_.at(pair.from).plane->on_link_down(*pair.near);
            if (pair.to != id) nodes_.at(pair.to).plane->on_link_down(*pair.far);
            dead_.push_back(std::move(pair));
            links_.erase(links_.begin() + static_cast<long>(i));
        }
    }
    /// After kill(): a new run in the same directory.
    void start_again(NodeId id, std::vector<NodeId> seeds) {
        nodes_.at(id).plane = nullptr;
        std::unique_ptr<SimDisk> disk = std::move(nodes_.at(id).disk);
        nodes_.erase(id);
        nodes_[id].disk = std::move(disk);
        add(id, std::move(seeds));
    }
    /// Of three nodes; it runs on.
    void drain_and_forget_the_third() {
        add(1), add(2, {1}), add(3, {1});
        run_ms(10'000);
        nodes_.at(3).plane->drain();
        run_ms(10'000);
        ASSERT_EQ(ring(1).member(3), nullptr);
        for (const NodeId id : {1, 2}) nodes_.at(id).plane->forget(3);
    }
    RingState ring(NodeId id) { return nodes_.at(id).core->topology()->ring->state(); }
    void TearDown() override {
        for (auto& [id, one] : nodes_) one.plane = nullptr;
    }

    SimClock clock_;
    std::map<NodeId, One> nodes_;
    std::vector<Pair> links_, dead_;
    std::vector<std::pair<NodeId, NodeId>> wanted_;
    std::set<std::pair<NodeId, NodeId>> cuts_;
    std::set<NodeId> old_;  // their links have bus version `old_version_`
    uint16_t old_version_ = 8;
    std::set<NodeId> linearizable_;  // they start with `cluster-linearizable yes`
    Coordinators coordinators_ = Coordinators::automatic;
    bool fills_ = true;  // every shard that a node gets is filled at once
};

}  // namespace torc
