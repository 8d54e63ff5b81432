#include "import/client_form.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <iterator>
#include <sstream>

#include "rdb/json_payload.h"

namespace torc {
namespace {

std::string client_form(const std::string& line, unsigned source_version = 0) {
    std::istringstream text(line);
    const std::vector<std::string> kept(std::istream_iterator<std::string>(text), {});
    std::vector<std::string_view> words(kept.begin(), kept.end());
    const LoggedCommand form = to_client_form(words, source_version);
    if (form != LoggedCommand::runs) return form == LoggedCommand::lacking_type ? "lacking" : "nothing";
    return fmt::format("{}", fmt::join(words, " "));
}

TEST(ClientForm, AnExactTrimHasNoLimit) {
    EXPECT_EQ(client_form("xadd x delref maxlen = 1 limit 10 9-1 a 1"), "xadd x delref maxlen = 1 9-1 a 1");
    EXPECT_EQ(client_form("XTRIM x LIMIT 10 MINID = 5-0"), "XTRIM x MINID = 5-0");
    EXPECT_EQ(client_form("XTRIM x LIMIT 0 MAXLEN = 5 LIMIT 0"), "XTRIM x MAXLEN = 5");
}

TEST(ClientForm, OnlyRedis8DeletesEmptiedDocuments) {
    EXPECT_EQ(client_form("JSON.DEL k $.a", 7), "JSON.DEL k $.a " + std::string(kKeepEmptyJsonMark));
    EXPECT_EQ(client_form("json.forget k $.a"), "json.forget k $.a " + std::string(kKeepEmptyJsonMark));
    EXPECT_EQ(client_form("JSON.DEL k $.a", 8), "JSON.DEL k $.a");
    EXPECT_EQ(client_form("JSON.DEL k", 7), "JSON.DEL k");
}

TEST(ClientForm, ChangesOfIndexesAreSafeToRepeat) {
    EXPECT_EQ(client_form("ft.create i SCHEMA a TAG"), "FT._CREATEIFNX i SCHEMA a TAG");
    EXPECT_EQ(client_form("_FT._ALIASDELIFX a"), "FT._ALIASDELIFX a");
    EXPECT_EQ(client_form("_FT._DROPINDEXIFX i _FORCEKEEPDOCS"), "FT._DROPINDEXIFX i");
    EXPECT_EQ(client_form("FT.DROPINDEX i DD"), "FT._DROPINDEXIFX i DD");
    EXPECT_EQ(client_form("FT.SYNUPDATE i group a b"), "lacking");
    EXPECT_TRUE(changes_index("FT._DROPINDEXIFX"));
    EXPECT_FALSE(changes_index("FT.SYNUPDATE"));
}

TEST(ClientForm, ASnapshotTellsItsServersVersion) {
    EXPECT_EQ(major_version_of("REDIS0012\372\011redis-ver\0058.2.1\372"), 8U);
    EXPECT_EQ(major_version_of("REDIS0014\372\011redis-ver\00610.0.0\372"), 10U);
    EXPECT_EQ(major_version_of("REDIS0012\372\011redis-ver"), 0U);
    EXPECT_EQ(major_version_of("REDIS0006\376"), 0U);
}

TEST(ClientForm, OptionsStandBeforeLists) {
    EXPECT_EQ(client_form("xdelex x ids 1 2-1 keepref"), "xdelex x keepref ids 1 2-1");
    EXPECT_EQ(client_form("xackdel x ids ids 1 2-1 acked"), "xackdel x ids acked ids 1 2-1");
    EXPECT_EQ(client_form("hsetex h fields 1 c 1 PXAT 5 fnx"), "hsetex h PXAT 5 fnx fields 1 c 1");
    EXPECT_EQ(client_form("HPEXPIREAT fields 5 fields 2 a b gt"), "HPEXPIREAT fields 5 gt fields 2 a b");
}

TEST(ClientForm, IdempotentAddsAreReplayedAndDuplicatesDropped) {
    EXPECT_EQ(client_form("XADD x IDMP p i 5-0 a 1"), "XADD x IDMP p i REPLAYED 5-0 a 1");
    EXPECT_EQ(client_form("XADD x MAXLEN = 6 IDMPAUTO p LIMIT 9 5-0 a 1"),
              "XADD x MAXLEN = 6 IDMPAUTO p REPLAYED 5-0 a 1");
    EXPECT_EQ(client_form("XADD x KEEPREF IDMP p i MAXLEN 9 * a 1"), "nothing");
    EXPECT_EQ(client_form("XADD x 5-0 idmp p i 1"), "XADD x 5-0 idmp p i 1");
    EXPECT_EQ(client_form("XIDMPRECORD x p i 5-0"), "XIDMPRECORD x p i 5-0");
}

TEST(ClientForm, AForcedClaimAlsoTakesDeletedEntries) {
    EXPECT_EQ(client_form("XCLAIM x g c 0 1-1 JUSTID FORCE"), "XCLAIM x g c 0 1-1 JUSTID FORCE FORCE");
    EXPECT_EQ(client_form("XCLAIM x g force 0 1-1 JUSTID"), "XCLAIM x g force 0 1-1 JUSTID");
}

TEST(ClientForm, FieldsExpireNoLaterThanTorcAllows) {
    EXPECT_EQ(client_form("HPEXPIREAT h 9000000000000000000 FIELDS 1 a"),
              "HPEXPIREAT h 70368744177663 FIELDS 1 a");
    EXPECT_EQ(client_form("HSETEX h PXAT 70368744177664 FIELDS 1 pxat 70368744177664"),
              "HSETEX h PXAT 70368744177663 FIELDS 1 pxat 70368744177664");
}

TEST(ClientForm, WritesOfLackingTypesAreRecognized) {
    for (const char* line : {"ARSET a 0 x", "vadd v VALUES 1 1 e", "TS.ADD t 1 1", "PHPATHDEL p a"})
        EXPECT_EQ(client_form(line), "lacking");
}

TEST(ClientForm, OthersStay) {
    for (const char* line : {"xadd x maxlen = 1 9-1 limit 10", "xtrim x maxlen ~ 1 limit 10",
                             "hsetex h keepttl fields 1 a 1", "hsetex h fields 2 a 1 b", "hsetex h a b c d e",
                             "BF.ADD f a", "json.set j $ 1", "XNACK x g SILENT IDS 1 1-1"})
        EXPECT_EQ(client_form(line), line);
}

}  // namespace
}  // namespace torc
