#include "bus/bus_message.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "base/bytes/coding.h"
#include "base/random/rng.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_delta.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::string a_cell(std::string_view value) {
    std::string cell;
    write_value(cell, {}, {7, 1000 << 16}, value, kNoExpiry);
    return cell;
}

std::string some_changes() {
    std::string changes;
    append_change(changes, "key", a_cell("value"));
    append_change(changes, "", a_cell(""));
    return changes;
}

ForwardMessage a_forward() {
    ForwardMessage forward;
    forward.op = 5;
    forward.session = 9;
    forward.deadline_ms = -12;
    forward.stamp = 1ull << 60;
    forward.resp3 = true;
    forward.joined = true;
    forward.read_level = 2;
    forward.commands = {{"SET", "k", ""}};
    return forward;
}

/// One frame with a message of each kind.
std::string everything() {
    std::string frame;
    append_frame_head(frame, {0x1122334455667788, 42});
    const std::string changes = some_changes();
    append_message(frame, MergeMessage{1, MergeReason::stand_in, changes});
    append_message(frame, PatchMessage{1, changes});
    append_message(frame, AckMessage{2, BusStatus::elsewhere});
    append_message(frame, AckMessage{.op = 2, .more = 300});
    append_message(frame, ReadMessage{3, true, {"a", "", "ccc"}});
    append_message(frame, ReadReply{4, BusStatus::refused, 99, changes});
    append_message(frame, a_forward());
    ForwardMessage transaction = a_forward();
    transaction.transaction = true;
    transaction.commands = {{"SET", "k", "1"}, {"GET", "k"}};
    append_message(frame, transaction);
    append_message(frame, ForwardReply{6, BusStatus::later, "+OK\r\n"});
    append_message(frame, ExchangeMessage{7, BusStatus::done, "roots"}, false);
    append_message(frame, ExchangeMessage{8, BusStatus::later, "x"}, true);
    append_message(frame, SessionEnd{11});
    return frame;
}

/// Decodes as the coordinator does; how many messages made sense, and whether the frame did.
struct Decoded {
    int good = 0;
    bool valid = false;
    std::vector<int> kinds;
};
bool decode(const BusFrameReader::Message& message) {
    switch (message.kind) {
        case BusKind::merge: {
            const auto merge = decode_merge(message.body);
            if (!merge) return false;
            std::string_view rest = merge->changes;
            while (const auto change = next_change(rest)) (void)CellView::parse(change->cell);
            return true;
        }
        case BusKind::patch:
            return decode_patch(message.body).has_value();
        case BusKind::ack:
            return decode_ack(message.body).has_value();
        case BusKind::read:
            return decode_read(message.body).has_value();
        case BusKind::read_reply:
            return decode_read_reply(message.body).has_value();
        case BusKind::forward: {
            const auto forward = decode_forward(message.body);
            if (!forward) return false;
            EXPECT_FALSE(forward->commands.empty());
            for (const auto& words : forward->commands) EXPECT_FALSE(words.empty());
            return true;
        }
        case BusKind::forward_reply:
            return decode_forward_reply(message.body).has_value();
        case BusKind::exchange:
        case BusKind::exchange_reply:
            return decode_exchange(message.body).has_value();
        case BusKind::session_end:
            return decode_fixed<SessionEnd>(message.body).has_value();
        case BusKind::reap:
            return decode_reap(message.body).has_value();
        case BusKind::sync:
            return decode_fixed<SyncMessage>(message.body).has_value();
        case BusKind::question:
            return decode_fixed<QuestionMessage>(message.body).has_value();
        case BusKind::sending:
            return decode_sending(message.body).has_value();
        case BusKind::doubt:
            return decode_doubt(message.body).has_value();
        case BusKind::publish:
            return decode_publish(message.body).has_value();
        case BusKind::users:
        case BusKind::functions:
            return true;  // node/local/core/replicated_map.h reads them
        case BusKind::tracking:
            return decode_fixed<TrackingMessage>(message.body).has_value();
        case BusKind::telling:
            return decode_fixed<TellingMessage>(message.body).has_value();
        case BusKind::changed:
            return decode_changed(message.body).has_value();
        case BusKind::flush:
            return decode_fixed<FlushMessage>(message.body).has_value();
        case BusKind::unblock:
            return decode_fixed<UnblockMessage>(message.body).has_value();
        case BusKind::written:
            return decode_written(message.body).has_value();
        case BusKind::subscribers:
            return decode_subscribers(message.body).has_value();
        case BusKind::confirm:
            return decode_fixed<ConfirmMessage>(message.body).has_value();
        case BusKind::round:
            return decode_fixed<RoundMessage>(message.body).has_value();
        case BusKind::progress:
            return decode_progress(message.body).has_value();
        case BusKind::events:
            return decode_fixed<EventsMessage>(message.body).has_value();
        case BusKind::consensus:
            return decode_consensus(message.body).has_value();
        case BusKind::lease_request:
            return decode_lease_request(message.body).has_value();
        case BusKind::lease_grant:
            return decode_lease_grant(message.body).has_value();
        case BusKind::script:
            return decode_script(message.body).has_value();
        case BusKind::backlog:
            return decode_backlog(message.body).has_value();
        case BusKind::used:
            return true;  // any bytes are a key
        case BusKind::transfer:
        case BusKind::leader_request:
        case BusKind::leader_reply:
            return true;  // node/linearizable/state_transfer and node/linearizable/origin read them
    }
    ADD_FAILURE() << "a kind that isn't one";
    return false;
}
Decoded walk(std::string_view frame) {
    Decoded decoded;
    BusFrameReader reader(frame);
    while (const auto message = reader.next()) {
        decoded.kinds.push_back(static_cast<int>(message->kind));
        decoded.good += decode(*message) ? 1 : 0;
    }
    decoded.valid = reader.valid();
    return decoded;
}

