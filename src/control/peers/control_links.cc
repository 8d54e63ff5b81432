#include "control/peers/control_links.h"

#include <arpa/inet.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

void announce_port(BusLink& link, ControlFrame kind, uint16_t port) {
    if (port == 0) return;
    WireWriter frame;
    frame.u8(static_cast<uint8_t>(kind));
    frame.u16(port);
    link.send(frame.bytes());
}

/// An IP address in the form that sockets report; empty for a wildcard or a name.
std::string specific_address(const std::string& text) {
    for (const int family : {AF_INET, AF_INET6}) {
        in6_addr bytes{};
        char printed[INET6_ADDRSTRLEN];
        if (inet_pton(family, text.c_str(), &bytes) != 1) continue;
        if (IN6_IS_ADDR_UNSPECIFIED(&bytes) || inet_ntop(family, &bytes, printed, sizeof printed) == nullptr)
            return {};
        return printed;
    }
    return {};
}

}  // namespace

void ControlLinks::keep(const Membership& membership) {
    std::map<NodeId, Endpoint> wanted;
    for (const Member* member : membership.members())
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

void ControlLinks::on_link_up(BusLink& link, int64_t wall_ms) {
    PeerLinks& peer = links_[link.peer()];
    if (peer.any() == nullptr) ports_.erase(link.peer());  // it may have restarted without the port
    (link.dialled() ? peer.dialled : peer.accepted) = &link;
    (link.dialled() ? peer.dialled_ms : peer.accepted_ms) = wall_ms;
    versions_.note(link.peer(), link.version());
    announce_port(link, ControlFrame::sentinel_port, own_ports_.sentinel);
    if (link.version() >= bus_since::kClusterClientPort)
        announce_port(link, ControlFrame::cluster_client_port, own_ports_.cluster_clients);
}

bool ControlLinks::on_link_down(BusLink& link) {
    const auto at = links_.find(link.peer());
    if (at == links_.end()) return false;
    if (at->second.dialled == &link) at->second.dialled = nullptr;
    if (at->second.accepted == &link) at->second.accepted = nullptr;
    if (at->second.any() != nullptr) return false;
    links_.erase(at);
    return true;
}

void ControlLinks::on_port(NodeId from, ControlFrame kind, std::string_view payload) {
    WireReader reader(payload);
    const uint16_t port = reader.u16();
    if (!reader.finished()) return;
    (kind == ControlFrame::sentinel_port ? ports_[from].sentinel : ports_[from].cluster_clients) = port;
}

bool ControlLinks::all_speak(uint16_t feature, const RingState& ring, NodeId self) const {
    const auto lacks_it = [&](const auto& linked) { return versions_.lacks(linked.first, feature); };
    return versions_.all_have(feature, ring, self) && std::ranges::none_of(links_, lacks_it);
}

void ControlLinks::send(NodeId to, ControlFrame kind, std::string_view payload) {
    const auto at = links_.find(to);
    if (at == links_.end()) return;
    std::string frame(1, static_cast<char>(kind));
    frame += payload;
    ClusterCounters::add(counters_.frames_sent);
    ClusterCounters::add(counters_.bytes_sent, frame.size());
    at->second.any()->send(frame);
}

std::string host_to_announce(const std::string& seen, std::string_view bind) {
    std::istringstream words{std::string(bind)};
    std::string first;
    for (std::string word; words >> word;) {
        const bool may_be_missing = word.starts_with('-');
        const std::string address = specific_address(word.substr(may_be_missing ? 1 : 0));
        if (address.empty() || address == seen) return seen;
        if (first.empty() && !may_be_missing && address != "127.0.0.1" && address != "::1") first = address;
    }
    return first.empty() ? seen : first;
}

}  // namespace torc
