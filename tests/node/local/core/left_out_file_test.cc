#include "node/local/core/left_out_file.h"

#include <gtest/gtest.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

TEST(LeftOutFile, CountsAnItemOnceAcrossRestarts) {
    SimDisk disk;
    ASSERT_TRUE(disk.make_directory("/data"));
    for (int run = 0; run < 2; ++run) {
        LeftOutFile file;
        file.open(disk, "/data");
        ASSERT_TRUE(file.add(5, 1, {"a key", "an index"}));
        ASSERT_TRUE(file.add(1, 0, {"a key"}));
        EXPECT_EQ(file.keys(), 5u);
        EXPECT_EQ(file.others(), 1u);
    }
}

TEST(LeftOutFile, KeepsItsCountsIfAnyOperationFails) {
    for (uint64_t failing = 1;; ++failing) {
        SimDisk disk;
        ASSERT_TRUE(disk.make_directory("/data"));
        LeftOutFile file;
        file.open(disk, "/data");
        disk.fail_at(disk.operations() + failing, ErrorKind::io, false);
        const bool is_written = file.add(1, 0, {"a key"}).has_value();
        file.notice_removal();
        EXPECT_EQ(file.keys(), 1u) << failing;
        if (is_written) break;
    }
}

TEST(LeftOutFile, ADamagedFileStillWarns) {
    SimDisk disk;
    ASSERT_TRUE(disk.make_directory("/data"));
    ASSERT_TRUE(replace_file(disk, "/data/import-left-out", "junk"));
    LeftOutFile file;
    file.open(disk, "/data");
    EXPECT_EQ(file.others(), 1u);
}

}  // namespace
}  // namespace torc
