// Search on a ring of three, whose other two nodes the tests play.
#include "node/search/search_router.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "commands/search/index_changes.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace search_router_test_cc {

using testing::HasSubstr;
using testing::StartsWith;

class SearchOnRing : public ClusterFixture {
  protected:
    static constexpr std::string_view kCount = "TORC.WITH R ONE FT.SEARCH i * LIMIT 0 0";

    void SetUp() override {
        start_cluster({kB, kC});
        core().common_bus_version = kBusVersionMax;
    }
    void define_index() {
        ASSERT_TRUE(node->core().search->change([this](IndexDefinitions& all) -> Result<void> {
            const std::string_view words[] = {"i", "SCHEMA", "t", "TAG"};
            all.indexes["i"] = std::make_shared<const IndexDefinition>(*parse_definition(words));
            digest_ = digest_of(*all.indexes["i"]);
            return {};
        }));
        pass_ms(100);
        serve(kB, digest_);
        serve(kC, digest_);
    }
    /// A part without hits, which counts one document for each shard that was asked for.
    static std::string part_for(const ShardSet& shards, uint64_t digest) {
        WireWriter part;
        part.u64(digest);
        for (const uint64_t number : {uint64_t{shards.count()}, uint64_t{0}, uint64_t{0}})
            part.varint(number);
        return fmt::format("${}\r\n{}\r\n", part.size(), part.bytes());
    }
    /// The peer agrees to each exchange of definitions, and answers each query. Returns the shards asked for.
    ShardSet serve(NodeId id, uint64_t digest) {
        ShardSet asked;
        for (const Sent& sent : sent_to(id, BusKind::forward)) {
            const std::vector<std::string_view> words = decode_forward(sent.body)->commands.at(0);
            const bool is_exchange = words[0] == kMergeIndexesCommand.name;
            const ShardSet shards = is_exchange ? ShardSet() : shard_set_of(words[1]);
            asked |= shards;
            answer(id, ForwardReply{sent.op(), BusStatus::done,
                                    is_exchange ? "$0\r\n\r\n" : part_for(shards, digest)});
        }
        return asked;
    }
    void lose(NodeId id) {
        peer(id).liveness = Liveness::down;
        publish();
        pass_ms(100);
        pass_ms(100);
    }
    std::string count_of_others_shards() {
        return fmt::format("*1\r\n:{}\r\n", kShards - own_shown_shards(*core().topology(), core()).count());
    }

    uint64_t digest_ = 0;
};

TEST_F(SearchOnRing, AQueryWaitsForEachShardOnce) {
    define_index();
    Connection& client = connect();
    EXPECT_EQ(client(kCount), "");
    const ShardSet of_b = serve(kB, digest_);
    EXPECT_EQ(client.take(), "");
    EXPECT_TRUE((of_b & serve(kC, digest_)).none());
    EXPECT_EQ(client.take(), count_of_others_shards());
}

TEST_F(SearchOnRing, TheShardsOfANodeThatFallsSilentGoToOthers) {
    define_index();
    Connection& client = connect();
    client(kCount);
    const ShardSet first = serve(kB, digest_);
    lose(kC);
    const ShardSet second = serve(kB, digest_);
    EXPECT_TRUE(second.any() && (first & second).none());
    EXPECT_EQ(client.take(), count_of_others_shards());
}

TEST_F(SearchOnRing, APartOfAnotherDefinitionIsNeverMerged) {
    define_index();
    Connection& client = connect();
    std::string reply = client(kCount);
    for (int tick = 0; tick < 100 && reply.empty(); ++tick) {
        serve(kB, digest_);
        serve(kC, digest_ + 2);
        pass_ms(100);
        reply = client.take();
    }
    EXPECT_THAT(reply, StartsWith("-TRYAGAIN"));
}

TEST_F(SearchOnRing, AMinorityNeitherCreatesAnIndexNorReportsOneAsMissing) {
    lose(kB);
    lose(kC);
    Connection& client = connect();
    EXPECT_THAT(client("FT.CREATE i SCHEMA t TAG"), StartsWith("-NOREPLICAS"));
    EXPECT_TRUE(node->core().search->definitions()->indexes.empty());
    EXPECT_THAT(client(kCount), StartsWith("-NOREPLICAS"));
}

TEST_F(SearchOnRing, AQueryAfterTheLeaseWaitsForAnExchange) {
    define_index();
    for (int64_t ms = 0; ms < DefinitionExchange::kLeaseMs; ms += 100) pass_ms(100);
    Connection& client = connect();
    EXPECT_EQ(client(kCount), "");
    EXPECT_TRUE(serve(kB, digest_).none());
    EXPECT_TRUE(serve(kB, digest_).any());
}

TEST_F(SearchOnRing, AnOlderMemberPreventsTheFirstIndex) {
    core().common_bus_version = bus_since::kSearch - 1;
    EXPECT_THAT(connect()("FT.CREATE i SCHEMA t TAG"), HasSubstr("a release that has it on every node"));
    EXPECT_TRUE(sent_to(kB, BusKind::forward).empty());
}

}  // namespace search_router_test_cc
}  // namespace torc
