#include "rdb/rdb_draft.h"

#include <gtest/gtest.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

bool replace_by_draft(Disk& disk) {
    RdbDraft draft(disk, "out/draft");
    return draft.begin("out/file", Readers::owner) && draft.append("ne") && draft.sync() &&
           draft.append("w") && draft.commit("out/file");
}

TEST(RdbDraft, LeavesTheOldFileOrADurableNewOneWhicheverOperationFails) {
    for (uint64_t seed = 1; seed <= 10; ++seed) {
        bool is_committed = false;
        for (uint64_t failing = 1; !is_committed; ++failing) {
            SimDisk disk;
            ASSERT_TRUE(disk.make_directory("out") && replace_file(disk, "out/file", "old"));
            disk.fail_at(disk.operations() + failing, ErrorKind::io, false);
            is_committed = replace_by_draft(disk);
            EXPECT_FALSE(disk.exists("out/draft"));
            disk.power_loss(seed);
            const std::string found = read_file(disk, "out/file").value_or("");
            EXPECT_TRUE(found == "new" || (found == "old" && !is_committed)) << failing << ": " << found;
        }
    }
}

TEST(RdbDraft, AnUnnamedOneIsReadBackAndLeavesNoFileWhicheverOperationFails) {
    std::string read(3, ' ');
    for (uint64_t failing = 1; read != "new"; ++failing) {
        ASSERT_LT(failing, 10U);
        SimDisk disk;
        ASSERT_TRUE(disk.make_directory("out"));
        disk.fail_at(disk.operations() + failing, ErrorKind::io, false);
        if (RdbDraft draft(disk, "out/draft"); draft.begin_unnamed() && draft.append("new")) {
            EXPECT_FALSE(disk.exists("out/draft"));
            (void)draft.read_at(0, read);
        }
        EXPECT_FALSE(disk.exists("out/draft"));
    }
}

}  // namespace
}  // namespace torc
