#include "engine/format/own_files.h"

#include <gtest/gtest.h>

#include "engine/format/segment_file.h"
#include "engine/table/table_format.h"

namespace torc {
namespace {

TEST(OwnFiles, AreKnownByTheirWholeNames) {
    for (const auto& name :
         {segment_file_name(171), hint_file_name(1), gone_file_name(1), table_file_name(1)})
        EXPECT_TRUE(is_log_or_table_file(name) && !is_own_draft(name)) << name;
    for (const char* name : {"cluster-redo-7", "cluster-redo-1024.part", "cluster-redo-0.tail"})
        EXPECT_TRUE(is_redo_file(name)) << name;
    for (const char* name :
         {"MANIFEST.tmp", "00000000000000ab.seg.tmp", "save.rdb.tmp", "source.rdb.tmp",
          "00000000000000ab.table.tmp", "cluster-users.tmp", "export-0123456789abcdef.tmp"})
        EXPECT_TRUE(is_own_draft(name)) << name;
    for (const char* name : {"", ".tmp", "upload.tmp", "export-2026.tmp", "cluster-notes.tmp", "dump.rdb.tmp",
                             "video.seg", "users.table", "00000000000000AB.seg", "cluster-redo-7.bak"})
        EXPECT_FALSE(is_own_file(name)) << name;
}

}  // namespace
}  // namespace torc
