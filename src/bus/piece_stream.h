// Carries frames of any size over a link that takes only small ones (docs/internals/bus-protocol.md, "Large
// frames").
//
// A large frame leaves in pieces, and the receiver acknowledges each. Only a window of them is in the link at
// a time, so the queues of sockets and relays stay short, and both ends see whether the frame is moving.
// Later frames wait behind it. The receiver's memory grows only with the bytes that have arrived.
//
// Thread rule: the loop's.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "bus/bus.h"

namespace torc {

class PieceStream {
  public:
    /// A data frame has its random cluster id in this place.
    static constexpr std::string_view kMarker = "\xfe\xff\xff\xff\xff\xff\xff\xff";
    static constexpr size_t kHeaderBytes = kMarker.size() + 1;
    static constexpr size_t kPieceBytes = size_t{256} << 10;  // with the header
    static constexpr size_t kWindowPieces = 16;
    /// A frame is large if it has more bytes than so many pieces.
    static constexpr size_t kLargePieces = 8;

    using Sink = std::function<void(std::string_view frame)>;

    /// `transmit` puts a frame on the link. `piece_bytes` exceeds kHeaderBytes; the ends needn't agree on it.
    PieceStream(size_t piece_bytes, Sink transmit)
        : piece_bytes_(piece_bytes), transmit_(std::move(transmit)) {}

    bool is_large(size_t bytes) const { return bytes > kLargePieces * piece_bytes_; }
    /// False if the caller may put a frame of this size on the link itself.
    bool must_queue(size_t bytes) const { return !queue_.empty() || is_large(bytes); }
    void send(std::string frame);

    /// True for a piece or an acknowledgement.
    static bool is_own(std::string_view frame) { return frame.starts_with(kMarker); }
    /// Takes a frame for which is_own() holds, and calls `deliver` if it completes a large one. Returns false
    /// if it is malformed.
    bool receive(std::string_view frame, const Sink& deliver);

    /// These three are as in BusLink.
    size_t queued_bytes() const { return queued_bytes_; }
    size_t backlog_bytes() const;
    TransferCounts transfers() const { return counts_; }

  private:
    enum class Kind : char { piece = 1, last_piece = 2, ack = 3 };

    void fill_window();
    void send_piece();
    void transmit(Kind kind, std::string_view payload) const;
    void count_piece();

    const size_t piece_bytes_;
    const Sink transmit_;
    std::deque<std::string> queue_;
    size_t front_sent_bytes_ = 0;
    size_t queued_bytes_ = 0, queued_large_bytes_ = 0;
    size_t largest_bytes_ = 0;  // of a frame since the queue was last empty
    size_t unacknowledged_ = 0;
    std::string arriving_;
    TransferCounts counts_;
};

}  // namespace torc
