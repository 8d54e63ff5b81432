#include "export/backup_setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "commands/acl/user_table.h"
#include "rdb/function_payload.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

NodeSetup some_setup() {
    return {{{"app", "on nopass ~app:* resetchannels -@all +get"}}, {{"key-policy", "lock: strict=yes"}}};
}

TEST(BackupSetup, ANoteGivesItsSetupAndLeavesTheRest) {
    const std::string functions = dump_functions({}, true),
                      whole = encode_setup_note(some_setup()) + functions;
    std::string_view note = whole;
    EXPECT_EQ(take_setup_note(note), some_setup());
    EXPECT_EQ(note, functions);
    EXPECT_EQ(take_setup_note(note), std::nullopt) << "as in a note of an earlier release";
    EXPECT_EQ(note, functions);
    for (size_t size = 0; size < whole.size() - functions.size(); ++size) {
        std::string_view cut = std::string_view(whole).substr(0, size);
        EXPECT_EQ(take_setup_note(cut), std::nullopt) << size;
    }
}

TEST(BackupSetup, TheUserDefaultCountsOnceItIsRestricted) {
    UserTable users;
    EXPECT_TRUE(users_of_setup(users).empty());
    for (const char* rule : {">secret", "off", "-flushall", "resetkeys"}) {
        UserTable changed;
        ASSERT_EQ(changed.set(kDefaultUser, {rule}), std::nullopt);
        EXPECT_EQ(users_of_setup(changed).size(), 1U) << rule;
    }
}

TEST(BackupSetup, AFileHasTheRingAndShowsDamage) {
    SimDisk disk(1);
    ASSERT_TRUE(disk.make_directory("data"));
    EXPECT_EQ(load_setup_file(disk, "data", kBackupSetupName).error().kind, ErrorKind::not_found);
    for (const RingState& ring : {RingState(), found_ring(7, 3, {5, "dc", "rack", 16})}) {
        const SetupFile file{some_setup(), 5, ring};
        ASSERT_TRUE(store_setup_file(disk, "data", kBackupSetupName, file));
        EXPECT_EQ(load_setup_file(disk, "data", kBackupSetupName).value(), file);
    }
    disk.flip_bit("data/backup-setup", 20, 0);
    EXPECT_THAT(load_setup_file(disk, "data", kBackupSetupName).error().message,
                testing::HasSubstr("data/backup-setup is damaged"));
}

}  // namespace
}  // namespace torc
