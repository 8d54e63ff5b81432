#include "stats/shown_words.h"

#include <gtest/gtest.h>

#include <string>

#include "commands/command_table.h"

namespace torc {
namespace {

/// The words that are shown of a line without quotes.
std::string shown(std::string_view line) {
    std::vector<std::string_view> words;
    for (size_t at = 0; at < line.size();) {
        const size_t end = std::min(line.find(' ', at), line.size());
        words.push_back(line.substr(at, end - at));
        at = end + 1;
    }
    const CommandSpec* spec = CommandTable::instance().find(words[0]);
    if (!spec->subcommands.empty()) spec = CommandTable::find_subcommand(*spec, words[1]);
    const ShownWords what(*spec, words);
    std::string text;
    for (const std::string_view word : Args(what)) text += std::string(word) + ' ';
    text.pop_back();
    return text;
}

TEST(ShownWordsTest, PasswordsAreNot) {
    EXPECT_EQ(shown("AUTH secret"), "AUTH (redacted)");
    EXPECT_EQ(shown("auth user secret"), "auth (redacted) (redacted)");
    EXPECT_EQ(shown("CONFIG SET requirepass secret"), "CONFIG SET requirepass (redacted)");
    EXPECT_EQ(shown("config set timeout 1 REQUIREPASS secret hz 10"),
              "config set timeout 1 REQUIREPASS (redacted) hz 10");
    EXPECT_EQ(shown("CONFIG SET requirepass"), "CONFIG SET requirepass");
    EXPECT_EQ(shown("ACL SETUSER user >secret"), "ACL SETUSER (redacted) (redacted)");
}

TEST(ShownWordsTest, HelloKeepsItsOtherWords) {
    EXPECT_EQ(shown("HELLO 3 AUTH user secret SETNAME name"),
              "HELLO 3 AUTH (redacted) (redacted) SETNAME name");
    EXPECT_EQ(shown("HELLO 3 SETNAME name auth user secret"),
              "HELLO 3 SETNAME name auth (redacted) (redacted)");
    EXPECT_EQ(shown("HELLO 3 AUTH secret"), "HELLO 3 AUTH (redacted)");
    EXPECT_EQ(shown("HELLO 3"), "HELLO 3");
}

TEST(ShownWordsTest, AClientNamedAuthDoesNotUncoverThePassword) {
    EXPECT_FALSE(shown("HELLO 3 SETNAME auth AUTH user secret").contains("secret"));
}

TEST(ShownWordsTest, SecretAndUnknownDirectivesAreHidden) {
    for (const std::string name : {"tls-key-file-pass", "tls-client-key-file-pass", "cluster-secret",
                                   "masterauth", "masteruser", "user", "rename-command", "requirepas"})
        EXPECT_EQ(shown("CONFIG SET hz 10 " + name + " x"), "CONFIG SET hz 10 " + name + " (redacted)");
}

TEST(ShownWordsTest, MigrateKeepsAllButItsCredentials) {
    EXPECT_EQ(shown("MIGRATE h 1 auth 0 9 COPY AUTH secret REPLACE"),
              "MIGRATE h 1 auth 0 9 COPY AUTH (redacted) REPLACE");
    EXPECT_EQ(shown("MIGRATE h 1 k 0 9 auth2 user secret KEYS a"),
              "MIGRATE h 1 k 0 9 auth2 (redacted) (redacted) KEYS a");
}

TEST(ShownWordsTest, ACommandInsideAnotherHidesTheSame) {
    EXPECT_EQ(shown("ACL DRYRUN bob AUTH secret"), "ACL DRYRUN bob AUTH (redacted)");
    EXPECT_EQ(shown("TORC.ON id CONFIG SET requirepass x"), "TORC.ON id CONFIG SET requirepass (redacted)");
    EXPECT_EQ(shown("TORC.WITH W all COMMAND GETKEYS MIGRATE h 1 k 0 9 AUTH secret"),
              "TORC.WITH W all COMMAND GETKEYS MIGRATE h 1 k 0 9 AUTH (redacted)");
    EXPECT_EQ(shown("COMMAND GETKEYS SET k v"), "COMMAND GETKEYS SET k v");
}

TEST(ShownWordsTest, EverythingElseIs) {
    EXPECT_EQ(shown("SET requirepass secret"), "SET requirepass secret");
    EXPECT_EQ(shown("CONFIG GET requirepass"), "CONFIG GET requirepass");
    EXPECT_EQ(shown("GET auth"), "GET auth");
}

}  // namespace
}  // namespace torc
