#include "node/local/pubsub/notifier.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "commands/command_table.h"
#include "keyspace/key_news.h"

namespace torc {
namespace {

using What = KeyChange::What;

/// "db:key event" of each.
std::vector<std::string> events_of(const std::vector<std::string_view>& words,
                                   std::vector<KeyChange> changes) {
    const CommandSpec* spec = CommandTable::instance().find(words[0]);
    if (!spec->subcommands.empty()) spec = CommandTable::find_subcommand(*spec, words[1]);
    KeyNews news;
    news.changes = std::move(changes);
    name_events(*spec, words, 1'700'000'000'000, news);
    std::vector<std::string> texts;
    for (const KeyEvent& event : news.events)
        texts.push_back(std::to_string(event.db) + ":" + event.key + " " + std::string(event.name));
    return texts;
}

using Events = std::vector<std::string>;

TEST(EventNames, AKeyIsNewOnce) {
    EXPECT_EQ(events_of({"rpush", "l", "a"}, {{What::added, 0, "l"}}), (Events{"0:l new", "0:l rpush"}));
    EXPECT_EQ(events_of({"rpush", "l", "a"}, {{What::changed, 0, "l"}}), (Events{"0:l rpush"}));
}

TEST(EventNames, TakingTheLastElementIsADeletionToo) {
    EXPECT_EQ(events_of({"spop", "s"}, {{What::removed, 0, "s"}}), (Events{"0:s spop", "0:s del"}));
    EXPECT_EQ(events_of({"sinterstore", "d", "a", "b"}, {{What::removed, 0, "d"}}), (Events{"0:d del"}));
}

TEST(EventNames, AnExpiryIsToldBehindTheValue) {
    EXPECT_EQ(events_of({"SET", "k", "v", "nx", "PX", "5"}, {{What::added, 0, "k"}}),
              (Events{"0:k new", "0:k set", "0:k expire"}));
    EXPECT_EQ(events_of({"SET", "ex", "px"}, {{What::changed, 0, "ex"}}),
              (Events{"0:ex overwritten", "0:ex set"}));
}

TEST(EventNames, ReplacingAValueReportsItsOverwrite) {
    const std::vector<KeyChange> retyped = {
        {.what = What::changed, .db = 0, .key = "d", .changes_type = true}};
    EXPECT_EQ(events_of({"sunionstore", "d", "s"}, retyped),
              (Events{"0:d overwritten", "0:d type_changed", "0:d sunionstore"}));
    EXPECT_EQ(events_of({"restore", "d", "0", "payload", "replace"}, retyped),
              (Events{"0:d new", "0:d restore", "0:d overwritten", "0:d type_changed"}));
    EXPECT_EQ(events_of({"append", "d", "x"}, {{What::changed, 0, "d"}}), (Events{"0:d append"}));
}

TEST(EventNames, TheTargetOfAMoveComesFirst) {
    EXPECT_EQ(
        events_of({"lmove", "a", "b", "left", "right"}, {{What::removed, 0, "a"}, {What::added, 0, "b"}}),
        (Events{"0:b new", "0:b rpush", "0:a lpop", "0:a del"}));
    EXPECT_EQ(events_of({"lmove", "a", "a", "left", "right"}, {{What::changed, 0, "a"}}),
              (Events{"0:a rpush", "0:a lpop"}));
    EXPECT_EQ(events_of({"move", "k", "3"}, {{What::added, 3, "k"}, {What::removed, 0, "k"}}),
              (Events{"3:k new", "0:k move_from", "3:k move_to"}));
}

TEST(EventNames, SubcommandsHaveTheirContainersName) {
    EXPECT_EQ(events_of({"xgroup", "create", "x", "g", "0"}, {{What::changed, 0, "x"}}),
              (Events{"0:x xgroup-create"}));
}

TEST(EventNames, FieldsThatExpireAtOnceAreDeleted) {
    const std::vector<KeyChange> changed = {{What::changed, 0, "h"}};
    EXPECT_EQ(events_of({"hexpire", "h", "0", "fields", "1", "a"}, changed), (Events{"0:h hdel"}));
    EXPECT_EQ(events_of({"hpexpireat", "h", "1700000000000", "fields", "1", "a"}, changed),
              (Events{"0:h hdel"}));
    EXPECT_EQ(events_of({"hexpireat", "h", "1700000001", "fields", "1", "a"}, changed),
              (Events{"0:h hexpire"}));
}

TEST(EventNames, AHashGoesWithItsLastField) {
    EXPECT_EQ(events_of({"get", "h"}, {{What::last_field_expired, 0, "h"}}),
              (Events{"0:h hexpired", "0:h del"}));
}

TEST(EventNames, WhatExpiredStaysToldWhenTheCommandRunsAnew) {
    KeyNews news;
    news.changes = {{What::expired, 0, "a"}, {What::added, 0, "b"}};
    news.take_back();
    ASSERT_EQ(news.changes.size(), 1);
    EXPECT_EQ(news.changes[0].key, "a");
}

}  // namespace
}  // namespace torc
