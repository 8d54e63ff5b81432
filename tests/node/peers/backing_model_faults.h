// Faults for the model of backing, one at a time or as a random history.
#pragma once

#include <algorithm>
#include <vector>

#include "tests/node/peers/backing_model.h"

namespace torc::backing_model {

/// Each fault begins now and lasts for `ms`. It replaces an earlier fault of its kind in the same place.
class Faults {
  public:
    static constexpr int64_t kSuspectAfterMs = 300, kRefutationMs = 60;

    explicit Faults(Model& model) : model_(model), net_(model.net) {}

    void suspect(NodeId node, NodeId other, int64_t after_ms, int64_t ms) {
        net_.links[node][other].suspected = {in(after_ms), in(ms)};
    }
    void lose(NodeId from, NodeId to, int64_t ms) { net_.links[from][to].loses_until_ms = in(ms); }
    void stall(NodeId from, NodeId to, int64_t ms) { net_.links[from][to].stalls_until_ms = in(ms); }
    void miss_rings(NodeId node, int64_t ms) { model_.nodes[node].misses_rings_until_ms = in(ms); }
    void switch_off(NodeId node, int64_t ms) { model_.nodes[node].is_off_until_ms = in(ms); }

    void plan(NodeId node, NodeId coordinator, int64_t ms) {
        model_.nodes[node].odd_plan = coordinator;
        model_.nodes[node].odd_plan_until_ms = in(ms);
    }
    void plan_everywhere(NodeId coordinator, int64_t ms) {
        for (NodeId node = 0; node < kNodes; ++node) plan(node, coordinator, ms);
    }

    /// Neither node notices this fault.
    void drop(NodeId a, NodeId b, int64_t ms) {
        lose(a, b, ms);
        lose(b, a, ms);
    }

    /// Both nodes suspect each other: at once if the link closes, and otherwise after a timeout.
    void cut(NodeId a, NodeId b, int64_t ms, bool closes = false) {
        drop(a, b, ms);
        for (const auto& [node, other] : {std::pair(a, b), std::pair(b, a)}) {
            suspect(node, other, closes ? 0 : kSuspectAfterMs, ms + kRefutationMs);
            if (closes) net_.links[node][other].closed = {in(0), in(ms)};
        }
    }

    void isolate(NodeId node, int64_t ms, bool closes = false) {
        for (NodeId other = 0; other < kNodes; ++other)
            if (other != node) cut(node, other, ms, closes);
    }

    void let_only_send(NodeId node, int64_t ms) {
        isolate(node, ms);
        for (NodeId other = 0; other < kNodes; ++other) lose(node, other, 0);
    }

    void pause(NodeId node, int64_t ms, int64_t refutation_ms = kRefutationMs) {
        net_.machines[node].paused_until_ms = in(ms);
        for (NodeId other = 0; other < kNodes; ++other)
            if (other != node) suspect(other, node, kSuspectAfterMs, ms + refutation_ms);
    }

    void kill(NodeId node, int64_t ms) {
        model_.restart(node, ms);
        isolate(node, ms, true);
    }

  private:
    int64_t in(int64_t ms) const { return net_.now_ms() + ms; }

    Model& model_;
    Network& net_;
};

/// Each history draws its own few kinds of faults (swarm testing).
class RandomFaults {
  public:
    static constexpr int64_t kLongestMs = 2000;

