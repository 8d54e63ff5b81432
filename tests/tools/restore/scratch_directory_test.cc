#include "tools/restore/scratch_directory.h"

#include "tests/tools/restore/logged_node.h"

namespace torc {
namespace {

TEST(ScratchDirectory, RemovesOnlyWhatKilledRestoresHaveLeft) {
    Disk& disk = posix_disk();
    const auto parent = test_scratch();
    const std::string killed = parent->path() + "/torc-restore-killed";
    const std::string foreign = parent->path() + "/torc-restore-my-own";
    ASSERT_TRUE(disk.make_directory(killed) && disk.create(killed + "/SCRATCH") &&
                disk.make_directory(foreign));

    const auto running = ScratchDirectory::make(parent->path()).value();
    const std::string ended = ScratchDirectory::make(parent->path()).value()->path();
    EXPECT_FALSE(disk.exists(killed));
    EXPECT_FALSE(disk.exists(ended));
    EXPECT_TRUE(disk.exists(foreign));
    EXPECT_TRUE(disk.exists(running->path()));
}

}  // namespace
}  // namespace torc