/// The body of a frame's only message.
template <class Message, class... Extra>
std::string body_of(const Message& message, Extra... extra) {
    std::string frame;
    append_frame_head(frame, {});
    append_message(frame, message, extra...);
    BusFrameReader reader(frame);
    return std::string(reader.next()->body);
}

TEST(BusMessage, AHeadMayHaveLsns) {
    EXPECT_FALSE(BusFrameReader(everything()).head().lsns);
    std::string frame;
    append_frame_head(frame, {7, 42, FrameLsns{}});
    EXPECT_FALSE(BusFrameReader(frame.substr(0, frame.size() - 1)).valid());
    append_message(frame, AckMessage{1});
    replace_frame_lsns(frame, {5, 6});
    BusFrameReader reader(frame);
    EXPECT_EQ(reader.head().epoch, 42u);
    ASSERT_TRUE(reader.head().lsns);
    EXPECT_EQ(reader.head().lsns->logged, 5u);
    EXPECT_EQ(reader.head().lsns->followed, 6u);
    EXPECT_EQ(reader.next()->kind, BusKind::ack);
}

TEST(BusMessage, AFrameCarriesItsHeadAndAllMessages) {
    const std::string frame = everything();
    BusFrameReader reader(frame);
    EXPECT_EQ(reader.head().cluster_id, 0x1122334455667788u);
    EXPECT_EQ(reader.head().epoch, 42u);
    const Decoded decoded = walk(frame);
    EXPECT_TRUE(decoded.valid);
    EXPECT_EQ(decoded.good, 12);
    EXPECT_THAT(decoded.kinds, ElementsAre(1, 17, 2, 2, 3, 4, 5, 5, 6, 7, 8, 9));
}

TEST(BusMessage, RoundsComeBackAsTheyWere) {
    const auto round = decode_fixed<RoundMessage>(body_of(RoundMessage{9, 7}));
    ASSERT_TRUE(round);
    EXPECT_EQ(round->reached, 9u);
    EXPECT_EQ(round->fence, 7u);
    const ProgressMessage progress{1, 2, 3, true, ShardSet().set(1000)};
    EXPECT_EQ(decode_progress(body_of(progress)), progress);
    EXPECT_FALSE(decode_progress(body_of(progress) + "x"));
    const ProgressMessage refilling{.is_refilling = true};
    EXPECT_EQ(decode_progress(body_of(refilling)), refilling);
    EXPECT_FALSE(decode_fixed<RoundMessage>("short"));
}

