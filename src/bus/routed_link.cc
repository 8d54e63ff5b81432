#include "bus/routed_link.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "bus/size_limits.h"

namespace torc {
namespace {

constexpr unsigned kMaxSilentTicks = 10;
constexpr unsigned kMaxMoveTicks = 20;
/// A tunnel is reset when more than this waits to be sent, as a TCP link is.
constexpr size_t kMaxTunnelQueueBytes = size_t{128} << 20;

}  // namespace

void Tunnel::send(std::string_view frame) {
    queue_.emplace_back(frame);
    queued_bytes_ += frame.size();
    fill_window();
}

void Tunnel::fill_window() {
    while (!queue_.empty() && head_.sent_bytes - acknowledged_bytes_ < kWindowBytes) {
        const std::string_view piece =
            std::string_view(queue_.front()).substr(front_sent_bytes_, kPieceBytes);
        front_sent_bytes_ += piece.size();
        queued_bytes_ -= piece.size();
        const bool is_last = front_sent_bytes_ == queue_.front().size();
        transmit(is_last ? RelayMessage::Kind::last_piece : RelayMessage::Kind::piece, piece);
        if (!is_last) continue;
        queue_.pop_front();
        front_sent_bytes_ = 0;
    }
}

void Tunnel::transmit(RelayMessage::Kind kind, std::string_view payload) {
    RelayMessage message = head_;
    message.kind = kind;
    message.payload = payload;
    carrier_.send(encode_relay(message));
    head_.sent_bytes += payload.size();
    reported_bytes_ = head_.received_bytes;
}

bool Tunnel::receive(const RelayMessage& message, const std::function<void(std::string_view)>& deliver) {
    if (message.sent_bytes != head_.received_bytes || message.received_bytes > head_.sent_bytes ||
        partial_frame_.size() + message.payload.size() > BusLink::kMaxFrame)
        return false;
    head_.received_bytes += message.payload.size();
    acknowledged_bytes_ = message.received_bytes;
    fill_window();
    if (head_.received_bytes - reported_bytes_ >= kPieceBytes) signal(RelayMessage::Kind::status);
    partial_frame_ += message.payload;
    if (message.kind == RelayMessage::Kind::last_piece) deliver(std::exchange(partial_frame_, {}));
    return true;
}

void Tunnel::move_output_to(BusLink& direct) {
    RelayMessage message = head_;
    message.kind = RelayMessage::Kind::move;
    direct.send(encode_relay(message));
    for (const std::string& frame : std::exchange(queue_, {})) direct.send(frame);
    queued_bytes_ = front_sent_bytes_ = 0;
}

RoutedLink::RoutedLink(BusUser& user, BusLink& direct, size_t piece_bytes)
    : user_(user),
      peer_(direct.peer()),
      is_dialled_(direct.dialled()),
      lane_(direct.lane()),
      version_(direct.version()),
      pieces_(piece_bytes, [this](std::string_view frame) { transmit(frame); }),
      direct_(&direct) {}

RoutedLink::RoutedLink(BusUser& user, BusLink& carrier, const RelayMessage& greeting, size_t piece_bytes,
                       std::function<void()> on_reset)
    : user_(user),
      peer_(greeting.from),
      is_dialled_(!greeting.is_from_dialler),
      lane_(greeting.lane),
      version_(std::min(greeting.version, kBusVersionMax)),
      tunnel_id_(greeting.id),
      on_reset_(std::move(on_reset)),
      pieces_(piece_bytes, [this](std::string_view frame) { transmit(frame); }),
      tunnel_(std::make_unique<Tunnel>(carrier, greeting)) {}

bool RoutedLink::has_pieces() const {
    return version_ >= bus_since::kPieces && lane_ != kControlLane;
}

void RoutedLink::send(std::string_view payload) {
    if (!pieces_.must_queue(payload.size()) || !has_pieces()) return transmit(payload);
    pieces_.send(std::string(payload));
}

void RoutedLink::send_and_clear(std::string& payload) {
    // A small frame is copied, because its buffer may be far larger.
    if (pieces_.is_large(payload.size()) && has_pieces()) return pieces_.send(std::exchange(payload, {}));
    send(payload);
    payload.clear();
}

void RoutedLink::transmit(std::string_view frame) {
    if (frame.size() > kMaxFrame) {
        log_warning("Bus: node {} must be upgraded to receive a message of {} bytes; link reset",
                    node_name(peer_), frame.size());
        return reset();
    }
    if (direct_ != nullptr) return direct_->send(frame);
    if (tunnel_->queued_bytes() + frame.size() > kMaxTunnelQueueBytes) reset();
    if (!is_reset_) tunnel_->send(frame);
}

size_t RoutedLink::route_queued_bytes() const {
    return direct_ != nullptr ? direct_->queued_bytes() : tunnel_->queued_bytes();
}

void RoutedLink::reset() {
    if (std::exchange(is_reset_, true)) return;
    if (direct_ != nullptr) direct_->reset();
    if (tunnel_ == nullptr) return;
    tunnel_->signal(RelayMessage::Kind::close);
    on_reset_();
}

void RoutedLink::deliver(std::string_view frame) {
    if (is_reset_) return;
    if (!PieceStream::is_own(frame) || !has_pieces()) return user_.on_frame(*this, frame);
    if (pieces_.receive(frame, [this](std::string_view whole) { user_.on_frame(*this, whole); })) return;
    log_warning("Bus: malformed piece from node {}; link reset", node_name(peer_));
    reset();
}

void RoutedLink::on_direct_frame(std::string_view frame) {
    if (tunnel_ == nullptr) return deliver(frame);
    // Without a `move`, the peer uses the direct link as a new one, so it has lost its end of the tunnel.
    if (!final_bytes_) return reset();
    held_frames_.emplace_back(frame);
}

void RoutedLink::on_tunnel_message(const RelayMessage& message) {
    if (tunnel_ == nullptr || is_reset_) return;
    silent_ticks_ = 0;
    if (!message.payload.empty()) move_ticks_ = 0;
    if (message.kind == RelayMessage::Kind::close ||
        !tunnel_->receive(message, [this](std::string_view frame) { deliver(frame); }))
        return reset();
    finish_move_if_drained();
}

void RoutedLink::begin_move(BusLink& direct) {
    if (direct_ != nullptr || is_reset_) return;
    direct_ = &direct;
    tunnel_->move_output_to(direct);
}

void RoutedLink::on_move(BusLink& direct, const RelayMessage& message) {
    if (tunnel_ == nullptr || message.id != tunnel_id_) return direct.reset();
    begin_move(direct);
    final_bytes_ = message.sent_bytes;
    finish_move_if_drained();
}

void RoutedLink::finish_move_if_drained() {
    if (is_reset_ || final_bytes_ != tunnel_->received_bytes()) return;
    tunnel_ = nullptr;
    for (const std::string& frame : std::exchange(held_frames_, {})) deliver(frame);
}

void RoutedLink::on_tick(bool is_route_confirmed) {
    const bool has_timed_out = direct_ != nullptr ? ++move_ticks_ > kMaxMoveTicks
                                                  : ++silent_ticks_ > kMaxSilentTicks && !is_route_confirmed;
    if (has_timed_out) return reset();
    tunnel_->signal(RelayMessage::Kind::status);  // it shows the peer whether the last pieces were lost
}

}  // namespace torc
