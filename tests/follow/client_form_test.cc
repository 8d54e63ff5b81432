#include "follow/client_form.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <iterator>
#include <sstream>

namespace torc {
namespace {

std::string client_form(const std::string& line) {
    std::istringstream text(line);
    const std::vector<std::string> kept(std::istream_iterator<std::string>(text), {});
    std::vector<std::string_view> words(kept.begin(), kept.end());
    to_client_form(words);
    return fmt::format("{}", fmt::join(words, " "));
}

TEST(ClientForm, AnExactTrimHasNoLimit) {
    EXPECT_EQ(client_form("xadd x delref maxlen = 1 limit 10 9-1 a 1"), "xadd x delref maxlen = 1 9-1 a 1");
    EXPECT_EQ(client_form("XTRIM x LIMIT 10 MINID = 5-0"), "XTRIM x MINID = 5-0");
}

TEST(ClientForm, OptionsStandBeforeLists) {
    EXPECT_EQ(client_form("xdelex x ids 1 2-1 keepref"), "xdelex x keepref ids 1 2-1");
    EXPECT_EQ(client_form("xackdel x ids ids 1 2-1 acked"), "xackdel x ids acked ids 1 2-1");
    EXPECT_EQ(client_form("hsetex h fields 1 c 1 PXAT 5 fnx"), "hsetex h PXAT 5 fnx fields 1 c 1");
    EXPECT_EQ(client_form("HPEXPIREAT fields 5 fields 2 a b gt"), "HPEXPIREAT fields 5 gt fields 2 a b");
}

TEST(ClientForm, OthersStay) {
    for (const char* line :
         {"xadd x maxlen = 1 9-1 limit 10", "xtrim x maxlen ~ 1 limit 10", "hsetex h keepttl fields 1 a 1",
          "hsetex h fields 2 a 1 b", "hsetex h a b c d e"})
        EXPECT_EQ(client_form(line), line);
}

}  // namespace
}  // namespace torc