TEST(BusMessage, LeasesComeBackAsTheyWere) {
    EXPECT_EQ(decode_lease_request(body_of(LeaseRequest{70})).value().requested_ms, 70);
    EXPECT_FALSE(decode_lease_request(body_of(LeaseRequest{})).value().requested_ms);
    const LeaseGrant grant = decode_lease_grant(body_of(LeaseGrant{70, 1, 2, ShardSet().set(1000)})).value();
    EXPECT_EQ(grant.requested_ms, 70);
    EXPECT_EQ(grant.thread, 1);
    EXPECT_EQ(grant.threads, 2);
    EXPECT_EQ(grant.missed, ShardSet().set(1000));
    EXPECT_FALSE(decode_lease_grant(body_of(LeaseGrant{70, 2, 2})));
    EXPECT_FALSE(decode_lease_grant(body_of(LeaseGrant{70, 1, 2}) + "x"));
}

TEST(BusMessage, EachComesBackAsItWas) {
    const std::string changes = some_changes();
    const auto merge = decode_merge(body_of(MergeMessage{1, MergeReason::repair, changes}));
    ASSERT_TRUE(merge);
    EXPECT_EQ(merge->op, 1u);
    EXPECT_EQ(merge->reason, MergeReason::repair);

    const auto ack = decode_ack(body_of(AckMessage{~0ull, BusStatus::later}));
    ASSERT_TRUE(ack);
    EXPECT_EQ(ack->op, ~0ull);
    EXPECT_EQ(ack->status, BusStatus::later);

    const auto run = decode_ack(body_of(AckMessage{.op = 3, .more = 300}));
    ASSERT_TRUE(run);
    EXPECT_EQ(run->more, 300u);

    const std::string partly_body = body_of(AckMessage{7, BusStatus::partly, "\x01\x80"});
    const auto partly = decode_ack(partly_body);
    ASSERT_TRUE(partly);
    EXPECT_EQ(partly->status, BusStatus::partly);
    EXPECT_EQ(partly->refused, "\x01\x80");

    const std::string read_body = body_of(ReadMessage{3, true, {"a", "", "ccc"}});
    const auto read = decode_read(read_body);
    ASSERT_TRUE(read);
    EXPECT_TRUE(read->cells);
    EXPECT_THAT(read->keys, ElementsAre("a", "", "ccc"));
    EXPECT_FALSE(read->expected);
    const std::string expecting = body_of(ReadMessage{3, false, {"a"}, 0x1122334455667788});
    EXPECT_EQ(decode_read(expecting)->expected, 0x1122334455667788u);

    const std::string reply_body = body_of(ReadReply{4, BusStatus::refused, 99, changes});
    const auto reply = decode_read_reply(reply_body);
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->status, BusStatus::refused);
    EXPECT_EQ(reply->digest, 99u);
    EXPECT_EQ(reply->changes, changes);

    const std::string forward_body = body_of(a_forward());
    const auto forward = decode_forward(forward_body);
    ASSERT_TRUE(forward);
    EXPECT_EQ(forward->session, 9u);
    EXPECT_EQ(forward->deadline_ms, -12);
    EXPECT_EQ(forward->stamp, 1ull << 60);
    EXPECT_TRUE(forward->resp3 && forward->joined);
    EXPECT_FALSE(forward->readonly || forward->transaction);
    EXPECT_EQ(forward->read_level, 2);
    EXPECT_EQ(forward->write_level, ForwardMessage::kDefaultLevel);
    ASSERT_EQ(forward->commands.size(), 1u);
    EXPECT_THAT(forward->commands[0], ElementsAre("SET", "k", ""));

    const std::string done_body = body_of(ForwardReply{6, BusStatus::too_late, "-ERR\r\n"});
    const auto done = decode_forward_reply(done_body);
    ASSERT_TRUE(done);
    EXPECT_EQ(done->bytes, "-ERR\r\n");
    EXPECT_EQ(done->status, BusStatus::too_late);

    const std::string exchange_body = body_of(ExchangeMessage{7, BusStatus::refused, "bytes"}, true);
    const auto exchange = decode_exchange_reply(exchange_body);
    ASSERT_TRUE(exchange);
    EXPECT_EQ(exchange->bytes, "bytes");
    const std::string request_body = body_of(ExchangeMessage{.op = 7, .bytes = "roots", .least = 2}, false);
    EXPECT_EQ(decode_exchange(request_body)->least, 2);
    EXPECT_EQ(decode_exchange(request_body)->bytes, "roots");
    EXPECT_EQ(decode_exchange(body_of(ExchangeMessage{7, BusStatus::done, ""}, false))->least, kAllOwners);

    EXPECT_EQ(decode_fixed<SyncMessage>(body_of(SyncMessage{12}))->op, 12u);
    EXPECT_EQ(decode_fixed<QuestionMessage>(body_of(QuestionMessage{13}))->number, 13u);
    const auto sending = decode_sending(body_of(SendingMessage{14, 2, 3}));
    ASSERT_TRUE(sending);
    EXPECT_EQ(sending->number, 14u);
    EXPECT_EQ(sending->thread, 2);
    EXPECT_EQ(sending->threads, 3);
    EXPECT_FALSE(decode_sending(body_of(SendingMessage{14, 3, 3}))) << "the fourth of three";
    const auto doubt = decode_doubt(body_of(DoubtMessage{15, 16}));
    ASSERT_TRUE(doubt);
    EXPECT_EQ(doubt->node, 15u);
    EXPECT_EQ(doubt->incarnation, 16u);
    EXPECT_FALSE(decode_doubt(body_of(DoubtMessage{15, 1ull << 63}))) << "nobody could refute it";
    const std::string publish_body = body_of(PublishMessage{true, "news", "text"});
    const auto published = decode_publish(publish_body);
    ASSERT_TRUE(published);
    EXPECT_TRUE(published->to_shard_channel);
    EXPECT_EQ(published->channel, "news");
    EXPECT_EQ(published->text, "text");
    const auto end = decode_fixed<SessionEnd>(body_of(SessionEnd{11}));
    ASSERT_TRUE(end);
    EXPECT_EQ(end->session, 11u);
}

