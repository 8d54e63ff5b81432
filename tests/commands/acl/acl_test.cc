#include <gtest/gtest.h>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"

namespace torc::testing {
namespace {

constexpr std::string_view kHashOfAbc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

class AclTest : public ConnectedCommands {};

TEST_F(AclTest, TheOneUser) {
    EXPECT_EQ(run("ACL WHOAMI"), bulk("default"));
    EXPECT_EQ(run("ACL USERS"), "*1\r\n" + bulk("default"));
    EXPECT_EQ(run("ACL LIST"), "*1\r\n" + bulk("user default on nopass ~* &* +@all"));
    EXPECT_EQ(run("ACL GETUSER default"), "*12\r\n" + bulk("flags") + "*2\r\n" + bulk("on") + bulk("nopass") +
                                              bulk("passwords") + "*0\r\n" + bulk("commands") +
                                              bulk("+@all") + bulk("keys") + bulk("~*") + bulk("channels") +
                                              bulk("&*") + bulk("selectors") + "*0\r\n");
    EXPECT_EQ(run("ACL GETUSER nosuch"), kNull);
}

TEST_F(AclTest, ThePasswordIsShownAsItsHash) {
    here.user_table.set_default_password("abc");
    EXPECT_EQ(run("ACL LIST"),
              "*1\r\n" + bulk("user default on #" + std::string(kHashOfAbc) + " ~* &* +@all"));
    const std::string user = run("ACL GETUSER default");
    EXPECT_NE(user.find(bulk("passwords") + "*1\r\n" + bulk(kHashOfAbc)), std::string::npos);
    EXPECT_EQ(user.find("nopass"), std::string::npos);
}

TEST_F(AclTest, RulesMayNameWhatOnlyRedisHas) {
    const std::string rules = "+@all -pfdebug -@array -cluster|syncslots -trimslots";
    EXPECT_EQ(run("ACL SETUSER eve on " + rules), kOk);
    EXPECT_NE(run("ACL LIST").find(rules), std::string::npos);
    EXPECT_EQ(run("ACL DRYRUN eve CLUSTER SLOTS"), kOk);
    EXPECT_NE(run("ACL SETUSER eve -flushal"), kOk);
}

TEST_F(AclTest, AUserMayDoWhatTheRulesSay) {
    EXPECT_EQ(run("ACL SETUSER eve on >pw +get +@list -lpush ~a* %R~r* &c"), kOk);
    const auto may = [&](std::string_view line) { return run("ACL DRYRUN eve " + std::string(line)) == kOk; };
    EXPECT_TRUE(may("GET a"));
    EXPECT_TRUE(may("GET r"));
    EXPECT_FALSE(may("GET x"));
    EXPECT_FALSE(may("SET a 1"));
    EXPECT_TRUE(may("RPUSH a 1"));
    EXPECT_FALSE(may("RPUSH r 1"));
    EXPECT_FALSE(may("LPUSH a 1"));
    EXPECT_EQ(run("ACL DRYRUN eve SET a 1"), bulk("User eve has no permissions to run the 'set' command"));
    EXPECT_EQ(run("ACL DRYRUN eve GET x"), bulk("User eve has no permissions to access the 'x' key"));
}

TEST_F(AclTest, ASelectorAllowsAWholeCommandOrNothing) {
    EXPECT_EQ(run("ACL SETUSER eve +get ~a (+set ~b) (+config|get)"), kOk);
    EXPECT_EQ(run("ACL DRYRUN eve SET b 1"), kOk);
    EXPECT_NE(run("ACL DRYRUN eve SET a 1"), kOk);
    EXPECT_EQ(run("ACL DRYRUN eve CONFIG GET x"), kOk);
    EXPECT_NE(run("ACL DRYRUN eve CONFIG SET x y"), kOk);
}

TEST_F(AclTest, WrongRulesChangeNothing) {
    run("ACL SETUSER eve on +get");
    const std::string before = run("ACL GETUSER eve");
    for (const char* rules : {"+set nonsense", "+set +nosuch", "+set +@nosuch", "+set %X~a", "+set #abc", "+set <pw",
                              "+set (+get", "+set ~* ~a", "+set &* &a", "+set +config|nosuch"})
        EXPECT_TRUE(run(std::string("ACL SETUSER eve ") + rules).starts_with("-ERR")) << rules;
    EXPECT_EQ(run("ACL GETUSER eve"), before);
}

TEST_F(AclTest, OnlyTheRightPasswordOfAUserWhoIsOnWillDo) {
    run("ACL SETUSER eve on >one >two");
    EXPECT_EQ(run("AUTH eve two"), kOk);
    EXPECT_EQ(run("ACL WHOAMI"), bulk("eve"));
    run("ACL SETUSER eve <two");
    EXPECT_TRUE(run("AUTH eve two").starts_with("-WRONGPASS"));
    run("ACL SETUSER eve off");
    EXPECT_TRUE(run("AUTH eve one").starts_with("-WRONGPASS"));
    EXPECT_NE(run("ACL LOG").find(bulk("auth")), std::string::npos);
    EXPECT_EQ(run("ACL LOG reset"), kOk);
    EXPECT_EQ(run("ACL LOG"), "*0\r\n");
}

TEST_F(AclTest, WhoIsRemovedIsClosed) {
    ClientState other;
    other.id = 8;
    here.fake_clients.all.push_back(&other);
    run("ACL SETUSER eve on nopass");
    run("AUTH eve x");
    other.user = client.user;
    EXPECT_EQ(run("ACL DELUSER eve nobody"), integer(1));
    EXPECT_EQ(here.fake_clients.killed, std::vector<uint64_t>{other.id});
    EXPECT_TRUE(client.close_after_reply);
    EXPECT_EQ(run("ACL DELUSER default"), "-ERR The 'default' user cannot be removed\r\n");
    for (const char* line : {"ACL LOAD", "ACL SAVE"})
        EXPECT_TRUE(run(line).starts_with("-ERR This Redis instance is not configured to use an ACL file."));
}

TEST_F(AclTest, RulesApplyToSingleSearchCommands) {
    for (const std::string rules : {"+@all -ft.dropindex +ft.spellcheck", "-@all +ft.info"}) {
        ASSERT_EQ(run("ACL SETUSER app " + rules), "+OK\r\n");
        EXPECT_EQ(run("ACL DRYRUN app FT.INFO index"), "+OK\r\n") << rules;
        EXPECT_TRUE(run("ACL DRYRUN app FT.DROPINDEX index").contains("no permissions")) << rules;
    }
}

TEST_F(AclTest, CategoriesAndTheirCommands) {
    EXPECT_TRUE(run("ACL CAT").starts_with("*24\r\n$8\r\nkeyspace\r\n"));
    EXPECT_NE(run("ACL CAT bitmap").find(bulk("setbit")), std::string::npos);
    EXPECT_NE(run("ACL CAT search").find(bulk("ft.search")), std::string::npos);
    EXPECT_NE(run("ACL CAT Dangerous").find(bulk("acl|setuser")), std::string::npos);
    EXPECT_EQ(run("ACL CAT nosuch"), "-ERR Unknown category 'nosuch'\r\n");
}

TEST_F(AclTest, EveryCommandMayRun) {
    EXPECT_EQ(run("ACL DRYRUN default GET k"), kOk);
    EXPECT_EQ(run("ACL DRYRUN default CONFIG GET k"), kOk);
    EXPECT_EQ(run("ACL DRYRUN default get"), "-ERR wrong number of arguments for 'get' command\r\n");
    EXPECT_EQ(run("ACL DRYRUN default nosuch"), "-ERR Command 'nosuch' not found\r\n");
    EXPECT_EQ(run("ACL DRYRUN a GET k"), "-ERR User 'a' not found\r\n");
}

TEST_F(AclTest, PasswordsByChance) {
    EXPECT_TRUE(run("ACL GENPASS").starts_with("$64\r\n"));
    EXPECT_NE(run("ACL GENPASS"), run("ACL GENPASS"));
    EXPECT_TRUE(run("ACL GENPASS 5").starts_with("$2\r\n"));
    EXPECT_TRUE(run("ACL GENPASS 4096").starts_with("$1024\r\n"));
    for (const char* line : {"ACL GENPASS 0", "ACL GENPASS 4097"})
        EXPECT_TRUE(run(line).starts_with("-ERR ACL GENPASS argument must be")) << line;
}

}  // namespace
}  // namespace torc::testing
