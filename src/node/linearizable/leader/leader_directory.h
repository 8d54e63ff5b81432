// Tells a worker where the commands of each consensus group can go at this moment.
//
// Thread rule: the worker's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/linearizable/groups/group_views.h"
#include "node/linearizable/leader/leader_links.h"
#include "node/peers/peer_layer.h"

namespace torc {

/// The way to a leader.
struct LeaderPath {
    Term term;
    LinkNumber link = kLoopbackLink;
    friend bool operator==(const LeaderPath&, const LeaderPath&) = default;
};

class LeaderDirectory {
  public:
    LeaderDirectory(PeerLayer& peers, GroupViews& views) : peers_(peers), views_(views) {}

    GroupViews& views() const { return views_; }

    /// Nothing unless the leader is known, is reachable, and has the same ring as this worker. A key's level
    /// depends on the ring, so both must have the same. If this node leads, it must also be serving.
    std::optional<LeaderPath> path(GroupId group) {
        const Leadership& leadership = views_.leadership(group);
        const Term& term = leadership.term;
        if (term.node == 0 || term.epoch != peers_.plans.ring().epoch()) return std::nullopt;
        if (term.node == peers_.cluster.self)
            return leadership.is_serving ? std::optional(LeaderPath{term}) : std::nullopt;
        const PeerLink* const link = peers_.links.dialled(term.node);
        return link == nullptr ? std::nullopt : std::optional(LeaderPath{term, link->number});
    }
    /// False if the path's term has ended, or its link is gone.
    bool is_open(GroupId group, const LeaderPath& path) {
        return views_.leadership(group).term == path.term &&
               (path.link == kLoopbackLink || peers_.links.find(path.link) != nullptr);
    }
    /// False if this node's failure detector has declared so many owners down that no majority is left.
    bool has_majority(GroupId group) { return state(group).has_majority; }
    /// True if this node leads the group, and so much is uncommitted that writes should wait.
    bool is_congested(GroupId group);

    /// An entry that is known to be committed. The present leader's replies may know a later one than the
    /// group.
    uint64_t committed(GroupId group) {
        const State& known = state(group);
        const bool is_current = known.replied_in == views_.leadership(group).term;
        return std::max(is_current ? known.committed : 0, views_.table()[group].committed());
    }
    void note_committed(GroupId group, const Term& term, uint64_t number) {
        State& known = state(group);
        known.committed = known.replied_in == term ? std::max(known.committed, number) : number;
        known.replied_in = term;
    }

    // ---- noticing changes
    /// Each watch() needs one unwatch().
    void watch(GroupId group);
    void unwatch(GroupId group) { --states_[group].watchers; }
    bool watches_any() const { return !watched_.empty(); }
    void on_links_changed() { has_changed_ = true; }
    /// True if the topology, a link or the leadership of a watched group has changed since the last call.
    bool take_change();

  private:
    struct State {
        uint64_t topology_version = UINT64_MAX;  // for which `has_majority` was computed
        bool has_majority = false;

        Term replied_in;
        uint64_t committed = 0;

        bool is_congested = false;
        int64_t congestion_checked_ns = 0;

        bool is_listed = false;  // in `watched_`
        uint32_t watchers = 0;
        uint64_t leadership_version = 0;
    };

    State& state(GroupId group) {
        if (__builtin_expect(states_.empty(), 0)) states_.resize(kGroups);
        State& state = states_[group];
        if (__builtin_expect(state.topology_version != peers_.plans.topology().version, 0))
            refresh(group, state);
        return state;
    }
    void refresh(GroupId group, State& state) const;

    PeerLayer& peers_;
    GroupViews& views_;
    std::vector<State> states_;  // by group; empty until one is used
    std::vector<GroupId> watched_;
    uint64_t topology_version_ = 0;
    bool has_changed_ = false;
};

}  // namespace torc