TEST(BusMessage, SubscribersMayLeaveButHaveOnlyKnownKinds) {
    SubscribersMessage message{{1, 2, 3}, 4, {{2, -5, "news"}}};
    const std::string body = body_of(message);
    const auto decoded = decode_subscribers(body);
    ASSERT_TRUE(decoded);
    EXPECT_TRUE(decoded->source == message.source);
    EXPECT_EQ(decoded->entries.at(0).added, -5);
    EXPECT_FALSE(decode_subscribers(body.substr(0, body.size() - 1)));
    message.entries[0].kind = SubscribersMessage::kKinds;
    EXPECT_FALSE(decode_subscribers(body_of(message)));
}

TEST(BusMessage, ChangesAreCutOneByOneAndLoseTheirLocalFlag) {
    const std::string cell = a_cell("value");
    std::string sent;
    append_replicated(sent, cell);
    const std::string changes = some_changes();
    std::string_view rest = changes;
    const auto first = next_change(rest);
    ASSERT_TRUE(first);
    EXPECT_EQ(first->key, "key");
    EXPECT_EQ(first->cell, sent);
    const auto second = next_change(rest);
    ASSERT_TRUE(second);
    EXPECT_EQ(second->key, "");
    EXPECT_FALSE(next_change(rest));
    EXPECT_THAT(rest, IsEmpty());
    // Malformed: what is left says so.
    for (size_t cut = 1; cut < changes.size(); ++cut) {
        std::string_view part = std::string_view(changes).substr(0, cut);
        while (next_change(part)) {
        }
        EXPECT_EQ(part.empty(), cut == 8 + 3 + sent.size()) << cut;
    }
}

