#include "control/peers/background_file.h"

#include <gtest/gtest.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

struct DeferringHost final : WorkerHost {
    void post(std::function<void()>) override {}
    void run_blocking(std::function<void()> task) override { tasks.push_back(std::move(task)); }

    std::vector<std::function<void()>> tasks;
};

TEST(BackgroundFile, IsWrittenInTheBackgroundAndAgainAfterAnyFailure) {
    for (uint64_t nth = 1;; ++nth) {
        SimDisk disk;
        ASSERT_TRUE(disk.make_directory("data"));
        DeferringHost host;
        BackgroundFile file(disk, "data", "name");
        const uint64_t before = disk.operations();
        disk.fail_at(before + nth, ErrorKind::io, false);
        for (const char* bytes : {"old", "new"}) {
            file.set(bytes);
            file.poll(host, 0);
        }
        EXPECT_EQ(disk.operations(), before);
        EXPECT_FALSE(file.is_synced());
        host.tasks.at(0)();
        const bool has_failed = disk.operations() >= before + nth;
        file.poll(host, BackgroundFile::kRetryMs);
        if (host.tasks.size() == 2) host.tasks.back()();
        EXPECT_TRUE(file.is_synced());
        disk.clear_faults();
        disk.power_loss(nth);
        EXPECT_EQ(file.load().value_or(""), "new");
        if (has_failed) continue;
        EXPECT_EQ(host.tasks.size(), 1U);
        break;
    }
}

}  // namespace
}  // namespace torc
