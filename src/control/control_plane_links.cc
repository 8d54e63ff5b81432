// The control plane's links: which ones it keeps, and what it learns when they come and go.
#include <algorithm>

#include "control/bound_hosts.h"
#include "control/control_plane.h"

namespace torc {
namespace {

/// Can a node whose address shows as `shown` be the one that is to be met at `host`? An address is compared,
/// a name may be anybody's.
bool may_be_reached_at(const std::string& shown, const std::string& host) {
    return host == shown || host.find_first_not_of("0123456789.") != std::string::npos;
}

}  // namespace

/// Where others reach this node, when nobody said so: as it's known at its end of a link. An address that
/// other machines can use is better than one of this machine's own.
void ControlPlane::learn_own_host(const BusLink& link) {
    const std::string host = host_to_announce(link.own_host(), settings_.bind);
    MemberFacts facts = membership_->self();
    const auto is_loopback = [](std::string_view text) { return text.starts_with("127.") || text == "::1"; };
    const auto better = [&](const std::string& known) {
        return known.empty() || (is_loopback(known) && !is_loopback(host));
    };
    if (host.empty() || !settings_.bus.host.empty() || !better(facts.bus.host)) return;
    facts.bus.host = facts.client.host = host;
    membership_->update_self(facts);
}

void ControlPlane::on_link_up(BusLink& link) {
    PeerLinks& peer = links_[link.peer()];
    if (peer.any() == nullptr) sentinel_ports_.forget(link.peer());
    if (settings_.sentinel_port != 0) link.send(SentinelPorts::frame(settings_.sentinel_port));
    (link.dialled() ? peer.dialled : peer.accepted) = &link;
    (link.dialled() ? peer.dialled_ms : peer.accepted_ms) = clock_.wall_ms();
    learn_own_host(link);
    database_gate_.on_link_up(link.peer(), link.version());
    clock_sync_.on_link_up(link.peer(), link.version());
    send_clock_messages();
    if (!begun_) return;
    membership_->on_contact(link.peer(), now());
    const auto meeting = std::ranges::find_if(meetings_, [&](const Meeting& m) {
        return m.peer == 0 && may_be_reached_at(link.peer_host(), m.bus.host);
    });
    if (link.dialled() && meeting != meetings_.end() && !kept_.contains(link.peer())) {
        meeting->peer = link.peer();
        meeting->next_ms = 0;
        tend_meetings();
    }
    pump();
}

void ControlPlane::on_link_down(BusLink& link) {
    const auto at = links_.find(link.peer());
    if (at == links_.end()) return;
    if (at->second.dialled == &link) at->second.dialled = nullptr;
    if (at->second.accepted == &link) at->second.accepted = nullptr;
    if (at->second.any() != nullptr) return;
    links_.erase(at);
    clock_sync_.on_peer_lost(link.peer());
    // Sentinel clients lose their connections to a killed node at this same moment, and ask about it at once.
    if (begun_ && settings_.sentinel_port != 0) refresh_snapshot();
}

void ControlPlane::keep_links() {
    if (dialer_ == nullptr) return;
    std::map<NodeId, Endpoint> wanted;
    for (const Member* member : membership_->members())
        if (member->liveness != Liveness::left && !member->facts.bus.host.empty())
            wanted[member->facts.id] = member->facts.bus;
    if (wanted == kept_) return;
    for (const auto& [id, bus] : wanted)
        if (const auto at = kept_.find(id); at == kept_.end() || at->second != bus)
            dialer_->keep_link(id, bus);
    for (const auto& [id, bus] : kept_)
        if (!wanted.contains(id)) dialer_->drop_link(id);
    kept_ = std::move(wanted);
}

}  // namespace torc
