// The state that the parts of the control plane share.
//
// Thread rule: the control thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/node_clock.h"
#include "control/levels/level_host.h"
#include "control/peers/control_links.h"
#include "control/ring/ring_keeper.h"

namespace torc {

struct ControlSettings {
    std::string directory;
    RingMember self;
    uint32_t replication_factor = 3;
    bool is_factor_given = false;  // and not just the default
    /// For a ring that this node founds. With `all` the node also never starts an automatic switch.
    Coordinators coordinators = Coordinators::automatic;
    bool is_linearizable = false;  // all keys of a ring that this node founds
    std::vector<Endpoint> seeds;
    std::string secret;
    NodeId replaces = 0;
    bool comes_back = false;  // it has set its former self aside, and joins if `replaces` is no member
    Endpoint bus;             // as announced; an empty host: as others see us
    Endpoint client;
    std::string hostname;
    std::string bind;                  // the directive
    uint16_t cluster_client_port = 0;  // as announced; 0: none
    uint16_t sentinel_port = 0;        // as announced; 0: none
    uint64_t random_seed = 0;
    std::shared_ptr<LevelHost> level_host;        // required
    std::function<void()> check_disk = nullptr;   // updates ClusterCore::disk
    std::function<bool()> evicts_keys = nullptr;  // by the present `maxmemory` and its policy
};

struct ControlState {
    const ControlSettings settings;
    NodeClock& clock;
    Membership membership;
    ControlLinks links;
    RingKeeper keeper;

    const RingState& ring() const { return keeper.ring(); }
    int64_t now_ms() const { return clock.monotonic_ns() / 1'000'000; }
    /// Gossip compares the machines' wall clocks. Everything else goes by the cluster time.
    Membership::Now now() const { return {now_ms(), clock.machine().wall_ms()}; }
    Membership::Now cluster_now() const { return {now_ms(), clock.wall_ms()}; }

    bool is_alive(NodeId id) const {
        const Member* const known = membership.find(id);
        return id == settings.self.id || (known != nullptr && known->liveness == Liveness::alive);
    }
    /// Returns a member that is linked and speaks an older bus version, or null.
    const Member* member_older_than(uint16_t bus_version) const {
        for (const auto& [id, peer] : links.all())
            if (ring().member(id) != nullptr && peer.any()->version() < bus_version)
                return membership.find(id);
        return nullptr;
    }
};

}  // namespace torc
