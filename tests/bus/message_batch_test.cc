#include "bus/message_batch.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

template <class Message>
std::string publish_body_of(const Message& message) {
    std::string frame;
    append_message(frame, message);
    return frame.substr(kMessageHead);
}

TEST(MessageBatchTest, SurvivesTheWire) {
    const MessageBatch sent{
        9,
        100,
        MessageBatch::Gap{40, {{true, "lost"}}},
        {{41, {false, "a", "plain"}}, {50, {true, "b", ""}}, {51, {false, "c", "del", true}}}};
    const std::string body = publish_body_of(sent);
    ASSERT_TRUE(is_message_batch(body));
    const auto batch = decode_message_batch(body);
    ASSERT_TRUE(batch && batch->gap);
    EXPECT_EQ(publish_body_of(*batch), body);
    EXPECT_EQ(batch->gap->channels.at(0).name, "lost");
    EXPECT_TRUE(batch->entries.at(1).message.to_shard_channel);
    EXPECT_TRUE(batch->entries.at(2).message.is_event);
    EXPECT_EQ(batch->entries.at(2).number, 51);
}

TEST(MessageBatchTest, AMalformedBodyIsRefused) {
    const std::string single = publish_body_of(PublishMessage{false, "a", "text", true});
    EXPECT_FALSE(is_message_batch(single));
    EXPECT_FALSE(decode_message_batch(single));
    EXPECT_FALSE(decode_message_batch(publish_body_of(MessageBatch{9, -1})));

    const std::string body = publish_body_of(
        MessageBatch{9, 100, MessageBatch::Gap{40, {{true, "lost"}}}, {{41, {false, "a", "b"}}}});
    size_t accepted = 0;
    for (size_t size = 0; size < body.size(); ++size)
        accepted += decode_message_batch(body.substr(0, size)) ? 1 : 0;
    EXPECT_EQ(accepted, 1U) << "only the batch without its entry";
}

}  // namespace
}  // namespace torc
