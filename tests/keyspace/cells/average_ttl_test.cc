#include "keyspace/cells/average_ttl.h"

#include <fmt/format.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class AverageTtl : public ClusterFixture {
  protected:
    /// The `avg_ttl` that INFO shows for the database, in seconds.
    static double shown_s(Connection& client, int db) {
        constexpr std::string_view kLabel = "avg_ttl=";
        const std::string info = client("INFO keyspace");
        const std::string line = info.substr(info.find(fmt::format("db{}:", db)));
        return std::stod(line.substr(line.find(kLabel) + kLabel.size())) / 1000;
    }
};

TEST_F(AverageTtl, CountsOnlyTheKeyTtlsOfItsDatabase) {
    start_cluster({}, {}, 1);
    Connection& client = connect();
    client("SET {t}lasting v\nHSET {t}hash f v\nHEXPIRE {t}hash 5000 FIELDS 1 f");
    EXPECT_EQ(shown_s(client, 0), 0);
    client("SET {t}a v EX 100\nSET {t}b v EX 300\nSELECT 3\nSET {t}a v EX 900");
    EXPECT_NEAR(shown_s(client, 0), 200, 1);
    EXPECT_NEAR(shown_s(client, 3), 900, 1);
    pass_ms(10'000);
    EXPECT_NEAR(shown_s(client, 3), 890, 1);
    client("PERSIST {t}a");
    EXPECT_EQ(shown_s(client, 3), 0);
}

TEST_F(AverageTtl, CountsKeysThatAreOnDisk) {
    start_cluster({}, {}, 1);
    const Store& store = *node->core().store;
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(store.used_bytes() + 256UL * 1024)}}));
    Connection& client = connect();
    for (int key = 0; key < 400; ++key)
        client(fmt::format("SET k{} {} EX {}", key, std::string(8000, 'v'), key < 300 ? 1000 : 2000));
    pass_ms(1000);
    ASSERT_LT(store.stats().resident_keys, 100U);
    EXPECT_NEAR(shown_s(client, 0), 1250, 200);
}

}  // namespace
}  // namespace torc
