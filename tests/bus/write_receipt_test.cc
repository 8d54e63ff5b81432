#include "bus/write_receipt.h"

#include <gtest/gtest.h>

#include "bus/bus_message.h"

namespace torc {
namespace {

TEST(WriteReceipts, AMergeCarriesAnyOfItsOptionalParts) {
    std::string changes;
    append_change(changes, "key", "cell");
    for (unsigned parts = 0; parts < 8; ++parts) {
        MergeMessage sent{5, MergeReason::write, changes};
        if ((parts & 1) != 0) sent.seen = "seen";
        if ((parts & 2) != 0) sent.receipt = "a receipt";
        if ((parts & 4) != 0) sent.author = "the author";
        std::string frame;
        append_message(frame, sent);
        const std::string_view body = std::string_view(frame).substr(kMessageHead);
        const auto merge = decode_merge(body);
        ASSERT_TRUE(merge) << parts;
        EXPECT_EQ(merge->seen, sent.seen);
        EXPECT_EQ(merge->receipt, sent.receipt);
        EXPECT_EQ(merge->author, sent.author);
        EXPECT_EQ(merge->changes, changes);
        EXPECT_EQ(probable_key({BusKind::merge, body}), "key");
        EXPECT_FALSE(decode_merge(body.substr(0, body.size() - changes.size() - 1))) << parts;
    }
}

TEST(WriteReceipts, AReceiptNeedsAKnownLevelAndAReply) {
    std::string bytes;
    append_write_receipt(bytes, {1, 2, 3, 4, Consistency::each_quorum, ":7\r\n"});
    const auto receipt = decode_write_receipt(bytes);
    ASSERT_TRUE(receipt);
    EXPECT_EQ(std::tuple(receipt->origin, receipt->op, receipt->stamp, receipt->actor),
              std::tuple(1u, 2u, 3u, 4u));
    EXPECT_EQ(receipt->level, Consistency::each_quorum);
    EXPECT_EQ(receipt->reply, ":7\r\n");
    const size_t reply_at = bytes.size() - receipt->reply.size();
    for (size_t size = 0; size <= reply_at; ++size)
        EXPECT_FALSE(decode_write_receipt(std::string_view(bytes).substr(0, size))) << size;
    ++bytes[reply_at - 1];
    EXPECT_FALSE(decode_write_receipt(bytes));
}

TEST(WriteReceipts, AnAuthorHasAFixedSize) {
    const std::string bytes = encode_write_author({1, 2, 3});
    const auto author = decode_write_author(bytes);
    ASSERT_TRUE(author);
    EXPECT_EQ(std::tuple(author->node, author->actor, author->incarnation), std::tuple(1u, 2u, 3u));
    EXPECT_FALSE(decode_write_author(bytes + "x"));
    EXPECT_FALSE(decode_write_author(bytes.substr(1)));
}

}  // namespace
}  // namespace torc
