#include "bus/piece_stream.h"

#include <gmock/gmock.h>

#include <vector>

namespace torc {
namespace {

class PieceStreams : public testing::Test {
  protected:
    static constexpr size_t kPiece = 20, kLarge = kPiece * PieceStream::kLargePieces + 1;

    struct End {
        std::vector<std::string> sent, delivered;
        PieceStream stream{kPiece, [this](std::string_view frame) { sent.emplace_back(frame); }};

        bool receive(std::string_view frame) {
            const auto deliver = [this](std::string_view whole) { delivered.emplace_back(whole); };
            if (PieceStream::is_own(frame)) return stream.receive(frame, deliver);
            deliver(frame);
            return true;
        }
    };

    void exchange() {
        while (!a_.sent.empty() || !b_.sent.empty()) {
            for (const std::string& frame : std::exchange(a_.sent, {})) EXPECT_TRUE(b_.receive(frame));
            for (const std::string& frame : std::exchange(b_.sent, {})) EXPECT_TRUE(a_.receive(frame));
        }
    }

    End a_, b_;
};

TEST_F(PieceStreams, FramesOfEverySizeArriveWholeAndInOrderInBothDirections) {
    std::vector<std::string> frames;
    for (std::string frame = "a"; frame.size() < 2 * kLarge; frame += static_cast<char>(frame.size()))
        frames.insert(frames.end(), {frame, "small"});
    for (const std::string& frame : frames) {
        a_.stream.send(frame);
        b_.stream.send(frame);
    }
    exchange();
    EXPECT_EQ(a_.delivered, frames);
    EXPECT_EQ(b_.delivered, frames);
    EXPECT_EQ(a_.stream.queued_bytes(), 0U);
    EXPECT_FALSE(a_.stream.must_queue(1));
}

TEST_F(PieceStreams, ASilentPeerGetsOneWindowAndShowsNoProgress) {
    a_.stream.send(std::string(10 * kLarge, 'x'));
    EXPECT_THAT(a_.sent, testing::SizeIs(PieceStream::kWindowPieces));
    EXPECT_THAT(a_.sent, testing::Each(testing::SizeIs(kPiece)));
    EXPECT_TRUE(a_.stream.must_queue(1));
    EXPECT_EQ(a_.stream.transfers().pieces, 0U);
    exchange();
    EXPECT_EQ(a_.stream.transfers().runs, 1U);
    EXPECT_EQ(b_.stream.transfers().runs, 1U);
}

TEST_F(PieceStreams, OnlyABurstOfLargeFramesIsNoBacklog) {
    for (int n = 0; n < 64; ++n) a_.stream.send(std::string(kLarge, 'x'));
    a_.stream.send("small");
    EXPECT_EQ(a_.stream.backlog_bytes(), 5U);
    for (int n = 0; n < 10; ++n) a_.stream.send(std::string(kLarge, 'x'));
    EXPECT_GT(a_.stream.backlog_bytes(), 8 * kLarge);
}

TEST_F(PieceStreams, MalformedFramesAreRefused) {
    for (const char* const rest : {"", "\1", "\2", "\3", "\3x", "\4x"})
        EXPECT_FALSE(a_.receive(std::string(PieceStream::kMarker) + rest));
    EXPECT_THAT(a_.delivered, testing::IsEmpty());
}

}  // namespace
}  // namespace torc
