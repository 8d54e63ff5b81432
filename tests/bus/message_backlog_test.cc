#include "bus/message_backlog.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

class MessageBacklogTest : public testing::Test {
  protected:
    void push(int64_t number, std::string channel = "news", size_t bytes = 1) {
        backlog_.push(std::make_shared<KeptMessage>(
            KeptMessage{number, false, false, std::move(channel), std::string(bytes, 'x')}));
    }
    /// Describes all that may be sent now.
    std::string send() {
        std::string sent;
        while (backlog_.may_send()) {
            MessageBatch batch;
            backlog_.take(batch);
            if (batch.gap) {
                sent += "gap" + std::to_string(batch.gap->last_number);
                for (const auto& channel : batch.gap->channels) sent += ":" + std::string(channel.name);
                sent += " ";
            }
            for (const auto& entry : batch.entries) sent += std::to_string(entry.number) + " ";
        }
        return sent;
    }

    MessageBacklog backlog_;
};

TEST_F(MessageBacklogTest, ANewLinkGetsWhatIsUnacknowledged) {
    push(1);
    EXPECT_EQ(send(), "1 ");
    const MessageBacklog::Position first = backlog_.sent();
    push(5);
    EXPECT_EQ(send(), "5 ");
    const MessageBacklog::Position second = backlog_.sent();
    backlog_.acknowledge(first);
    EXPECT_FALSE(backlog_.awaits_up_to(4));
    EXPECT_TRUE(backlog_.awaits_up_to(5));
    push(6);
    backlog_.rewind();
    EXPECT_EQ(send(), "5 6 ");

    backlog_.rewind();
    backlog_.acknowledge(second);  // by the first link
    EXPECT_EQ(send(), "6 ");
    backlog_.acknowledge(backlog_.sent());
    EXPECT_TRUE(backlog_.empty());
}

TEST_F(MessageBacklogTest, OnlyAnAcknowledgementOpensTheWindow) {
    for (int number = 1; number <= 4; ++number) push(number, "news", MessageBacklog::kWindowBytes / 2);
    EXPECT_EQ(send(), "1 2 ");
    backlog_.trim(3, SIZE_MAX);
    EXPECT_EQ(send(), "");
    backlog_.acknowledge(backlog_.sent());
    EXPECT_EQ(send(), "3 4 ") << "the peer has had those that were given up";
}

TEST_F(MessageBacklogTest, AGapTakesThePlaceOfWhatIsGivenUp) {
    push(1, "a");
    EXPECT_EQ(send(), "1 ");
    push(2, "b", 1000);
    push(3, "c");
    backlog_.trim(0, 500);
    EXPECT_EQ(send(), "gap2:a:b 3 ");
    backlog_.rewind();
    EXPECT_EQ(send(), "gap2:a:b 3 ");
    backlog_.acknowledge(backlog_.sent());

    push(4, "d");
    backlog_.trim(5, SIZE_MAX);
    EXPECT_FALSE(backlog_.empty());
    EXPECT_EQ(send(), "gap4:d ");
    backlog_.acknowledge(backlog_.sent());
    EXPECT_TRUE(backlog_.empty());
}

TEST_F(MessageBacklogTest, ALostMessageIsAGapInItsPlace) {
    push(1);
    backlog_.push(std::make_shared<KeptMessage>(KeptMessage{2, false, false, "lost", "", true}));
    push(3);
    EXPECT_EQ(send(), "1 gap2:lost 3 ");
}

TEST_F(MessageBacklogTest, AGapOfTooManyChannelsNamesNone) {
    for (int number = 1; number <= 300; ++number)
        push(number, std::string(1000, 'c') + std::to_string(number));
    backlog_.trim(0, 0);
    EXPECT_TRUE(backlog_.has_unnamed_gap());
    EXPECT_EQ(send(), "gap300 ");
}

}  // namespace
}  // namespace torc
