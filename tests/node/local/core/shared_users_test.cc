#include "node/local/core/shared_users.h"

#include <gmock/gmock.h>

#include "base/config/config.h"
#include "commands/acl/user_table.h"
#include "commands/clients.h"
#include "commands/node_view.h"
#include "node/local/clients/client_registry.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using testing::IsEmpty;
using testing::Not;

/// A node's users, and its book.
struct Place {
    Place(Clients& clients, Disk& disk, const Clock& clock, std::string directory,
          std::string_view requirepass, const std::string& policy)
        : book(configure(requirepass, policy), config, clients, disk, clock, std::move(directory)) {
        EXPECT_TRUE(book.open());
        EXPECT_TRUE(book.commit_with_configuration());
    }
    UserTable& configure(std::string_view requirepass, const std::string& policy) {
        EXPECT_TRUE(config.load({"--requirepass", std::string(requirepass), "--maxmemory-policy", policy}));
        users.set_default_password(requirepass);
        return users;
    }
    /// Returns those of the passwords a, b and c that `default` accepts.
    std::string passwords() const {
        std::string accepted;
        for (const char* password : {"a", "b", "c"})
            if (users.find(kDefaultUser)->accepts(password)) accepted += password;
        return accepted;
    }
    void set(std::string_view name, const std::vector<std::string>& words) {
        EXPECT_FALSE(users.set(name, words));
    }
    void config_set(const std::string& name, const std::string& value) {
        EXPECT_TRUE(config.set({{name, value}}));
        EXPECT_TRUE(book.commit_with_configuration());
    }
    std::string policy() const { return config.text("maxmemory-policy"); }
    std::string rules(std::string_view name) const {
        const auto found = users.find(name);
        return found == nullptr ? "none" : found->describe();
    }

    Config config;
    UserTable users;
    SharedUsers book;
};

class SharedUsersTest : public ClusterFixture {
  protected:
    void SetUp() override {
        start_node();
        for (const char* name : {"a", "b", "c"}) places.push_back(place(name));
    }
    std::unique_ptr<Place> place(const std::string& name, std::string_view requirepass = "",
                                 const std::string& policy = "noeviction") {
        EXPECT_TRUE(disk->make_directory(name));
        return std::make_unique<Place>(node->view().clients(), *disk, clock, name, requirepass, policy);
    }
    void restart(std::unique_ptr<Place>& one, const std::string& name, std::string_view requirepass,
                 const std::string& policy = "noeviction") {
        EXPECT_TRUE(one->book.commit_with_configuration());
        clock.advance_ms(1);
        one = place(name, requirepass, policy);
        clock.advance_ms(1);
    }
    /// Until nobody has anything to say.
    void talk(Place& one, Place& other) {
        std::string word = one.book.take_updates(true);
        for (Place* listener = &other; !word.empty(); listener = listener == &other ? &one : &other)
            word = listener->book.merge(word);
    }

    std::vector<std::unique_ptr<Place>> places;
};

TEST_F(SharedUsersTest, AChangeReachesAllAndTheLatestWins) {
    Place &a = *places[0], &b = *places[1];
    a.set("ann", {"on", ">secret", "~app:*", "+get"});
    const std::string news = a.book.take_updates(false);
    EXPECT_THAT(news, Not(IsEmpty()));
    EXPECT_EQ(b.book.merge(news), "") << "nothing to add";
    EXPECT_EQ(b.rules("ann"), a.rules("ann"));
    EXPECT_EQ(a.book.take_updates(false), "") << "said once";

    clock.advance_ms(1);
    b.set("ann", {"+set"});
    talk(b, a);
    EXPECT_EQ(a.rules("ann"), b.rules("ann"));
    EXPECT_NE(a.rules("ann").find("+set"), std::string::npos);
}

TEST_F(SharedUsersTest, WhoWasAwayHearsOfItAlsoOfARemoval) {
    Place &a = *places[0], &b = *places[1], &c = *places[2];
    a.set("ann", {"on", "nopass"});
    talk(a, b), talk(a, c);
    clock.advance_ms(1);
    EXPECT_TRUE(a.users.remove("ann"));
    b.set("ben", {"on"});
    talk(a, b);
    EXPECT_EQ(b.rules("ann"), "none");
    talk(c, b);  // c greets with an old book
    EXPECT_EQ(c.rules("ann"), "none");
    EXPECT_EQ(c.rules("ben"), a.rules("ben"));
}

TEST_F(SharedUsersTest, WhatTheConfigurationSaysIsEachNodesOwn) {
    Place &a = *places[0], &b = *places[1];
    a.users.set_default_password("secret");
    talk(a, b);
    EXPECT_TRUE(b.users.find(kDefaultUser)->needs_no_password());
}

