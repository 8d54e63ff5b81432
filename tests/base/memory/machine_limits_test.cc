#include "base/memory/machine_limits.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace torc {
namespace {

class CgroupLimitsTest : public ::testing::Test {
  protected:
    void SetUp() override {
        folder_ = (std::filesystem::temp_directory_path() / "torc-cgroup-XXXXXX").string();
        ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    }
    void TearDown() override { std::filesystem::remove_all(folder_); }

    void add_line(const std::string& name, const std::string& line) const {
        const std::filesystem::path path = folder_ + "/" + name;
        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path, std::ios::app) << line << '\n';
    }
    void mount(const std::string& root, const std::string& at, const std::string& type_source_options) const {
        add_line("mountinfo",
                 "30 20 0:26 " + root + " " + folder_ + at + " rw shared:4 - " + type_source_options);
    }
    CgroupLimits limits() const { return CgroupLimits(folder_); }

    std::string folder_;
};

TEST_F(CgroupLimitsTest, WithoutFilesThereIsNoLimit) {
    EXPECT_EQ(limits().processors(), std::nullopt);
    EXPECT_EQ(limits().memory_bytes(), std::nullopt);
}

TEST_F(CgroupLimitsTest, V2TakesTheTightestOfAllAncestors) {
    add_line("cgroup", "0::/pods/a:b/torc");
    mount("/", "/unified\\040tree", "cgroup2 cgroup2 rw");
    add_line("unified tree/pods/a:b/torc/cpu.max", "max 100000");
    add_line("unified tree/pods/a:b/torc/memory.max", "max");
    EXPECT_EQ(limits().processors(), std::nullopt);
    EXPECT_EQ(limits().memory_bytes(), std::nullopt);
    add_line("unified tree/pods/a:b/cpu.max", "250000 100000");
    add_line("unified tree/pods/cpu.max", "800000 100000");
    add_line("unified tree/pods/a:b/memory.max", "5000");
    add_line("unified tree/memory.max", "4000");
    EXPECT_EQ(limits().processors(), 3u);
    EXPECT_EQ(limits().memory_bytes(), 4000u);
    add_line("unified tree/pods/memory.high", "3000");
    EXPECT_EQ(limits().memory_bytes(), 3000u);
}

TEST_F(CgroupLimitsTest, V1InAContainerThatSeesOnlyItsOwnGroup) {
    add_line("cgroup", "5:cpuset:/other\n4:memory:/docker/1\n3:cpu,cpuacct:/docker/1\n0::/");
    mount("/other", "/cpuset", "cgroup cgroup rw,cpuset");
    mount("/docker/1", "/cpu,cpuacct", "cgroup cgroup rw,cpu,cpuacct");
    mount("/docker/1", "/memory", "cgroup cgroup rw,memory");
    add_line("cpu,cpuacct/cpu.cfs_quota_us", "200000");
    add_line("cpu,cpuacct/cpu.cfs_period_us", "100000");
    add_line("memory/memory.limit_in_bytes", "1048576");
    EXPECT_EQ(limits().processors(), 2u);
    EXPECT_EQ(limits().memory_bytes(), 1048576u);
}

TEST_F(CgroupLimitsTest, V1HasTheLimitOfAHiddenParent) {
    add_line("cgroup", "4:memory:/pod/container");
    mount("/pod/container", "/memory", "cgroup cgroup rw,memory");
    add_line("memory/memory.limit_in_bytes", "9223372036854771712");
    add_line("memory/memory.stat", "cache 4096\nhierarchical_memsw_limit 1024");
    EXPECT_EQ(limits().memory_bytes(), std::nullopt);
    add_line("memory/memory.stat", "hierarchical_memory_limit 536870912");
    EXPECT_EQ(limits().memory_bytes(), 536870912u);
}

TEST_F(CgroupLimitsTest, V1WithoutLimits) {
    add_line("cgroup", "1:cpu,memory:/");
    mount("/", "/v1", "cgroup cgroup rw,cpu,memory");
    add_line("v1/cpu.cfs_quota_us", "-1");
    add_line("v1/cpu.cfs_period_us", "100000");
    add_line("v1/memory.limit_in_bytes", "9223372036854771712");
    add_line("v1/memory.stat", "hierarchical_memory_limit 9223372036854771712");
    EXPECT_EQ(limits().processors(), std::nullopt);
    EXPECT_EQ(limits().memory_bytes(), std::nullopt);
}

TEST_F(CgroupLimitsTest, OtherGroupsAndNonsenseSetNoLimit) {
    add_line("cgroup", "0::/docker/12\nnonsense");
    add_line("mountinfo", "nonsense");
    mount("/docker/1", "/neighbour", "cgroup2 cgroup2 rw");
    mount("/", "/v2", "cgroup2 cgroup2 rw");
    add_line("neighbour/memory.max", "1000");
    add_line("v2/docker/12/memory.max", "12x");
    add_line("v2/docker/memory.max", "99999999999999999999999");
    add_line("v2/docker/12/cpu.max", "100000 0");
    EXPECT_EQ(limits().processors(), std::nullopt);
    EXPECT_EQ(limits().memory_bytes(), std::nullopt);
}

}  // namespace
}  // namespace torc
