#include "node/local/pubsub/notifier.h"

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using Notifications = NodeFixture;

std::string event_message(std::string_view pattern, std::string_view channel, std::string_view text) {
    std::string message = "*4\r\n$8\r\npmessage\r\n";
    for (const std::string_view word : {pattern, channel, text})
        message += "$" + std::to_string(word.size()) + "\r\n" + std::string(word) + "\r\n";
    return message;
}

TEST_F(Notifications, AnEventLeavesWhenTheLogHasWhatItTells) {
    start({"--appendfsync", "always", "--notify-keyspace-events", "E$"}, 2);
    Connection& writer = connect(0);
    Connection& listener = connect(1);
    listener("PSUBSCRIBE __key*");
    node->sync_step();
    settle();
    listener.take();
    EXPECT_EQ(writer("SET k v"), "");
    EXPECT_EQ(listener.take(), "");
    node->sync_step();
    settle();
    EXPECT_EQ(listener.take(), event_message("__key*", "__keyevent@0__:set", "k"));
}

TEST_F(Notifications, APeersOlderSubscriptionFromAnotherLinkIsIgnored) {
    start({});
    Notifier& notifier = node->core().notifier;
    const auto kinds_after = [&](uint64_t kinds, uint32_t choices) {
        notifier.subscribe(7, choices, {.kinds = kinds});
        return notifier.has_subscriptions() ? notifier.subscriptions().at(7).kinds : 0;
    };
    EXPECT_EQ(kinds_after(6, 2), 6U);
    EXPECT_EQ(kinds_after(0, 1), 6U);
    EXPECT_EQ(kinds_after(0, 3), 0U);
    EXPECT_EQ(kinds_after(6, 2), 0U);
    notifier.forget_choices_of(7);
    EXPECT_EQ(kinds_after(5, 1), 5U);

    const uint32_t before = notifier.choices();
    ASSERT_EQ(connect()("CONFIG SET notify-keyspace-events Eg"), "+OK\r\n");
    EXPECT_EQ(notifier.choices(), before + 1);
}

TEST_F(Notifications, AKeyThatExpiresByItselfIsTold) {
    start({"--notify-keyspace-events", "Kx"});
    Connection& listener = connect();
    listener("PSUBSCRIBE __key*");
    ASSERT_EQ(connect()("SET k v PX 5"), "+OK\r\n");
    pass_ms(5000);
    EXPECT_EQ(listener.take(), event_message("__key*", "__keyspace@0__:k", "expired"));
}

TEST_F(Notifications, XdelexAndXackdelRaiseXdelOnlyIfAnEntryWasRemoved) {
    start({"--notify-keyspace-events", "Kt"});
    Connection& writer = connect();
    for (const char* command : {"XADD s 1 a b", "XADD s 2 a b", "XADD s 3 a b", "XGROUP CREATE s g 0",
                                "XGROUP CREATE s other 0", "XREADGROUP GROUP g c STREAMS s >"})
        writer(command);
    Connection& listener = connect();
    listener("PSUBSCRIBE __key*");
    const auto events_of = [&](const char* command) {
        writer(command);
        settle();
        return listener.take();
    };
    const std::string xdel = event_message("__key*", "__keyspace@0__:s", "xdel");
    EXPECT_EQ(events_of("XDELEX s IDS 1 1"), xdel);
    EXPECT_EQ(events_of("XDELEX s IDS 1 9"), "");
    EXPECT_EQ(events_of("XACKDEL s g ACKED IDS 1 2"), "");
    EXPECT_EQ(events_of("XACKDEL s g IDS 1 3"), xdel);
}

TEST_F(Notifications, NothingIsNotedWhenNobodyWantsIt) {
    start({"--notify-keyspace-events", "$g"});  // neither K nor E
    EXPECT_EQ(node->core().news_wishes.load(), 0);
    connect()("CONFIG SET notify-keyspace-events KA");
    EXPECT_EQ(node->core().news_wishes.load(), KeyNews::kEvents);
    connect()("CONFIG SET notify-keyspace-events \"\"");
    EXPECT_EQ(node->core().news_wishes.load(), 0);
}

TEST_F(Notifications, MessagesOfTransactionsAndScriptsKeepTheirPlaceAmongEvents) {
    start({"--notify-keyspace-events", "E$"});
    Connection& listener = connect();
    listener("PSUBSCRIBE *");
    const auto set = [](std::string_view key) { return event_message("*", "__keyevent@0__:set", key); };
    const std::string expected = set("a") + event_message("*", "news", "between") + set("b");
    connect()("MULTI\r\nSET a 1\r\nPUBLISH news between\r\nSET b 1\r\nEXEC");
    EXPECT_EQ(listener.take(), expected);
    EXPECT_EQ(connect()("EVAL \"redis.call('set','a',2) local n = redis.call('publish','news','between') "
                        "redis.call('set','b',2) return n\" 0"),
              ":1\r\n");
    EXPECT_EQ(listener.take(), expected);
}

}  // namespace
}  // namespace torc