TEST_F(SharedUsersTest, TheFileFromBeforeARewriteUndoesNoCommand) {
    places[0]->set(kDefaultUser, {">b"});
    places[0]->set("ann", {"on", ">secret"});
    places[0]->users.mark_as_written();
    talk(*places[0], *places[1]);
    restart(places[0], "a", "");
    talk(*places[0], *places[1]);
    for (const Place* one : {places[0].get(), places[1].get()}) {
        EXPECT_EQ(one->passwords(), "b");
        EXPECT_NE(one->rules("ann"), "none");
    }
    restart(places[0], "a", "c");
    EXPECT_EQ(places[0]->passwords(), "c") << "a real edit still wins";
}

TEST_F(SharedUsersTest, ConfigSetRequirepassReachesAllAndOutlastsTheOldFile) {
    auto one = place("one", "a"), two = place("two", "a");
    one->config_set("requirepass", "b");
    talk(*two, *one);
    restart(one, "one", "a");
    restart(two, "two", "a");
    for (const Place* node : {one.get(), two.get()}) {
        EXPECT_EQ(node->passwords(), "b");
        EXPECT_EQ(node->config.text("requirepass"), "b");
    }
}

TEST_F(SharedUsersTest, OfConfigSetAndAclSetuserTheLaterWinsAlsoAfterARestart) {
    auto one = place("one", "a"), two = place("two", "a");
    one->config_set("requirepass", "b");
    one->set(kDefaultUser, {"resetpass", ">c"});
    talk(*one, *two);
    restart(two, "two", "a");
    EXPECT_EQ(two->passwords(), "c");
    two->config_set("requirepass", "b");
    talk(*two, *one);
    EXPECT_EQ(one->passwords(), "b");
}

TEST_F(SharedUsersTest, ConfigSetOfTheValueThatANodeHasEndsTheEditsOfOthers) {
    auto one = place("one", "a"), two = place("two", "a");
    one->config_set("requirepass", "a");
    one->config_set("maxmemory-policy", "noeviction");
    restart(two, "two", "b", "allkeys-lru");
    talk(*one, *two);
    EXPECT_EQ(two->passwords() + two->policy(), "ballkeys-lru");
    one->config_set("requirepass", "a");
    one->config_set("maxmemory-policy", "noeviction");
    talk(*one, *two);
    EXPECT_EQ(two->passwords() + two->policy(), "anoeviction");
}

TEST_F(SharedUsersTest, OnlySharedDirectivesTravelAndTheirHooksRun) {
    Place &a = *places[0], &b = *places[1];
    int calls = 0;
    b.config.on_change("maxmemory-policy", [&]() -> Result<void> {
        ++calls;
        return {};
    });
    a.config_set("MAXMEMORY-POLICY", "AllKeys-LRU");
    a.config_set("hash-max-ziplist-value", "1kb");
    a.config_set("timeout", "7");
    talk(a, b);
    EXPECT_EQ(b.policy(), "allkeys-lru");
    EXPECT_EQ(calls, 1);
    EXPECT_EQ(b.config.live.hash_listpack_value_bytes, 1024);
    EXPECT_EQ(b.config.text("timeout"), "0");
    EXPECT_EQ(b.book.take_updates(false), "") << "what a node adopts is no change of its own";
}

TEST_F(SharedUsersTest, AnEditedDirectiveHoldsOnEachNodeThatHasItAlsoOnANewOne) {
    Place& b = *places[1];
    b.config_set("maxmemory-policy", "allkeys-lru");
    talk(b, *places[0]);
    restart(places[0], "a", "", "volatile-ttl");
    talk(b, *places[0]);
    EXPECT_EQ(places[0]->policy(), "volatile-ttl");
    EXPECT_EQ(b.policy(), "allkeys-lru");
    restart(places[0], "a", "", "volatile-ttl");
    EXPECT_EQ(places[0]->policy(), "volatile-ttl");

    const auto edited = place("edited", "", "volatile-ttl"), other = place("other", "", "allkeys-lfu");
    talk(*edited, b), talk(*other, b);
    EXPECT_EQ(edited->policy(), "volatile-ttl");
    EXPECT_EQ(other->policy(), "allkeys-lru");
}

TEST_F(SharedUsersTest, ANodeThatHearsLateOfARevocationClosesTheConnectionsSince) {
    Place &a = *places[0], &b = *places[1];
    const auto open_connections = [&] {
        int count = 0;
        node->view().clients().for_each([&](ClientState& client) { count += client.close_asap ? 0 : 1; });
        return count;
    };
    pass_ms(10);
    connect()("PING");
    a.config_set("requirepass", "a");
    pass_ms(2000);
    connect()("PING");
    const int before = open_connections();
    talk(a, b);
    EXPECT_EQ(open_connections(), before - 1);

    a.set(kDefaultUser, {">b"});
    EXPECT_TRUE(a.book.commit_with_configuration());
    pass_ms(2000);
    connect()("PING");
    talk(a, b);
    EXPECT_EQ(open_connections(), before) << "a further password revokes none";
}