TEST(BusMessage, AFrameCutAnywhereIsMalformedOrEndsBetweenMessages) {
    const std::string frame = everything();
    int between = 0;
    for (size_t cut = 0; cut < frame.size(); ++cut) {
        const std::string part = frame.substr(0, cut);
        const Decoded decoded = walk(part);
        if (decoded.valid) ++between;
        EXPECT_LT(decoded.good, 12) << cut;
    }
    EXPECT_EQ(between, 12);  // after the head and after each message but the last
}

TEST(BusMessage, ABodyCutAnywhereIsRefused) {
    const auto expect_refused = [](const std::string& body, size_t fixed, auto decode_one) {
        EXPECT_TRUE(decode_one(body));
        for (size_t cut = 0; cut < fixed; ++cut)
            EXPECT_FALSE(decode_one(std::string_view(body).substr(0, cut))) << cut;
    };
    const std::string changes = some_changes();
    expect_refused(body_of(MergeMessage{1, MergeReason::write, changes}), 9, decode_merge);
    expect_refused(body_of(PatchMessage{1, changes}), 8, decode_patch);
    expect_refused(body_of(ReadReply{4, BusStatus::done, 99, changes}), 17, decode_read_reply);
    expect_refused(body_of(ForwardReply{6, BusStatus::done, "x"}), 9, decode_forward_reply);
    expect_refused(body_of(ExchangeMessage{6, BusStatus::done, "x"}, false), 9, decode_exchange);
    const auto whole = [&](const std::string& body, auto decode_one) {
        expect_refused(body, body.size(), decode_one);
        EXPECT_FALSE(decode_one(body + "x"));
    };
    whole(body_of(AckMessage{1, BusStatus::done}), decode_ack);
    EXPECT_FALSE(decode_ack(body_of(AckMessage{.op = 1, .more = 1}) + "x"));
    whole(body_of(ReadMessage{3, false, {"a", "", "ccc"}}), decode_read);
    whole(body_of(ReadMessage{3, false, {"a", "", "ccc"}, 5}), decode_read);
    whole(body_of(a_forward()), decode_forward);
    whole(body_of(SessionEnd{3}), decode_fixed<SessionEnd>);
    whole(body_of(UnblockMessage{3, true}), decode_fixed<UnblockMessage>);
    whole(body_of(FlushMessage{3, true}), decode_fixed<FlushMessage>);
    whole(body_of(SyncMessage{3}), decode_fixed<SyncMessage>);
}

TEST(BusMessage, TheKeyToPrefetchIsFoundWhereThereIsOne) {
    std::string changes;
    append_change(changes, "first", "cell");
    append_change(changes, "second", "cell");
    ForwardMessage set;
    set.commands = {{"SET", "key", "value"}};
    ForwardMessage ping;
    ping.commands = {{"PING"}};
    const auto key_of = [](BusKind kind, std::string_view body) { return probable_key({kind, body}); };
    const std::pair<BusKind, std::string> with_key[] = {
        {BusKind::merge, body_of(MergeMessage{1, MergeReason::write, changes})},
        {BusKind::patch, body_of(PatchMessage{1, changes})},
        {BusKind::read, body_of(ReadMessage{3, false, {"first", "other"}})},
    };
    for (const auto& [kind, body] : with_key) EXPECT_EQ(key_of(kind, body), "first");
    EXPECT_EQ(key_of(BusKind::forward, body_of(set)), "key");
    EXPECT_EQ(key_of(BusKind::forward, body_of(ping)), "");
    EXPECT_EQ(key_of(BusKind::ack, body_of(AckMessage{1, BusStatus::done})), "");
    // Whatever a peer sends, no byte outside of the body is looked at: the sanitizers watch.
    for (const auto& [kind, body] : with_key)
        for (size_t cut = 0; cut < body.size(); ++cut) {
            const std::vector<char> exact(body.begin(), body.begin() + static_cast<long>(cut));
            EXPECT_LE(key_of(kind, {exact.data(), exact.size()}).size(), cut);
        }
    const std::string forward = body_of(set);
    for (size_t cut = 0; cut < forward.size(); ++cut) {
        const std::vector<char> exact(forward.begin(), forward.begin() + static_cast<long>(cut));
        EXPECT_LE(key_of(BusKind::forward, {exact.data(), exact.size()}).size(), cut);
    }
}

