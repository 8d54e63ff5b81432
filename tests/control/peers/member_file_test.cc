#include "control/peers/member_file.h"

#include <gtest/gtest.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

struct DeferringHost final : WorkerHost {
    void post(std::function<void()>) override {}
    void run_blocking(std::function<void()> task) override { tasks.push_back(std::move(task)); }

    std::vector<std::function<void()>> tasks;
};

TEST(MemberFile, IsWrittenInTheBackgroundAndAgainAfterAnyFailure) {
    for (uint64_t nth = 1;; ++nth) {
        SimDisk disk;
        ASSERT_TRUE(disk.make_directory("data"));
        DeferringHost host;
        MemberFile file(disk, "data");
        const uint64_t before = disk.operations();
        disk.fail_at(before + nth, ErrorKind::io, false);
        EXPECT_TRUE(file.save(host, {}));
        EXPECT_FALSE(file.save(host, {}));
        EXPECT_EQ(disk.operations(), before);
        host.tasks.at(0)();
        const bool has_failed = disk.operations() >= before + nth;
        EXPECT_TRUE(file.save(host, {}));
        if (host.tasks.size() == 2) host.tasks.back()();
        EXPECT_TRUE(disk.exists("data/cluster-members"));
        if (has_failed) continue;
        EXPECT_EQ(host.tasks.size(), 1U);
        break;
    }
}

}  // namespace
}  // namespace torc
