#include "node/linearizable/leader/leader_messages.h"

#include <gtest/gtest.h>

#include "bus/bus_message.h"

namespace torc {
namespace {

std::string_view without_message_head(const std::string& frame) {
    return std::string_view(frame).substr(kMessageHead);
}

TEST(LeaderMessages, ABeginKeepsItsFieldsAndIsMalformedAtAnyOtherLength) {
    std::string frame;
    append_begin(frame, 5, {{1, 2}, 3, kGroupOfAllShards, {6, 7, 8}, 9, 10});
    const std::string_view message = without_message_head(frame);
    const auto request = decode_leader_request(message);
    ASSERT_TRUE(request);
    EXPECT_EQ(request->attempt, 5u);
    EXPECT_EQ(request->begin.stream, (StreamName{1, 2}));
    EXPECT_EQ(request->begin.link, 3u);
    EXPECT_EQ(request->begin.group, kGroupOfAllShards);
    EXPECT_EQ(request->begin.term, (Term{6, 7, 8}));
    EXPECT_EQ(request->begin.lookup_end, 9u);
    EXPECT_EQ(request->begin.since, 10u);
    for (size_t size = 0; size < message.size(); ++size)
        EXPECT_FALSE(decode_leader_request(message.substr(0, size)));
    EXPECT_FALSE(decode_leader_request(std::string(message) + "x"));
}

TEST(LeaderMessages, UnknownGroupsAndTypesAreMalformed) {
    std::string begin, request, reply;
    append_begin(begin, 5, {{1, 2}, 3, kGroups, {6, 7, 8}});
    append_request(request, 5, static_cast<RequestType>(7));
    append_message(reply, LeaderReply{static_cast<ReplyType>(9)});
    EXPECT_FALSE(decode_leader_request(without_message_head(begin)));
    EXPECT_FALSE(decode_leader_request(without_message_head(request)));
    EXPECT_FALSE(decode_leader_reply(without_message_head(reply)));
}

TEST(LeaderMessages, ACommandKeepsItsWordsAndOptions) {
    const std::vector<std::string_view> words = {"set", "", "value"};
    Buffer encoded;
    append_body(encoded, {.db = 3, .is_resp3 = true, .writes = true, .awaited_entry = 11, .user = "ann"},
                words);
    std::string frame;
    append_command(frame, 5, {.number = 4, .received = 2, .waited_ms = 70, .is_confirmed = true},
                   encoded.view());
    const auto request = decode_leader_request(without_message_head(frame));
    ASSERT_TRUE(request);
    EXPECT_EQ(request->head.number, 4u);
    EXPECT_EQ(request->head.received, 2u);
    EXPECT_EQ(request->head.waited_ms, 70u);
    EXPECT_TRUE(request->head.is_confirmed && !request->head.is_void);
    CommandBody body;
    ASSERT_TRUE(decode_body(request->body, body));
    EXPECT_EQ(body.commands, std::vector<std::vector<std::string_view>>{words});
    EXPECT_EQ(body.options.db, 3);
    EXPECT_EQ(body.options.awaited_entry, 11u);
    EXPECT_EQ(body.options.user, "ann");
    EXPECT_TRUE(body.options.is_resp3 && body.options.writes && !body.options.is_transaction);
    for (size_t size = 0; size < encoded.size(); ++size)
        EXPECT_FALSE(decode_body(encoded.view().substr(0, size), body));
}

TEST(LeaderMessages, OnlyATransactionHasSeveralCommandsOrNone) {
    PackedCommands none, two;
    two.add({"get", "a"});
    two.add({"get", "b"});
    for (const PackedCommands* const commands : {&none, &two}) {
        for (const bool is_transaction : {false, true}) {
            Buffer encoded;
            append_body(encoded, {.is_transaction = is_transaction}, *commands);
            CommandBody body;
            EXPECT_EQ(decode_body(encoded.view(), body), is_transaction);
        }
    }
}

}  // namespace
}  // namespace torc