TEST(BusMessage, WhatAWriteHasSeenAndATransactionsUserComeBack) {
    const std::string changes = some_changes();
    for (const std::string& seen : {std::string(), std::string(24, 'd')}) {
        const std::string body = body_of(MergeMessage{1, MergeReason::write, changes, seen});
        const auto merge = decode_merge(body);
        ASSERT_TRUE(merge);
        EXPECT_EQ(merge->reason, MergeReason::write);
        EXPECT_EQ(merge->seen, seen);
        EXPECT_EQ(merge->changes, changes);
        EXPECT_EQ(probable_key({BusKind::merge, body}), "key");
        EXPECT_FALSE(decode_merge(std::string_view(body).substr(0, 12 + seen.size())));
    }
    ForwardMessage forward = a_forward();
    forward.user = "bob";
    const std::string body = body_of(forward);
    ASSERT_TRUE(decode_forward_into(forward, body));
    EXPECT_EQ(forward.user, "bob");
    ASSERT_TRUE(decode_forward_into(forward, body_of(a_forward())));
    EXPECT_FALSE(forward.user) << "the message is used again";
}

TEST(BusMessage, AForwardCarriesItsDatabaseOnlyIfThatIsNot0) {
    ForwardMessage sent, received;
    sent.commands = {{"GET", "k"}};
    const std::string plain = body_of(sent);
    sent.db = 255;
    const std::string with_db = body_of(sent);
    EXPECT_EQ(with_db.size(), plain.size() + 5);
    ASSERT_TRUE(decode_forward_into(received, with_db));
    EXPECT_EQ(received.db, 255);
    EXPECT_EQ(received.commands, sent.commands);
    ASSERT_TRUE(decode_forward_into(received, plain));
    EXPECT_EQ(received.db, 0);
    for (size_t cut = 0; cut < with_db.size(); ++cut)
        EXPECT_FALSE(decode_forward(with_db.substr(0, cut))) << cut;
}

TEST(BusMessage, ValuesOutOfRangeAreRefused) {
    std::string ack = body_of(AckMessage{1, BusStatus::later});
    for (const char status : {5, 7, 9}) {
        ack.back() = status;
        EXPECT_FALSE(decode_ack(ack)) << "partly, and nothing named; and none";
    }
    std::string reply = body_of(ForwardReply{1, BusStatus::later, ""});
    reply.back() = 5;
    EXPECT_FALSE(decode_forward_reply(reply)) << "only merges are carried out partly";
    std::string merge = body_of(MergeMessage{1, MergeReason::repair, ""});
    merge.back() = 3;
    EXPECT_FALSE(decode_merge(merge));
    std::string read = body_of(ReadMessage{3, false, {"a"}});
    read[8] = 3;
    EXPECT_FALSE(decode_read(read)) << "neither a digest nor cells";
    // Kinds.
    for (const int kind : {0, 200, 255}) {
        std::string frame;
        append_frame_head(frame, {});
        append_message(frame, SessionEnd{1});
        frame[BusFrameHead::kSize] = static_cast<char>(kind);
        EXPECT_FALSE(walk(frame).valid) << kind;
    }
    // A level that isn't one would be a quorum of nobody.
    for (const int level : {5, 100, 254}) {
        ForwardMessage read = a_forward(), write = a_forward();
        read.read_level = write.write_level = static_cast<uint8_t>(level);
        EXPECT_FALSE(decode_forward(body_of(read))) << level;
        EXPECT_FALSE(decode_forward(body_of(write))) << level;
    }
    // Nothing to run.
    ForwardMessage nothing = a_forward();
    nothing.commands.clear();
    EXPECT_FALSE(decode_forward(body_of(nothing)));
    // But a transaction may ask only whether what it watches has changed.
    nothing.transaction = true;
    EXPECT_TRUE(decode_forward(body_of(nothing)));
    ForwardMessage no_words = a_forward();
    no_words.commands = {{}};
    EXPECT_FALSE(decode_forward(body_of(no_words)));
    ForwardMessage two = a_forward();
    two.commands = {{"GET", "a"}, {"GET", "b"}};
    EXPECT_FALSE(decode_forward(body_of(two)));
}

