#include "node/local/saving/redis_files.h"

#include <gtest/gtest.h>

#include "base/config/config.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

TEST(RedisFiles, AreFoundByTheirConfiguredNames) {
    SimDisk disk;
    ASSERT_TRUE(disk.make_directory("/data/aofs"));
    for (const char* path : {"/data/dump.rdb", "/data/old.rdb", "/data/appendonly.aof"})
        ASSERT_TRUE(disk.create(path));
    Config config;
    ASSERT_TRUE(config.load({"--dir", "/data", "--dbfilename", "old.rdb", "--appenddirname", "aofs"}));
    const auto found = redis_files(disk, config);
    EXPECT_EQ(found, (std::vector<std::string>{"/data/old.rdb", "/data/aofs", "/data/appendonly.aof"}));
    const std::string message = about_redis_files(found, false);
    for (const std::string& path : found) EXPECT_NE(message.find(path), std::string::npos);
}

TEST(RedisFiles, TheOneIsReadThatRedisWouldRead) {
    SimDisk disk;
    ASSERT_TRUE(disk.make_directory("/data/appendonlydir"));
    Config with, without;
    ASSERT_TRUE(with.load({"--dir", "/data", "--appendonly", "yes"}));
    ASSERT_TRUE(without.load({"--dir", "/data", "--appendonly", "no"}));
    EXPECT_EQ(redis_data(disk, without), "/data/appendonlydir") << "rather than nothing";
    ASSERT_TRUE(disk.create("/data/dump.rdb"));
    EXPECT_EQ(redis_data(disk, with), "/data/appendonlydir");
    EXPECT_EQ(redis_data(disk, without), "/data/dump.rdb");
    ASSERT_TRUE(disk.remove("/data/appendonlydir"));
    EXPECT_EQ(redis_data(disk, with), "/data/dump.rdb");
}

TEST(RedisFiles, NothingFoundIsNothingSaid) {
    SimDisk disk;
    EXPECT_EQ(about_redis_files(redis_files(disk, Config()), false), "");
    EXPECT_EQ(redis_data(disk, Config()), "");
}

}  // namespace
}  // namespace torc
