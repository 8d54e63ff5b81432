#include "tools/backup/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "base/bytes/coding.h"
#include "tests/tools/backup/backup_scene.h"

namespace torc {
namespace {

class CatalogTest : public BackupScene {
  protected:
    void SetUp() override {
        BackupScene::SetUp();
        node.archive->note_functions({0, "functions"});
        for (const char* value : {"first", "second", "third"}) {
            node.write(value);
            ASSERT_TRUE(back_up());
        }
    }
};

TEST_F(CatalogTest, ReadsBackAndNoticesEveryChangedByteAndEveryCut) {
    const std::string bytes = encode_catalog(catalog());
    EXPECT_EQ(decode_catalog(bytes, "path").value(), catalog());
    for (size_t at = 0; at < bytes.size(); ++at) {
        std::string changed = bytes;
        changed[at] ^= 1;
        ASSERT_EQ(decode_catalog(changed, "path").error().kind, ErrorKind::corrupt) << at;
        ASSERT_EQ(decode_catalog(bytes.substr(0, at), "path").error().kind, ErrorKind::corrupt) << at;
    }
}

TEST_F(CatalogTest, ANewerVersionIsRefused) {
    std::string bytes = encode_catalog(catalog());
    bytes.resize(bytes.size() - 8);
    bytes[8] = 2;
    append_le(bytes, hash64(bytes, 0));
    EXPECT_EQ(decode_catalog(bytes, "path").error().kind, ErrorKind::refused);
}

TEST_F(CatalogTest, ALogOutOfOrderIsRefused) {
    Catalog wrong = catalog();
    std::swap(wrong.chains[0].chain.log.front(), wrong.chains[0].chain.log.back());
    EXPECT_EQ(decode_catalog(encode_catalog(wrong), "path").error().message, "path: malformed");
}

TEST_F(CatalogTest, ADamagedCatalogIsNamedAndTheOlderOneIsUsedOnlyOnRequest) {
    EXPECT_FALSE(backup_disk.exists("backup/catalog-0000000001"));
    backup_disk.flip_bit("backup/catalog-0000000003", 30, 0);
    EXPECT_THAT(load_catalog(backup_disk, kBackup).error().message,
                ::testing::StartsWith("backup/catalog-0000000003: damaged"));
    ASSERT_TRUE(backup_disk.remove("backup/catalog-0000000003"));
    EXPECT_EQ(catalog().number, 2U);
}

}  // namespace
}  // namespace torc
