#include "commands/acl/admin_passwords.h"

#include <gtest/gtest.h>

#include "base/hashing/sha.h"
#include "commands/acl/user_table.h"

namespace torc {
namespace admin_passwords_test {

/// `lines`: a name and its rules each. Returns which of the passwords a, b and c count, in order, or "open".
std::string counted(const std::vector<std::string>& lines) {
    UserTable users;
    for (const std::string& line : lines) {
        const std::vector<std::string> words = split_rules(line);
        EXPECT_FALSE(users.set(words[0], {words.begin() + 1, words.end()})) << line;
    }
    const AdminPasswords found = admin_passwords(users);
    std::string text = found.is_open ? "open" : "";
    for (const std::string& hash : found.hashes)
        for (const char* password : {"a", "b", "c"})
            if (hash == sha256_hex(password)) text += password;
    return text;
}

TEST(AdminPasswords, AreThoseOfEnabledUsersWhoMayChangeUsers) {
    EXPECT_EQ(counted({"default >a"}), "a");
    EXPECT_EQ(counted({"default >b", "admin on >a >b +acl", "app on >c +@all -@admin"}), "ba");
    EXPECT_EQ(counted({"default >a off", "admin on >b +@all"}), "b");
    EXPECT_EQ(counted({"default -@admin", "admin on >b +@all"}), "b");
}

TEST(AdminPasswords, WithoutSuchAUserOnlyADefaultUserWithAllKeysCounts) {
    EXPECT_EQ(counted({"default >a -@dangerous", "app on >b +get", "gone off >c +@all"}), "a");
    EXPECT_EQ(counted({"default >a -@admin resetkeys ~app:*"}), "");
    EXPECT_EQ(counted({"default >a -@all +@read"}), "");
    EXPECT_EQ(counted({"default off", "app on >b ~app:* +@all -@admin"}), "");
    EXPECT_EQ(counted({"default -@admin", "app on >b ~* +@all -@admin"}), "");
}

TEST(AdminPasswords, ANodeIsOpenOnlyIfClientsNeedNoPassword) {
    EXPECT_EQ(counted({}), "open");
    EXPECT_EQ(counted({"admin on >a +@all"}), "open");
    EXPECT_EQ(counted({"default -@admin"}), "open");
    EXPECT_EQ(counted({"default off"}), "");
    EXPECT_EQ(counted({"default resetpass"}), "");
}

}  // namespace admin_passwords_test
}  // namespace torc
