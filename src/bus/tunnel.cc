#include "bus/tunnel.h"

#include <utility>

namespace torc {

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

}  // namespace torc
