#include "server/data_directory.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/config/config.h"

namespace torc {
namespace {

Result<DataDirectory> prepare_directory_at(const std::string& path) {
    Config config;
    EXPECT_TRUE(config.load({"--dir", path}));
    return DataDirectory::prepare(config);
}

/// In a child: root could write everywhere, and can't become root again.
[[noreturn]] void exit_with_verdict_on_a_closed_directory(const std::string& closed) {
    constexpr uid_t kNobody = 65534;
    bool is_told = ::geteuid() != 0 || ::setuid(kNobody) == 0;
    for (const std::string& path : {closed, closed + "/data"}) {
        const auto prepared = prepare_directory_at(path);
        is_told &=
            !prepared && prepared.error().message.contains("Permission denied. This server runs as user id");
    }
    ::_exit(is_told ? 0 : 1);
}

TEST(DataDirectory, IsMadeOrRefusedWithItsReason) {
    const std::string place = "/tmp/torc-directory-test-" + std::to_string(::getpid());
    ASSERT_TRUE(std::filesystem::create_directory(place));
    EXPECT_TRUE(prepare_directory_at(place + "/new"));
    EXPECT_TRUE(std::filesystem::is_directory(place + "/new"));
    EXPECT_TRUE(prepare_directory_at(place + "/new"));
    EXPECT_FALSE(prepare_directory_at(place + "/misspelt/data"));
    EXPECT_FALSE(std::filesystem::exists(place + "/misspelt"));
    std::ofstream(place + "/file") << "text";
    EXPECT_FALSE(prepare_directory_at(place + "/file"));
    std::filesystem::permissions(place + "/new", std::filesystem::perms::none);
    EXPECT_EXIT(exit_with_verdict_on_a_closed_directory(place + "/new"), testing::ExitedWithCode(0), "");
    std::filesystem::remove_all(place);
}

}  // namespace
}  // namespace torc
