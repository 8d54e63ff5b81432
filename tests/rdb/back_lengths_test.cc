#include "rdb/back_lengths.h"

#include <gtest/gtest.h>

#include <string>

#include "rdb/dump_payload.h"
#include "rdb/portable_payload.h"
#include "rdb/stream_payload.h"

namespace torc {
namespace {

StreamValue stream_with_a_body_of(size_t bytes) {
    const std::string body(bytes, 'x');
    StreamValue stream;
    for (uint64_t ms = 1; ms <= 3; ++ms) {
        const std::vector<std::string_view> words = {"body", ms == 2 ? std::string_view(body) : "", "n",
                                                     "300"};
        stream.append({ms, 0}, words);
    }
    return stream;
}

TEST(BackLengths, AStreamIsTheSameInBothWidths) {
    const StreamValue stream = stream_with_a_body_of(kShortestWithTwoBackLengths);
    const std::string usual = dump_stream(stream, true);
    const auto shorter = with_back_lengths(usual, BackLengths::shorter);
    ASSERT_TRUE(shorter);
    EXPECT_NE(*shorter, usual);
    EXPECT_TRUE(payload_is_intact(*shorter));
    EXPECT_EQ(read_payload(*shorter)->bytes, read_payload(usual)->bytes);
    EXPECT_EQ(portable_payload(*shorter), usual);
}

TEST(BackLengths, OtherSizesAndDamagedPayloadsAreLeftAlone) {
    for (const size_t bytes : {kShortestWithTwoBackLengths - 1, kShortestWithTwoBackLengths + 1})
        EXPECT_FALSE(
            with_back_lengths(dump_stream(stream_with_a_body_of(bytes), true), BackLengths::shorter));
    const std::string whole = dump_stream(stream_with_a_body_of(kShortestWithTwoBackLengths), false);
    for (const size_t size : {size_t{0}, size_t{11}, whole.size() / 2})
        EXPECT_FALSE(with_back_lengths(whole.substr(0, size), BackLengths::shorter));
}

TEST(BackLengths, OtherTypesAreDumpedWithoutAListpack) {
    const std::string element(kShortestWithTwoBackLengths, 'x');
    for (const ValueType type : {ValueType::hash, ValueType::zset, ValueType::list, ValueType::set}) {
        CollectionView view;
        view.type = type;
        view.compact = true;
        view.elements = {element, "300"};
        view.scores = {1, 2};
        EXPECT_FALSE(with_back_lengths(dump_collection(view, false), BackLengths::shorter));
    }
}

TEST(BackLengths, AServerIsKnownByItsVersion) {
    for (const char* info : {"redis_version:8.8.0\r\n", "redis_version:8.10.3\r\n",
                             "redis_version:7.2.4\r\nvalkey_version:9.1.2\r\n"})
        EXPECT_EQ(back_lengths_read_by(info), BackLengths::shorter) << info;
    for (const char* info :
         {"redis_version:8.8.5\r\n", "redis_version:8.8.10\r\n", "valkey_version:9.1.3\r\n", ""})
        EXPECT_EQ(back_lengths_read_by(info), BackLengths::usual) << info;
}

}  // namespace
}  // namespace torc
