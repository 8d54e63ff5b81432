#include "node/local/saving/redis_files.h"

#include <gtest/gtest.h>

#include "base/config/config.h"
#include "engine/format/manifest.h"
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

class PreparedImport : public testing::Test {
  protected:
    void SetUp() override { ASSERT_TRUE(disk_.make_directory("/data")); }
    void create(std::string_view name) { ASSERT_TRUE(disk_.create("/data/" + std::string(name))); }
    Result<RedisImportNeed> prepare(const char* cluster_enabled = "no") {
        Config config;
        EXPECT_TRUE(config.load({"--dir", "/data", "--cluster-enabled", cluster_enabled}));
        return prepare_import(disk_, config);
    }

    SimDisk disk_;
};

TEST_F(PreparedImport, StaysDueUntilItsMarkIsRemoved) {
    create("dump.rdb");
    EXPECT_EQ(prepare().value(), RedisImportNeed::due);
    create(kManifestName);
    EXPECT_EQ(prepare().value(), RedisImportNeed::due);
    EXPECT_FALSE(prepare("yes")) << "a cluster would serve the partial data";
    ASSERT_TRUE(disk_.rename("/data/dump.rdb", "/data/away"));
    EXPECT_EQ(prepare().value(), RedisImportNeed::due) << "to drop the partial data";
    create("dump.rdb");
    ASSERT_TRUE(disk_.remove("/data/IMPORTING"));
    EXPECT_EQ(prepare().value(), RedisImportNeed::none);
}

TEST_F(PreparedImport, KeepsWhatAnEarlierReleaseHasServedInSpiteOfItsMark) {
    create(kManifestName);
    create(kImportMarkName);
    EXPECT_EQ(prepare().value(), RedisImportNeed::none);
    create("dump.rdb");
    EXPECT_EQ(prepare().value(), RedisImportNeed::none);
}

TEST_F(PreparedImport, IsLeftToTheOperatorOnACluster) {
    create("dump.rdb");
    EXPECT_EQ(prepare("yes").value(), RedisImportNeed::left_to_operator);
    EXPECT_FALSE(disk_.exists("/data/IMPORTING"));
}

TEST(RedisFiles, NothingFoundIsNothingSaid) {
    SimDisk disk;
    EXPECT_EQ(about_redis_files(redis_files(disk, Config()), false), "");
    EXPECT_EQ(prepare_import(disk, Config()).value(), RedisImportNeed::none);
}

}  // namespace
}  // namespace torc
