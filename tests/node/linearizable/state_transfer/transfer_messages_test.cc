#include "node/linearizable/state_transfer/transfer_messages.h"

#include <gtest/gtest.h>

#include "bus/bus_message.h"

namespace torc {
namespace {

template <class Message>
std::string transfer_body_of(const Message& message) {
    std::string frame;
    append_message(frame, message);
    return frame.substr(kMessageHead);
}

TEST(TransferMessages, ARequestKeepsItsFields) {
    const std::string body = transfer_body_of(TransferRequest{1, 2, 0, kGroupOfAllShards, {3, 4, 5}, "q"});
    const auto request = std::get<TransferRequest>(decode_transfer_body(body).value());
    EXPECT_EQ(transfer_body_of(request), body);
    EXPECT_TRUE(request.term == (Term{3, 4, 5}) && request.question == "q" && request.sequence == 2);
    for (size_t size = 0; size < body.size(); ++size)
        EXPECT_FALSE(decode_transfer_body(body.substr(0, size)));
    EXPECT_FALSE(decode_transfer_body(transfer_body_of(TransferRequest{1, 2, 0, kGroups, {}, "q"})));
    EXPECT_FALSE(decode_transfer_body(transfer_body_of(TransferRequest{1, 2, 9, 0, {}, "q"})));
}

TEST(TransferMessages, APieceMustLieWithinItsAnswer) {
    TransferReply reply{1, 2, false, {3, 4, true}, 10, 6, 7, "abc"};
    std::string body = transfer_body_of(reply);
    EXPECT_EQ(transfer_body_of(std::get<TransferReply>(decode_transfer_body(body).value())), body);
    EXPECT_FALSE(decode_transfer_body(body + "d"));
    body[0] = 3;
    EXPECT_FALSE(decode_transfer_body(body));
    reply.offset = UINT64_MAX;
    EXPECT_FALSE(decode_transfer_body(transfer_body_of(reply)));
}

}  // namespace
}  // namespace torc
