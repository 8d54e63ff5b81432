#include "bus/route_finder.h"

#include <algorithm>
#include <vector>

#include "base/io/log.h"
#include "base/random/rng.h"

namespace torc {
namespace {

constexpr uint64_t kPingAfterTicks = 4;
constexpr uint64_t kSearchAfterTicks = 7;
constexpr uint64_t kSilentAfterTicks = 20;
/// A relay must work for this long while the direct link stays silent. A peer that returns from a pause or a
/// restart answers both ways within that time.
constexpr uint64_t kTrialTicks = 4;
constexpr uint64_t kPongTimeoutTicks = 10;
/// The direct link must work for this long before it is used again.
constexpr uint64_t kStableTicks = 20;
/// A peer that has been silent for long is probably down, and is probed less often.
constexpr uint64_t kLongSilenceTicks = 50, kSlowProbeTicks = 5;
constexpr size_t kRelaysPerSearch = 3;

}  // namespace

void RouteFinder::on_tick() {
    ++now_;
    for (auto& [peer, path] : paths_) {
        if (path.is_relayed)
            watch_relayed(peer, path);
        else
            watch_direct(peer, path);
    }
}

void RouteFinder::watch_direct(NodeId peer, Path& path) {
    const uint64_t silence = now_ - path.heard_at;
    if (now_ >= path.relay_expires_at) path.relay = 0;
    if (silence < kPingAfterTicks) {
        // A node that can only receive still hears its peers, so it must ask whether they hear it.
        if (now_ - path.answered_at >= kPingAfterTicks) ping_(peer, peer, now_);
        return;
    }
    if (path.relay == 0 && silence > kLongSilenceTicks && silence % kSlowProbeTicks != 0) return;
    ping_(peer, peer, now_);
    if (path.relay != 0)
        ping_(peer, path.relay, now_);
    else if (silence >= kSearchAfterTicks)
        search(peer);
}

void RouteFinder::watch_relayed(NodeId peer, Path& path) {
    if (now_ >= path.relay_expires_at) {
        log_notice("Bus: node {} no longer answers through node {}", node_name(peer), node_name(path.relay));
        path = {.heard_at = path.heard_at, .answered_at = path.answered_at};
        return;
    }
    ping_(peer, peer, now_);
    ping_(peer, path.relay, now_);
}

void RouteFinder::search(NodeId peer) {
    std::vector<NodeId> relays;
    for (const auto& [id, path] : paths_)
        if (!path.is_relayed && now_ - path.heard_at < kSearchAfterTicks) relays.push_back(id);
    if (relays.empty()) return;
    const size_t first = Rng(now_ ^ peer).below(relays.size());
    for (size_t i = 0; i < std::min(relays.size(), kRelaysPerSearch); ++i)
        ping_(peer, relays[(first + i) % relays.size()], now_);
}

void RouteFinder::on_heard(NodeId peer) {
    const auto found = paths_.find(peer);
    if (found != paths_.end() && !found->second.is_relayed)
        found->second = {.heard_at = now_, .answered_at = found->second.answered_at};
}

void RouteFinder::on_answer(NodeId peer) {
    if (const auto found = paths_.find(peer); found != paths_.end()) found->second.answered_at = now_;
}

void RouteFinder::on_pong(NodeId peer, NodeId last_hop, uint64_t id) {
    on_answer(peer);
    const auto found = paths_.find(peer);
    if (found == paths_.end() || id > now_ || now_ - id >= kPongTimeoutTicks) return;
    Path& path = found->second;
    if (last_hop == peer) return on_direct_pong(peer, path);
    if (path.relay == 0 && id > path.heard_at) {
        path.relay = last_hop;
        path.trial_since = now_;
        redial_(peer);
    }
    if (last_hop != path.relay) return;
    const uint64_t round_trip = now_ - id;
    path.relay_expires_at = now_ + (path.is_relayed ? kPongTimeoutTicks : kTrialTicks + round_trip);
    if (!path.is_relayed && id >= path.trial_since + kTrialTicks) use_relay(peer, path, last_hop);
}

void RouteFinder::on_direct_pong(NodeId peer, Path& path) {
    if (!path.is_relayed) return on_heard(peer);
    if (now_ - path.heard_at > kPingAfterTicks) path.stable_since = now_;
    path.heard_at = now_;
    if (now_ - path.stable_since < kStableTicks) return;
    log_notice("Bus: the direct link to node {} works again", node_name(peer));
    path = {.heard_at = now_, .answered_at = now_};
}

void RouteFinder::on_relay_chosen(NodeId peer, NodeId relay) {
    const auto found = paths_.find(peer);
    if (found != paths_.end() && !found->second.is_relayed) use_relay(peer, found->second, relay);
}

void RouteFinder::use_relay(NodeId peer, Path& path, NodeId relay) {
    log_warning("Bus: the direct link to node {} is cut, so node {} relays its traffic. Check the network",
                node_name(peer), node_name(relay));
    path.relay = relay;
    path.is_relayed = true;
    path.relay_expires_at = now_ + kPongTimeoutTicks;
    path.stable_since = now_;
}

void RouteFinder::publish(RelayTable& table) const {
    RelayTable::Routes routes;
    std::set<NodeId> silent;
    for (const auto& [peer, path] : paths_) {
        if (path.is_relayed) routes[peer] = path.relay;
        if (path.relay == 0 && now_ - path.answered_at >= kSilentAfterTicks) silent.insert(peer);
    }
    table.publish(std::move(routes), std::move(silent));
}

}  // namespace torc
