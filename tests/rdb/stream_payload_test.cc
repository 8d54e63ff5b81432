#include "rdb/stream_payload.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "rdb/dump_payload.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_producers.h"

namespace torc {
namespace {

void add(StreamValue& stream, StreamId id, const std::vector<std::string_view>& words) {
    stream.append(id, words);
}

/// What a stream comes to after DUMP and RESTORE.
std::string there_and_back(const StreamValue& stream, bool compress) {
    const std::string payload = dump_stream(stream, compress);
    EXPECT_TRUE(payload_is_intact(payload));
    const auto value = read_payload(payload);
    EXPECT_TRUE(value);
    return value ? value->bytes : "";
}

StreamValue stream_with_a_group() {
    StreamValue stream;
    add(stream, {1, 1}, {"temperature", "21", "place", "here"});
    add(stream, {1, 2}, {"temperature", "-7", "place", "there"});
    add(stream, {5, 0}, {"other", "field"});
    add(stream, {7, 0}, {"gone", "soon"});
    stream.erase({7, 0});
    StreamGroup group("workers");
    group.last_id = {1, 2};
    group.entries_read = 2;
    for (const auto& [name, time] : {std::pair("ann", 1000), std::pair("ben", 2000)}) {
        StreamConsumer consumer = group.consumer(name).consumer;
        consumer.seen_ms = consumer.active_ms = time;
        group.set_times(consumer);
    }
    group.give({{1, 1}, 900, 3, group.find_consumer("ann")->number});
    group.give({{1, 2}, 950, 1, group.find_consumer("ben")->number});
    stream.groups().put(group);
    return stream;
}

TEST(StreamPayload, HoldsEntriesGroupsAndCounters) {
    for (const bool compress : {false, true}) {
        StreamValue stream = stream_with_a_group();
        EXPECT_EQ(there_and_back(stream, compress), stream.bytes());
    }
}

TEST(StreamPayload, OfManyEntriesWithFieldsOfAllKinds) {
    StreamValue stream;
    for (uint64_t i = 1; i <= 1000; ++i) {
        const std::string number = std::to_string(i);
        if (i % 7 == 0)
            add(stream, {i, i}, {number, std::string(i, 'x')});
        else
            add(stream, {i, i}, {"n", number});
    }
    EXPECT_EQ(there_and_back(stream, true), stream.bytes());
}

TEST(StreamPayload, OfAnEmptyStream) {
    StreamValue stream;
    stream.set_last_id({3, 4});
    EXPECT_EQ(there_and_back(stream, false), stream.bytes());
}

/// What redis-server 7.0.15 gave for `XADD s 1-1 a 1`, `XADD s 2-2 a 2`.
TEST(StreamPayload, IsAsRedisWritesIt) {
    StreamValue stream;
    add(stream, {1, 1}, {"a", "1"});
    add(stream, {2, 2}, {"a", "2"});
    constexpr std::string_view kRedisWrote(
        "\x13\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x26\x26\x00\x00\x00"
        "\x0f\x00\x02\x01\x00\x01\x01\x01\x81\x61\x02\x00\x01\x02\x01\x00\x01\x00\x01\x01\x01\x04\x01\x02"
        "\x01\x01\x01\x01\x01\x02\x01\x04\x01\xff\x02\x02\x02\x01\x01\x00\x00\x02\x00\x0a\x00\x72\xe5\x7e"
        "\xe5\x2e\xf0\x74\xdf",
        77);
    EXPECT_EQ(dump_stream(stream, true), kRedisWrote);
}

/// What redis-server 8.6.2 has behind a stream to which a producer named "prod" has sent "i1" (XADD IDMP).
TEST(StreamPayload, TheRecordOfProducersIsRead) {
    constexpr std::string_view kProducers(
        "\x40\x64\x40\x64\x01\x04prod\x01\x02i1\x81\x00\x00\x01\xa2\xa0\xa7\x31\x2d\x00\x01\x00", 26);
    StreamValue stream;
    add(stream, {1, 1}, {"a", "1"});
    std::string payload = dump_stream(stream, true);
    payload.resize(payload.size() - kPayloadFooterBytes);
    payload[0] = static_cast<char>(PayloadType::stream_of_8_6);
    for (size_t size = 0; size <= kProducers.size(); ++size) {
        std::string whole = payload + std::string(kProducers.substr(0, size));
        append_payload_footer(whole);
        const auto value = read_payload(whole);
        ASSERT_EQ(value.has_value(), size == kProducers.size()) << size;
        if (!value) continue;
        StreamValue read(value->bytes);
        const StreamProducers producers(read.groups(), [] { return ProducerSettings{}; }, 0);
        EXPECT_EQ(producers.find("prod", "i1"), (StreamId{0x1a2a0a7312d, 0}));
        EXPECT_EQ(producers.settings(), (ProducerSettings{100, 100}));
    }
}

TEST(StreamPayload, HarmedOnesAreRefusedOrMakeAStream) {
    StreamValue stream = stream_with_a_group();
    const size_t plain_size = dump_stream(stream, false).size() - kPayloadFooterBytes;
    StreamProducers producers(stream.groups(), [] { return ProducerSettings{9, 9}; }, 0);
    producers.remember("p", "1", {1, 1});
    producers.put_back();
    const std::string payload = dump_stream_with_extras(stream, false);
    for (size_t at = 1; at < payload.size() - kPayloadFooterBytes; ++at)
        for (const int change : {1, 0x80, 0xff}) {
            std::string harmed = payload;
            harmed[at] = static_cast<char>(harmed[at] ^ change);
            const auto value = read_payload(harmed);
            if (value) (void)StreamValue(value->bytes).size();
        }
    for (size_t size = 1; size < payload.size() - kPayloadFooterBytes; ++size)
        EXPECT_EQ(read_payload(payload.substr(0, size) + payload.substr(payload.size() - kPayloadFooterBytes))
                      .has_value(),
                  size == plain_size)
            << size;
}

}  // namespace
}  // namespace torc
