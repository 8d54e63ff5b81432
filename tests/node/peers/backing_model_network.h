// The surroundings of the nodes in the model of backing: time, links, pauses, and the failure detector.
// The detector isn't a protocol here. Whoever injects a fault also says who suspects whom, and for how long.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "base/random/rng.h"

namespace torc::backing_model {

using NodeId = size_t;
constexpr NodeId kA = 0, kB = 1, kC = 2, kD = 3, kNodes = 4, kNobody = kNodes;
constexpr int64_t kLongAgo = -100'000, kForever = 1'000'000;

struct Period {
    int64_t from_ms = 0, until_ms = 0;
    bool has(int64_t ms) const { return from_ms <= ms && ms < until_ms; }
};

/// One direction between two nodes, and what the sender thinks of the receiver.
struct Link {
    int64_t loses_until_ms = 0, stalls_until_ms = 0;
    Period suspected, closed;
};

/// All times are real ones. Only `clock_ms` is a node's own.
struct Machine {
    int64_t clock_percent = 100;
    int64_t paused_until_ms = 0, dead_until_ms = 0;
};

class Network {
  public:
    using Event = std::function<void()>;

    explicit Network(uint64_t seed) : rng(seed) {
        for (Machine& machine : machines) machine.clock_percent = rng.one_in(2) ? 100 : 110;
    }

    int64_t now_ms() const { return now_ms_; }
    int64_t clock_ms(NodeId node) const { return now_ms_ * machines[node].clock_percent / 100; }
    bool is_dead(NodeId node) const { return now_ms_ < machines[node].dead_until_ms; }
    bool is_running(NodeId node) const { return !is_dead(node) && now_ms_ >= machines[node].paused_until_ms; }
    bool suspects(NodeId node, NodeId other) const { return links[node][other].suspected.has(now_ms_); }
    bool has_link(NodeId node, NodeId other) const { return !links[node][other].closed.has(now_ms_); }

    int64_t random_ms(int64_t bound) { return static_cast<int64_t>(rng.below(static_cast<uint64_t>(bound))); }
    /// Is 0 unless the present odds make something late.
    int64_t lateness_ms() { return late_odds != 0 && rng.one_in(late_odds) ? random_ms(max_late_ms) : 0; }

    /// Runs `event` on `node`. A pause delays it, and it is lost if the node is dead by then.
    void after(int64_t delay_ms, NodeId node, Event event) {
        events_.emplace(now_ms_ + delay_ms, Delivery{node, std::move(event)});
    }

    /// Messages may overtake each other, and may outlive the runs of their sender and their receiver.
    void send(NodeId from, NodeId to, Event arrive) {
        if (from == to) return after(0, to, std::move(arrive));
        const Link& link = links[from][to];
        if (now_ms_ < link.loses_until_ms || (loss_odds != 0 && rng.one_in(loss_odds))) return;
        const int64_t stall_ms = std::max<int64_t>(link.stalls_until_ms - now_ms_, 0);
        after(stall_ms + random_ms(5) + lateness_ms(), to, std::move(arrive));
    }

    void advance(int64_t ms) {
        const int64_t end_ms = now_ms_ + ms;
        while (!events_.empty() && events_.begin()->first <= end_ms) {
            const auto next = events_.extract(events_.begin());
            auto& [node, event] = next.mapped();
            now_ms_ = next.key();
            if (is_running(node))
                event();
            else if (!is_dead(node))
                after(machines[node].paused_until_ms - now_ms_, node, std::move(event));
        }
        now_ms_ = end_ms;
    }

    Rng rng;
    Machine machines[kNodes];
    Link links[kNodes][kNodes];
    uint64_t loss_odds = 0, late_odds = 0;  // one in so many; 0 means never
    int64_t max_late_ms = 1;

  private:
    struct Delivery {
        NodeId node;
        Event event;
    };

    std::multimap<int64_t, Delivery> events_;
    int64_t now_ms_ = 0;
};

}  // namespace torc::backing_model
