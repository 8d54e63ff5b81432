#include "bus/piece_stream.h"

#include <algorithm>
#include <utility>

#include "bus/size_limits.h"

namespace torc {

void PieceStream::send(std::string frame) {
    queued_bytes_ += frame.size();
    if (is_large(frame.size())) queued_large_bytes_ += frame.size();
    largest_bytes_ = std::max(largest_bytes_, frame.size());
    queue_.push_back(std::move(frame));
    fill_window();
}

void PieceStream::fill_window() {
    while (!queue_.empty()) {
        if (is_large(queue_.front().size())) {
            if (unacknowledged_ == kWindowPieces) return;
            send_piece();
        } else {
            transmit_(queue_.front());
            queued_bytes_ -= queue_.front().size();
            queue_.pop_front();
        }
    }
    largest_bytes_ = 0;
}

void PieceStream::send_piece() {
    const std::string_view frame = queue_.front();
    const std::string_view piece = frame.substr(front_sent_bytes_, piece_bytes_ - kHeaderBytes);
    front_sent_bytes_ += piece.size();
    queued_bytes_ -= piece.size();
    queued_large_bytes_ -= piece.size();
    ++unacknowledged_;
    if (front_sent_bytes_ < frame.size()) return transmit(Kind::piece, piece);
    transmit(Kind::last_piece, piece);
    queue_.pop_front();
    front_sent_bytes_ = 0;
    if (queued_large_bytes_ != 0) ++counts_.frames;
}

void PieceStream::transmit(Kind kind, std::string_view payload) const {
    std::string frame(kMarker);
    frame += static_cast<char>(kind);
    transmit_(frame.append(payload));
}

bool PieceStream::receive(std::string_view frame, const Sink& deliver) {
    if (frame.size() < kHeaderBytes) return false;
    const auto kind = static_cast<Kind>(frame[kMarker.size()]);
    const std::string_view payload = frame.substr(kHeaderBytes);
    if (kind == Kind::ack) {
        if (unacknowledged_ == 0 || !payload.empty()) return false;
        --unacknowledged_;
        fill_window();
        count_piece();
        return true;
    }
    if ((kind != Kind::piece && kind != Kind::last_piece) || payload.empty() ||
        arriving_.size() + payload.size() > kSizeLimits.frame_bytes)
        return false;
    transmit(Kind::ack, {});
    arriving_ += payload;
    if (kind == Kind::last_piece) {
        ++counts_.frames;
        deliver(std::exchange(arriving_, {}));
    }
    count_piece();
    return true;
}

void PieceStream::count_piece() {
    ++counts_.pieces;
    if (unacknowledged_ == 0 && arriving_.empty()) ++counts_.runs;
}

/// Many clients may write large values at once. A peer that stays slower than they are still gets a backlog.
size_t PieceStream::backlog_bytes() const {
    constexpr size_t kBurstFrames = 64, kBurstBytes = size_t{1} << 30;
    return queued_bytes_ -
           std::min({queued_large_bytes_, kBurstFrames * largest_bytes_, largest_bytes_ + kBurstBytes});
}

}  // namespace torc
