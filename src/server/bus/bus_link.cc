#include "server/bus/bus_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "cluster/wire/bus_frame.h"
#include "server/bus/bus_links.h"
#include "server/io/socket_facts.h"

namespace torc {
namespace {

/// A read asks for as much as there is already, within these: so a big frame comes in few reads, and no
/// length that a peer only claims is given memory.
constexpr size_t kLeastRead = 64u << 10;
constexpr size_t kMostRead = 4u << 20;
/// After a read of kLeastRead or more, so that a link keeps up with a peer whose turns are as long as ours.
constexpr size_t kBusyRead = 256u << 10;
/// A buffer that grew beyond this for one burst gives its memory back.
constexpr size_t kKeptCapacity = 1u << 20;
/// Sealed at once.
constexpr size_t kSealedFrames = 256u << 10;

void let_go_of_burst(Buffer& buffer) {
    if (buffer.empty() && buffer.capacity() > kKeptCapacity) buffer.release();
}

}  // namespace

static_assert(BusLink::kMaxFrame == kMaxBusFrame);

TcpBusLink::TcpBusLink(BusLinks& links, BusConnection connection)
    : links_(links),
      socket_(links.loop().poller(), connection.fd.release(), *this),
      tls_(std::move(connection.tls)),
      peer_(connection.peer),
      lane_(connection.lane),
      dialled_(connection.dialled),
      version_(connection.version),
      address_(std::move(connection.address)),
      input_(std::move(connection.input)) {
    sockaddr_storage other_end{};
    socklen_t length = sizeof other_end;
    if (::getpeername(socket_.fd(), reinterpret_cast<sockaddr*>(&other_end), &length) == 0)
        peer_host_ = host_text(other_end);
    sockaddr_storage this_end{};
    length = sizeof this_end;
    if (::getsockname(socket_.fd(), reinterpret_cast<sockaddr*>(&this_end), &length) == 0)
        own_host_ = host_text(this_end);
}

void TcpBusLink::start() {
    if (broken_) return;
    if (!socket_.watch()) return break_off(fmt::format("watching its socket: {}", std::strerror(errno)));
    // A link carries the work of many clients, and its messages have deadlines.
    socket_.serve_first();
    hand_on_frames();
    if (!broken_) links_.read_after_turn(*this);
}

void TcpBusLink::send(std::string_view payload) {
    TORC_CHECK(!payload.empty() && payload.size() <= kMaxFrame);
    if (broken_) return;
    if (output_.size() + payload.size() > kMaxQueued) {
        links_.counters().links_overrun.fetch_add(1, std::memory_order_relaxed);
        return break_off(fmt::format("the peer is not reading: {} bytes are queued for it", output_.size()));
    }
    append_bus_frame(output_, payload);
    if (flush_wanted_ || awaiting_writable_) return;
    flush_wanted_ = true;
    links_.flush_after_turn(*this);
}

void TcpBusLink::flush() {
    flush_wanted_ = false;
    if (!broken_ && !awaiting_writable_) socket_.send_soon();
}

void TcpBusLink::on_sent(ssize_t result, size_t offered) {
    if (result < 0) return break_off(fmt::format("writing: {}", std::strerror(static_cast<int>(-result))));
    to_send().consume(static_cast<size_t>(result));
    if (static_cast<size_t>(result) < offered) {
        awaiting_writable_ = true;
        socket_.await_writable();
    } else if (!output_.empty()) {
        socket_.send_soon();
    } else {
        let_go_of_burst(output_);
    }
}

/// What the socket is to get next.
Buffer& TcpBusLink::to_send() {
    if (!tls_) return output_;
    Buffer& sealed = tls_->outgoing();
    if (sealed.empty()) {
        const size_t bytes = std::min(output_.size(), kSealedFrames);
        tls_->seal(output_.view().substr(0, bytes));
        output_.consume(bytes);
    }
    return sealed;
}

void TcpBusLink::on_writable() {
    awaiting_writable_ = false;
    socket_.send_soon();
}

void TcpBusLink::read_on() {
    if (reading_ || broken_) return;
    reading_ = true;
    const size_t bytes = std::clamp(input_.size(), is_busy_ ? kBusyRead : kLeastRead, kMostRead);
    Buffer& into = tls_ ? tls_->incoming() : input_;
    socket_.read({into.prepare(bytes), bytes});
}

void TcpBusLink::on_read(ssize_t result) {
    is_read_held_ = links_.loop().is_held();
    if (is_read_held_) return links_.loop().after_hold([this, result] { on_read(result); });
    reading_ = false;
    if (broken_) return;
    if (result == 0) return break_off("the peer closed it");
    if (result < 0) return break_off(fmt::format("reading: {}", std::strerror(static_cast<int>(-result))));
    is_busy_ = static_cast<size_t>(result) >= kLeastRead;
    if (!take(static_cast<size_t>(result))) return;
    hand_on_frames();
    if (!broken_) links_.read_after_turn(*this);
}

/// False: the link is broken.
bool TcpBusLink::take(size_t bytes) {
    if (!tls_) {
        input_.commit(bytes);
        return true;
    }
    tls_->incoming().commit(bytes);
    const TlsChannel::State state = tls_->open(input_);
    let_go_of_burst(tls_->incoming());
    if (state == TlsChannel::State::open) return true;
    break_off(state == TlsChannel::State::ended ? "the peer closed it" : fmt::format("TLS: {}", tls_->failure()));
    return false;
}

void TcpBusLink::hand_on_frames() {
    for (;;) {
        const BusFrame frame = first_bus_frame(input_.view(), kMaxFrame);
        if (frame.status == BusFrame::Status::incomplete) break;
        if (frame.status == BusFrame::Status::broken) {
            links_.counters().links_malformed.fetch_add(1, std::memory_order_relaxed);
            return break_off("it sent a malformed frame");
        }
        // The process may have been stopped between two frames.
        if (links_.notices_pause()) return;
        links_.user().on_frame(*this, frame.payload);
        if (broken_) return;
        input_.consume(frame.size);
    }
    let_go_of_burst(input_);
}

/// A shorter TCP_USER_TIMEOUT would also break the links to a busy node, and all links in a short partition.
void TcpBusLink::check_for_stall(bool is_peer_silent) {
    constexpr unsigned kStallTicks = 20, kStallMs = 2000;
    if (broken_ || lane_ == kControlLane) return;
    const unsigned silence_ms = is_peer_silent ? 0 : unanswered_ms(socket_.fd());
    stalled_ticks_ = silence_ms == 0 ? 0 : stalled_ticks_ + 1;
    if (stalled_ticks_ >= kStallTicks && silence_ms >= kStallMs) break_off("its packets are being lost");
}

void TcpBusLink::break_off(std::string reason) {
    if (broken_) return;
    broken_ = true;
    reason_ = std::move(reason);
    socket_.close();
    links_.on_broken(*this);
}

}  // namespace torc
