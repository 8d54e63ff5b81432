// The consistency level of a command. The first of these that applies counts: TORC.WITH or the forwarded
// request, READONLY (for reads), the policies of its keys, the directives.
//
// Thread rule: the worker's thread.
#pragma once

#include <memory>
#include <string_view>

#include "base/config/config.h"
#include "base/config/consistency.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"

namespace torc {

class ConsistencyLevels {
  public:
    ConsistencyLevels(const ClusterCore& cluster, const LiveSettings& live)
        : cluster_(cluster), live_(live) {}

    /// Takes the node's newest key policies.
    void refresh() {
        const uint64_t version = cluster_.key_policies_version();
        if (policies_version_ == version) return;
        policies_version_ = version;
        policies_ = cluster_.key_policies();
    }
    /// Null if no prefix has a policy.
    const KeyPolicies* policies() const { return policies_.get(); }
    /// Raises the running command's policy to that of one more key. policies() must not be null.
    void add_key(ClusterClient& client, std::string_view key) const {
        const RequestPolicy of_key = request_policy(live_, *policies_, key);
        if (client.policy)
            client.policy->join(of_key);
        else
            client.policy = of_key;
    }

    Consistency level(const ClientCore& client, bool write) const {
        const ClusterClient& state = client.cluster;
        const uint8_t asked = write ? state.request.write_level : state.request.read_level;
        if (asked != ForwardMessage::kDefaultLevel) {
            const auto wanted = static_cast<Consistency>(asked);
            return write && strict(client) ? stronger(wanted, Consistency::quorum) : wanted;
        }
        if (!write && client.state->readonly.load(std::memory_order_relaxed)) return Consistency::one;
        if (state.policy) return write ? state.policy->write : state.policy->read;
        return static_cast<Consistency>((write ? live_.write_consistency : live_.read_consistency).load());
    }
    SloppyQuorum sloppy_quorum(const ClientCore& client) const {
        if (client.cluster.policy) return client.cluster.policy->sloppy;
        return static_cast<SloppyQuorum>(live_.sloppy_quorum.load(std::memory_order_relaxed));
    }
    /// True if fallback replicas count towards the quorum of some writes to the command's keys.
    bool sloppy(const ClientCore& client) const { return sloppy_quorum(client) != SloppyQuorum::no; }
    /// True if the write must read from a quorum first.
    static bool strict(const ClientCore& client) {
        return client.cluster.policy && client.cluster.policy->strict;
    }

  private:
    const ClusterCore& cluster_;
    const LiveSettings& live_;
    std::shared_ptr<const KeyPolicies> policies_;
    uint64_t policies_version_ = 0;
};

}  // namespace torc