TEST(BusMessage, OnlyTheFrameLimitsTheNumberOfWords) {
    const std::vector<std::string_view> words(1'100'000, "a");
    ForwardMessage forward = a_forward();
    forward.commands = {words};
    const std::string body = body_of(forward);
    ASSERT_TRUE(decode_forward(body));
    EXPECT_EQ(decode_forward(body)->commands.front().size(), words.size());
    EXPECT_TRUE(decode_read(body_of(ReadMessage{3, false, {words.begin(), words.end()}})));
}

TEST(BusMessage, HostileCountsAllocateNothing) {
    // Each says that it has far more than the few bytes that follow; none of it may be believed.
    for (const uint32_t count : {0xffffffffu, 1u << 20, (1u << 20) - 1}) {
        std::string read = body_of(ReadMessage{3, false, {}});
        store_le<uint32_t>(read.data() + 9, count);
        EXPECT_FALSE(decode_read(read));
        std::string longest = body_of(ReadMessage{3, false, {"abc"}});
        store_le<uint32_t>(longest.data() + 13, count);
        EXPECT_FALSE(decode_read(longest));
        ForwardMessage forward = a_forward();
        forward.transaction = true;
        std::string commands = body_of(forward);
        store_le<uint32_t>(commands.data() + 35, count);
        EXPECT_FALSE(decode_forward(commands));
        std::string words = body_of(forward);
        store_le<uint32_t>(words.data() + 39, count);
        EXPECT_FALSE(decode_forward(words));
        std::string changes = some_changes();
        for (const size_t at : {0, 4}) {
            std::string hostile = changes;
            store_le<uint32_t>(hostile.data() + at, count);
            std::string_view rest = hostile;
            EXPECT_FALSE(next_change(rest));
            EXPECT_FALSE(rest.empty());
        }
        std::string frame = everything();
        store_le<uint32_t>(frame.data() + BusFrameHead::kSize + 1, count);
        EXPECT_FALSE(walk(frame).valid);
    }
}

TEST(BusMessage, RandomBytesAndFlippedBitsNeverBreakIt) {
    const uint64_t seed = 20261;
    SCOPED_TRACE(seed);
    Rng rng(seed);
    for (int round = 0; round < 20'000; ++round) {
        std::string bytes(rng.below(80), '\0');
        for (char& byte : bytes) byte = static_cast<char>(rng.next());
        if (bytes.size() > BusFrameHead::kSize && round % 2 == 0) {
            bytes[BusFrameHead::kSize] = static_cast<char>(1 + rng.below(9));
            if (bytes.size() >= BusFrameHead::kSize + 5)
                store_le<uint32_t>(bytes.data() + BusFrameHead::kSize + 1,
                                   static_cast<uint32_t>(bytes.size() - BusFrameHead::kSize - 5));
        }
        (void)walk(bytes);
    }
    const std::string frame = everything();
    for (size_t bit = 0; bit < frame.size() * 8; ++bit) {
        std::string flipped = frame;
        flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ 1 << (bit % 8));
        (void)walk(flipped);
    }
}

TEST(BusChanges, ADeltaKeepsItsFlags) {
    std::string delta, changes;
    write_delta(delta, {.dot = {1, 2, 3}, .changes = "x", .is_in_split = true, .uses_new_forms = true});
    append_change(changes, "key", delta);
    std::string_view rest = changes;
    EXPECT_EQ(next_change(rest)->cell, delta);
}

}  // namespace
}  // namespace torc
