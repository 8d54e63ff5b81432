// The control plane's work for the cluster time (control/peers/clock_sync.h).
#include "control/control_plane.h"

namespace torc {

/// `at` is the time that the membership was last given, to which its offsets refer.
void ControlPlane::tick_clock(Membership::Now at) {
    const int64_t median_ms = at.wall_ms + membership_->cluster_clock_offset_ms();
    clock_sync_.on_tick(agreement_.ring(), (median_ms - at.monotonic_ms) * 1000);
    send_clock_messages();
}

void ControlPlane::on_clock_message(NodeId from, std::string_view payload) {
    clock_sync_.on_message(agreement_.ring(), from, payload);
    send_clock_messages();
}

void ControlPlane::send_clock_messages() {
    for (const Outgoing& out : clock_sync_.take_outgoing()) send(out.to, kClock, out.payload);
}

void ControlPlane::sync_clock() {
    submit([this] { clock_sync_.accept_reference(); });
}

}  // namespace torc
