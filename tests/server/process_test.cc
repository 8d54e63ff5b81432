#include "server/process.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace torc {
namespace {

TEST(Process, ThePidFileHoldsThePidAndGoesWithItsOwner) {
    const std::string path = "/tmp/torc-process-test-" + std::to_string(::getpid()) + ".pid";
    {
        const PidFile file(path);
        int pid = 0;
        std::ifstream(path) >> pid;
        EXPECT_EQ(pid, ::getpid());
    }
    EXPECT_FALSE(std::filesystem::exists(path));
}

TEST(Process, APidFileThatCannotBeWrittenIsNoReasonToStop) {
    const PidFile file("/no/such/directory/torc.pid");
}

/// In a child: root could write everywhere, and can't become root again.
[[noreturn]] void exit_with_verdict_on_a_closed_directory(const std::string& closed) {
    constexpr uid_t kNobody = 65534;
    bool is_told = ::geteuid() != 0 || ::setuid(kNobody) == 0;
    for (const std::string& path : {closed, closed + "/data"}) {
        const Result<void> prepared = prepare_data_directory(path);
        is_told &= !prepared && prepared.error().message.contains("Permission denied. This server runs as user id");
    }
    ::_exit(is_told ? 0 : 1);
}

TEST(Process, ADataDirectoryIsMadeOrRefusedWithItsReason) {
    const std::string place = "/tmp/torc-process-test-" + std::to_string(::getpid());
    ASSERT_TRUE(std::filesystem::create_directory(place));
    EXPECT_TRUE(prepare_data_directory(place + "/new"));
    EXPECT_TRUE(std::filesystem::is_directory(place + "/new"));
    EXPECT_TRUE(prepare_data_directory(place + "/new"));
    EXPECT_FALSE(prepare_data_directory(place + "/misspelt/data"));
    EXPECT_FALSE(std::filesystem::exists(place + "/misspelt"));
    std::ofstream(place + "/file") << "text";
    EXPECT_FALSE(prepare_data_directory(place + "/file"));
    std::filesystem::permissions(place + "/new", std::filesystem::perms::none);
    EXPECT_EXIT(exit_with_verdict_on_a_closed_directory(place + "/new"), testing::ExitedWithCode(0), "");
    std::filesystem::remove_all(place);
}

[[noreturn]] void exit_with_verdict_on_a_small_limit() {
    const rlimit limit{512, 512};
    const bool lowered = ::setrlimit(RLIMIT_NOFILE, &limit) == 0;
    constexpr int64_t kTooMany = 100'000'000'000;
    const int64_t few = make_room_for_files(100).clients;
    const auto [many, data_files] = make_room_for_files(kTooMany);
    // 512 files: a quarter is ours, the rest is theirs; root may have raised the limit, though never so far.
    ::_exit(lowered && few == 100 && many < kTooMany && many >= 384 && data_files >= 64 && data_files <= 512
                ? 0
                : 1);
}

TEST(Process, AHardLimitOnOpenFilesLimitsTheClients) {
    // In a child: a lowered hard limit can't always be raised again.
    EXPECT_EXIT(exit_with_verdict_on_a_small_limit(), testing::ExitedWithCode(0), "");
}

TEST(Process, TheLimitIsRaisedWhereItMayBe) {
    rlimit before{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
    rlimit low{256, before.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &low), 0);
    if (before.rlim_max >= 2048) {
        EXPECT_EQ(make_room_for_files(1000).clients, 1000);
    }
    rlimit after{};
    ::getrlimit(RLIMIT_NOFILE, &after);
    EXPECT_GE(after.rlim_cur, std::min<rlim_t>(before.rlim_max, 1 << 20));
    ::setrlimit(RLIMIT_NOFILE, &before);
}

}  // namespace
}  // namespace torc
