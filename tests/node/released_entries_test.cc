// XNACK on a group that is stored in pages, through a whole node.
#include <fmt/format.h>

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using PagedReleasedEntries = NodeFixture;

TEST_F(PagedReleasedEntries, KeepTheirOrderAndOnlyManyNeedAnIndex) {
    start();
    Connection& client = connect();
    for (int id = 1; id <= 1000; ++id) client(fmt::format("XADD s {} a 1", id));
    client("XGROUP CREATE s g 0");
    client("XREADGROUP GROUP g c STREAMS s >");
    const auto used_bytes = [&] { return std::stoll(client("MEMORY USAGE s SAMPLES 0").substr(1)); };
    const auto before = used_bytes();
    ASSERT_EQ(client("XNACK s g FAIL IDS 1 300"), ":1\r\n");
    EXPECT_LT(used_bytes(), before + 10'000);

    for (int id = 299; id > 0; --id) client(fmt::format("XNACK s g FAIL IDS 1 {}", id));
    for (int id = 300; id > 0; --id)
        ASSERT_THAT(client("XREADGROUP GROUP g d COUNT 1 CLAIM 5000 STREAMS s >"),
                    testing::HasSubstr(fmt::format("\n{}-0\r", id)));
}

}  // namespace
}  // namespace torc