TEST_F(SharedUsersTest, TheBookOutlivesTheProcess) {
    Place& a = *places[0];
    EXPECT_FALSE(a.book.begin_store());
    a.set("ann", {"on", "~x*"});
    (void)a.book.take_updates(false);
    EXPECT_TRUE(a.book.begin_store());
    EXPECT_FALSE(a.book.begin_store()) << "one at a time";
    a.book.store();
    EXPECT_FALSE(a.book.begin_store());
    EXPECT_EQ(place("a")->rules("ann"), a.rules("ann"));
}

TEST_F(SharedUsersTest, AnEditMadeWhileDownWinsOverAChangeThatTheNodeMissed) {
    auto one = place("one", "a"), two = place("two", "a");
    one->set("default", {"resetpass", ">c"});
    (void)one->book.take_updates(false);
    restart(two, "two", "b");
    talk(*one, *two);
    EXPECT_EQ(one->passwords(), "c");
    EXPECT_EQ(two->passwords(), "b");
}

TEST_F(SharedUsersTest, ALaterCommandWinsOverAnEditThatItsNodeHasNotHeardOf) {
    auto one = place("one", "a"), two = place("two", "a");
    restart(two, "two", "b");
    one->set("default", {"resetpass", ">c"});
    talk(*one, *two);
    EXPECT_EQ(two->passwords(), "c");
}

TEST_F(SharedUsersTest, ACommandCanReturnToThePasswordThatAnEditReplaced) {
    auto one = place("one", "a"), two = place("two", "a");
    one->set("default", {"-flushall"});
    talk(*one, *two);
    restart(one, "one", "b");
    restart(two, "two", "b");
    talk(*one, *two);
    one->set("default", {"resetpass", ">a"});
    talk(*one, *two);
    EXPECT_EQ(two->passwords(), "a");
    restart(two, "two", "b");
    EXPECT_EQ(two->passwords(), "a");
}

TEST_F(SharedUsersTest, EachEditCountsAlsoOneBackToAnEarlierPassword) {
    auto one = place("one", "a");
    one->set("default", {"resetpass", ">c"});
    for (const char* password : {"b", "a", "b", "c"}) {
        restart(one, "one", password);
        EXPECT_EQ(one->passwords(), password);
        restart(one, "one", password);
        EXPECT_EQ(one->passwords(), password);
    }
}

TEST_F(SharedUsersTest, RemovingRequirepassDoesNotOpenALockedUser) {
    auto one = place("one", "a");
    one->set("default", {"resetpass"});
    restart(one, "one", "");
    EXPECT_EQ(one->passwords(), "");
}

TEST_F(SharedUsersTest, GarbageChangesNothing) {
    Place &a = *places[0], &b = *places[1];
    a.set("ann", {"on"});
    const std::string news = a.book.take_updates(false);
    for (size_t size = 0; size < news.size(); ++size) (void)b.book.merge(news.substr(0, size));
    EXPECT_EQ(b.rules("ann"), "none");
}

TEST_F(SharedUsersTest, NodesTellEachOtherWithoutWaitingForATick) {
    stop_cluster();
    start_cluster({kB});
    (void)all_sent_to(kB);
    connect()("ACL SETUSER ann on nopass ~* +@all");
    auto sent = all_sent_to(kB);
    std::erase_if(sent, [](const Sent& one) { return one.kind != BusKind::users; });
    ASSERT_EQ(sent.size(), 1u);
    EXPECT_NE(sent[0].body.find("ann"), std::string::npos);
}

TEST_F(SharedUsersTest, ANodeThatConnectsGetsTheUsersAtOnce) {
    stop_cluster();
    start_cluster({kB});
    connect()("ACL SETUSER ann on");
    link(kB, false);
    settle();
    EXPECT_THAT(all_sent_to(kB, false),
                testing::Contains(testing::Field(&Sent::body, testing::HasSubstr("ann"))));
}

TEST_F(SharedUsersTest, ConfigSetRepliesOnceTheLiveNodesHaveTheChange) {
    stop_cluster();
    start_cluster({kB});
    (void)all_sent_to(kB);
    EXPECT_EQ(connect()("CONFIG SET requirepass tiger"), "");
    const auto sent = all_sent_to(kB);
    const auto change = std::ranges::find(sent, BusKind::users, &Sent::kind);
    const auto question = std::ranges::find(sent, BusKind::forward, &Sent::kind);
    ASSERT_TRUE(change < question && question != sent.end());
    EXPECT_THAT(change->body, testing::HasSubstr("requirepass"));
}

}  // namespace
}  // namespace torc
