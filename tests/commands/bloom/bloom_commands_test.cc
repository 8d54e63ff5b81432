#include <gtest/gtest.h>

#include <string>

#include "tests/commands/connected_node.h"
#include "tests/commands/expected_replies.h"
#include "types/bloom/bloom_filter.h"

namespace torc::testing {
namespace {

class BloomCommands : public ConnectedCommands {
  protected:
    BloomFilter stored(std::string_view key) {
        return BloomFilter::open(BloomBytes(std::string(keys().peek(key).value().bytes))).value();
    }
};

TEST_F(BloomCommands, AnswerWithIntegersOrBooleans) {
    EXPECT_EQ(run("BF.ADD f a"), integer(1));
    EXPECT_EQ(run("BF.MADD f a b"), "*2\r\n:0\r\n:1\r\n");
    EXPECT_EQ(run("BF.INFO f ITEMS"), "*1\r\n:2\r\n");
    EXPECT_EQ(run("TYPE f"), "+MBbloom--\r\n");
    use_resp3();
    EXPECT_EQ(run("BF.MEXISTS f b c"), "*2\r\n#t\r\n#f\r\n");
    EXPECT_EQ(run("BF.EXISTS none a"), "#f\r\n");
    EXPECT_EQ(run("BF.INFO f capacity"), "%1\r\n+Capacity\r\n:100\r\n");
    EXPECT_EQ(run("BF.CARD f"), integer(2));
}

TEST_F(BloomCommands, AFilterThatDoesNotScaleEndsTheReplyWhenItIsFull) {
    EXPECT_EQ(run("BF.INSERT f CAPACITY 2 NONSCALING ITEMS a b a c d"),
              "*4\r\n:1\r\n:1\r\n:0\r\n-ERR non scaling filter is full\r\n");
    EXPECT_EQ(run("BF.INFO f EXPANSION"), "*1\r\n$-1\r\n");
    EXPECT_EQ(run("BF.CARD f"), integer(2));
}

TEST_F(BloomCommands, AScalingFilterBeginsWithTheSizeThatRedisReports) {
    run("BF.RESERVE f 0.001 2000");
    EXPECT_EQ(run("BF.INFO f SIZE"), "*1\r\n:4056\r\n");
}

TEST_F(BloomCommands, TheDirectivesShapeAnImplicitFilter) {
    configure("bf-initial-size", "3");
    configure("bf-expansion-factor", "5");
    configure("bf-error-rate", "0.002");
    run("BF.MADD f a b c d");
    EXPECT_EQ(run("BF.INFO f CAPACITY"), "*1\r\n:18\r\n");
    EXPECT_EQ(stored("f").shape().layers[0].error_rate, 0.001);
}

TEST_F(BloomCommands, BadInputChangesNothing) {
    run("SET text x");
    run("BF.ADD f a");
    max_string_bytes = 1000;
    const uint64_t changes = world.changes;
    for (const char* line : {"BF.RESERVE f 0.1 10",
                             "BF.RESERVE text 0.1 10",
                             "BF.RESERVE n 1 10",
                             "BF.RESERVE n x 10",
                             "BF.RESERVE n 0.1 0",
                             "BF.RESERVE n 0.1 10 EXPANSION",
                             "BF.RESERVE n 0.1 10 EXPANSION 32769",
                             "BF.RESERVE n 0.1 10 NONSCALING EXPANSION 2",
                             "BF.RESERVE n 0.1 10 OTHER",
                             "BF.RESERVE n 0.1 10000",
                             "BF.INSERT n NOCREATE ITEMS a",
                             "BF.INSERT n NOCREATE ITEMS",
                             "BF.INSERT n NONSCALING ERROR",
                             "BF.INSERT n CAPACITY x ITEMS a",
                             "BF.ADD text a",
                             "BF.CARD text",
                             "BF.INFO n",
                             "BF.INFO f other",
                             "BF.SCANDUMP f x",
                             "BF.LOADCHUNK n 1 header",
                             "BF.LOADCHUNK n 9 bits",
                             "BF.LOADCHUNK f 2 bits",
                             "BF.LOADCHUNK f 4 bits",
                             "BF.LOADCHUNK f 99999 bits",
                             "BF.LOADCHUNK f -1 bits",
                             "GET f"})
        EXPECT_TRUE(run(line).starts_with('-')) << line;
    EXPECT_EQ(world.changes, changes);
}

TEST_F(BloomCommands, ChunksAndPayloadsGiveTheSameFilterBack) {
    run("BF.INSERT f CAPACITY 2 ITEMS a b c d e f g");
    const BloomFilter filter = stored("f");
    const std::string header = encode_bloom_header(filter.shape());
    EXPECT_EQ(run("BF.SCANDUMP f 0"), "*2\r\n:1\r\n" + bulk(header));
    EXPECT_EQ(run_words({"BF.LOADCHUNK", "loaded", "1", header}), kOk);
    uint64_t at = 0;
    for (const BloomLayer& layer : filter.shape().layers) {
        const std::string bits = filter.bits(at, at + layer.bytes),
                          next = std::to_string(at + layer.bytes + 1);
        EXPECT_EQ(run("BF.SCANDUMP f " + std::to_string(at + 1)), "*2\r\n:" + next + "\r\n" + bulk(bits));
        EXPECT_EQ(run_words({"BF.LOADCHUNK", "loaded", next, bits}), kOk);
        at += layer.bytes;
    }
    EXPECT_EQ(run("BF.SCANDUMP f " + std::to_string(at + 1)), "*2\r\n:0\r\n" + bulk(""));
    const std::string dump = run("DUMP f");
    const size_t payload_at = dump.find('\n') + 1;
    EXPECT_EQ(run_words({"RESTORE", "restored", "0", dump.substr(payload_at, dump.size() - payload_at - 2)}),
              kOk);
    for (const char* key : {"loaded", "restored"})
        EXPECT_EQ(keys().peek(key).value().bytes, keys().peek("f").value().bytes) << key;
}

TEST_F(BloomCommands, ASmallPayloadCannotBringAFilterAboveTheLimit) {
    run("BF.RESERVE f 0.01 10000");
    const std::string dump = run("DUMP f");
    const size_t payload_at = dump.find('\n') + 1;
    const std::string payload = dump.substr(payload_at, dump.size() - payload_at - 2);
    max_string_bytes = 1000;
    EXPECT_TRUE(run_words({"RESTORE", "restored", "0", payload}).starts_with("-ERR value exceeds"));
    EXPECT_EQ(run("EXISTS restored"), integer(0));
}

TEST_F(BloomCommands, RacedFiltersAreReadTogetherAndUnitedByAWrite) {
    run("BF.ADD f a");
    run("BF.INSERT g CAPACITY 7 ITEMS b");
    const std::string both =
        std::string(keys().peek("f").value().bytes).append(keys().peek("g").value().bytes);
    keys().put("f", ValueType::bloom, both, world.now_ms + 500);
    EXPECT_EQ(run("BF.MEXISTS f a b c"), "*3\r\n:1\r\n:1\r\n:0\r\n");
    EXPECT_EQ(run("BF.ADD f b"), integer(0));
    EXPECT_EQ(stored("f").parts(), 1U);
    EXPECT_EQ(run("BF.CARD f"), integer(2));
    EXPECT_EQ(run("PTTL f"), integer(500));
}

}  // namespace
}  // namespace torc::testing
