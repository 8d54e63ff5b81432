#include "node/linearizable/leader/receipts.h"

#include <gtest/gtest.h>

#include <map>

namespace torc {
namespace {

constexpr StreamName kReceiptStream{7, 9};
using ReceiptMap = std::map<uint64_t, std::string>;

ReceiptMap read_receipts(std::string_view bytes) {
    ReceiptReader reader(bytes);
    ReceiptMap found;
    while (const auto receipt = reader.next()) found[receipt->number] = receipt->reply;
    return found;
}

ReceiptMap take_receipts(ReceiptWriter& writer, uint64_t number, std::string_view reply) {
    std::string bytes = "left over";
    writer.take(kReceiptStream, number, reply, bytes);
    EXPECT_EQ(ReceiptReader(bytes).stream(), kReceiptStream);
    return read_receipts(bytes);
}

TEST(Receipts, AnEntryCarriesTheRepliesThatTheOriginMayLackOnce) {
    ReceiptWriter writer;
    writer.add(1, "one");
    writer.add(2, "");
    writer.add(3, "three");
    writer.drop_below(2);
    EXPECT_EQ(take_receipts(writer, 4, "four"), (ReceiptMap{{2, ""}, {3, "three"}, {4, "four"}}));
    EXPECT_EQ(take_receipts(writer, 5, "five"), (ReceiptMap{{5, "five"}}));
}

TEST(Receipts, LargeRepliesHoldWritesBackUntilTheOriginHasThem) {
    ReceiptWriter writer;
    writer.add(1, "one");
    writer.add(2, std::string(ReceiptWriter::kMaxEarlierBytes, 'x'));
    writer.add(3, "three");
    writer.drop_below(2);
    EXPECT_FALSE(writer.is_complete());
    writer.drop_below(3);
    ASSERT_TRUE(writer.is_complete());
    EXPECT_EQ(take_receipts(writer, 4, "four"), (ReceiptMap{{3, "three"}, {4, "four"}}));
}

TEST(Receipts, AHugeReplyOfAWriteBecomesAnError) {
    ReceiptWriter writer;
    const ReceiptMap found = take_receipts(writer, 1, std::string(ReceiptWriter::kMaxReplyBytes + 1, 'x'));
    EXPECT_TRUE(found.at(1).starts_with("-INDOUBT"));
}

TEST(Receipts, ATruncatedReceiptIsNotRead) {
    ReceiptWriter writer;
    std::string bytes;
    writer.take(kReceiptStream, 1, "reply", bytes);
    for (size_t size = 0; size < bytes.size(); ++size)
        EXPECT_TRUE(read_receipts(bytes.substr(0, size)).empty());
}

}  // namespace
}  // namespace torc
