#include "engine/log/reserved_disk.h"

#include <gtest/gtest.h>

#include <string>

#include "sim/sim_disk.h"
#include "tests/engine/disk_with_few_inodes.h"

namespace torc {
namespace {

constexpr uint64_t kReserve = 10'000;

Result<void> write(File& file, uint64_t offset, uint64_t size) {
    const std::string bytes(size, 'x');
    const std::string_view piece = bytes;
    return file.write_at(offset, {&piece, 1});
}

struct ReservedDiskTest : ::testing::Test {
    ReservedDiskTest() {
        EXPECT_TRUE(real.make_directory("data"));
        EXPECT_TRUE(disk.reserve(kReserve));
    }

    SimDisk real;
    ReservedDisk disk{real, "data"};
};

TEST_F(ReservedDiskTest, AFullDiskTakesAsMuchAsWasPutBy) {
    auto file = disk.create("data/a");
    ASSERT_TRUE(file);
    real.set_capacity(real.used_bytes());
    EXPECT_TRUE(write(**file, 0, 6'000));
    EXPECT_EQ(disk.reserved_bytes(), 0u);
    EXPECT_TRUE(write(**file, 6'000, 4'000));
    const auto beyond = write(**file, 10'000, 1);
    ASSERT_FALSE(beyond);
    EXPECT_EQ(beyond.error().kind, ErrorKind::no_space);
}

TEST_F(ReservedDiskTest, AProgramThatTakesAllFreeSpaceGetsOnlyHalfEachTime) {
    ASSERT_TRUE(disk.reserve(64 << 10));
    const auto file = disk.create("data/a").value();
    for (uint64_t i = 0; i < 4; ++i) {
        real.set_capacity(real.used_bytes());
        EXPECT_TRUE(write(*file, 100 * i, 100));
        EXPECT_EQ(disk.reserved_bytes(), (32U << 10) >> i);
    }
}

TEST_F(ReservedDiskTest, SpareInodesGoToTheDirectoryItselfAndNotToBackups) {
    ASSERT_TRUE(disk.reserve_inodes());
    ASSERT_TRUE(disk.release());
    ASSERT_TRUE(disk.make_directory("data/backups"));
    DiskWithFewInodes exhausted(real, 0);
    ReservedDisk next(exhausted, "data");
    EXPECT_FALSE(next.create("data/backups/a"));
    EXPECT_TRUE(next.create("data/a"));
    EXPECT_TRUE(next.reserve(kReserve));
    EXPECT_EQ(next.spare_inodes(), ReservedDisk::kSpareInodes - 2);
    EXPECT_FALSE(next.reserve_inodes());
    exhausted.free_inodes = 2;
    EXPECT_TRUE(next.reserve_inodes());
}

TEST_F(ReservedDiskTest, OtherErrorsLeaveItAlone) {
    auto file = disk.create("data/a");
    ASSERT_TRUE(file);
    real.fail_at(real.operations() + 1, ErrorKind::io, false);
    EXPECT_FALSE(write(**file, 0, 1));
    EXPECT_EQ(disk.reserved_bytes(), kReserve);
}

TEST_F(ReservedDiskTest, AnEarlierRunsReserveIsTakenOver) {
    ReservedDisk next(real, "data");
    EXPECT_EQ(next.reserved_bytes(), kReserve);
    EXPECT_TRUE(next.release());
    EXPECT_FALSE(next.release());
    EXPECT_FALSE(real.exists("data/" + std::string(kReserveName)));
}

TEST_F(ReservedDiskTest, ItIsMadeAgainWhenThereIsRoom) {
    ASSERT_TRUE(disk.release());
    real.set_capacity(real.used_bytes());
    EXPECT_FALSE(disk.reserve(kReserve));
    EXPECT_EQ(disk.reserved_bytes(), 0u);
    real.clear_faults();
    EXPECT_TRUE(disk.reserve(kReserve));
    EXPECT_EQ(disk.reserved_bytes(), kReserve);
}

}  // namespace
}  // namespace torc