    explicit RandomFaults(Model& model) : model_(model), net_(model.net), rng_(net_.rng), faults_(model) {
        kinds_ = {Kind::cut, Kind::plan};
        for (int drawn = 0; drawn < 4; ++drawn) kinds_.push_back(static_cast<Kind>(rng_.below(kCommonKinds)));
        // A move that fills from a damaged copy loses writes, with or without backing.
        if (rng_.one_in(3))
            kinds_.insert(kinds_.end(), {Kind::move, Kind::move, Kind::miss_rings, Kind::miss_rings});
        else if (rng_.one_in(4))
            kinds_.push_back(Kind::damage);
        fault_odds_ = 2 + rng_.below(12);
        model_.write_odds = 4 + rng_.below(12);
        model_.fetch_jitter_ms = rng_.one_in(2) ? 10 : 400;
        net_.loss_odds = rng_.one_in(2) ? 0 : 3 + rng_.below(10);
        net_.late_odds = rng_.one_in(3) ? 0 : 2 + rng_.below(10);
        net_.max_late_ms = rng_.one_in(2) ? 400 : 1500;
    }

    /// Returns when all faults have ended, or the model is unsafe.
    void play(int64_t ms) {
        end_ms_ = net_.now_ms() + ms;
        while (net_.now_ms() < end_ms_ && model_.is_safe()) {
            if (rng_.one_in(fault_odds_)) inject(kinds_[rng_.below(kinds_.size())]);
            model_.run_for(Model::kTickMs);
        }
        net_.loss_odds = net_.late_odds = 0;
    }

  private:
    enum class Kind : uint8_t {
        cut,
        isolate,
        lose,
        stall,
        pause,
        restart,
        kill,
        suspect,
        plan,
        plan_everywhere,
        switch_off,
        move,
        miss_rings,
        damage,
    };
    static constexpr uint64_t kCommonKinds = static_cast<uint64_t>(Kind::move);

    void inject(Kind kind) {
        const Ring ring = model_.newest_ring();
        const NodeId replica = ring.order[rng_.below(3)];
        const NodeId node = rng_.one_in(4) ? rng_.below(kNodes) : replica;
        const NodeId other = (node + 1 + rng_.below(kNodes - 1)) % kNodes;
        const int64_t longest_ms = rng_.one_in(2) ? 300 : kLongestMs;
        const int64_t ms = std::min(net_.random_ms(longest_ms), end_ms_ - net_.now_ms());
        // clang-format off
        switch (kind) {
            case Kind::cut: return faults_.cut(node, other, ms, rng_.one_in(2));
            case Kind::isolate: return faults_.isolate(node, ms, rng_.one_in(2));
            case Kind::lose: return faults_.lose(node, other, ms);
            case Kind::stall: return faults_.stall(node, other, ms);
            case Kind::pause: return faults_.pause(node, ms);
            case Kind::restart: return model_.restart(node, 0);
            case Kind::kill: return faults_.kill(node, ms);
            case Kind::suspect: return faults_.suspect(node, other, 0, ms);
            case Kind::plan: return faults_.plan(rng_.one_in(2) ? replica : other, replica, ms);
            case Kind::plan_everywhere: return faults_.plan_everywhere(replica, ms);
            case Kind::switch_off: return faults_.switch_off(node, ms);
            case Kind::move: return move(ring);
            case Kind::miss_rings: return faults_.miss_rings(node, ms);
            case Kind::damage: return damage(replica, ms);
        }
        // clang-format on
    }

    void move(const Ring& ring) {
        if (model_.is_moving()) {
            if (rng_.one_in(6)) model_.abort_move();
            return;
        }
        Replicas next = ring.order;
        const size_t leaves = rng_.below(3), place = rng_.below(3);
        next[leaves] = static_cast<NodeId>(std::countr_one(ring.present));
        std::swap(next[leaves], next[place]);
        model_.begin_move(next);
    }

    /// Two damaged copies may be all that had a write.
    void damage(NodeId node, int64_t ms) {
        if (std::ranges::all_of(model_.nodes, [](const Node& each) { return each.lost == 0; }))
            model_.damage(node, ms);
    }

    Model& model_;
    Network& net_;
    Rng& rng_;
    Faults faults_;
    std::vector<Kind> kinds_;
    uint64_t fault_odds_ = 0;
    int64_t end_ms_ = 0;
};

}  // namespace torc::backing_model
