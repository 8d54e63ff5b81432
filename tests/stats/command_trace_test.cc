#include "stats/command_trace.h"

#include <gmock/gmock.h>

#include "commands/command_table.h"

namespace torc {
namespace {

TEST(CommandTrace, CountsStayExactWhileItsSizeIsBounded) {
    const CommandSpec& set = *CommandTable::instance().find("set");
    const std::string value(CommandTrace::kMaxRecordBytes / 2, 'v');
    const std::vector<std::string_view> words = {"set", "k", value};
    CommandTrace trace;
    for (int i = 0; i < 5000; ++i) {
        trace.count_call(set, 2);
        trace.add(TraceRecord::Kind::scripted, 0, 0, words);
    }
    std::string bytes;
    trace.encode(bytes);
    EXPECT_LT(bytes.size(), CommandTrace::kMaxRecordBytes + 1000);
    const std::vector<TraceRecord> records = decode_trace(bytes).value().records;
    EXPECT_EQ(records.at(0).number, 5000u);
    EXPECT_EQ(records.at(0).ns, 10'000u);
    EXPECT_TRUE(records.at(1).words == words);
    EXPECT_TRUE(records.at(2).words.back().ends_with(" more bytes)"));
}

TEST(CommandTrace, AVisitShowsWhatAPeerWouldDecode) {
    using Shown = std::tuple<TraceRecord::Kind, uint64_t, uint64_t, std::vector<std::string>>;
    std::vector<Shown> visited, decoded;
    const auto add_to = [](std::vector<Shown>& shown) {
        return [&shown](const TraceRecord& record) {
            shown.push_back(
                {record.kind, record.number, record.ns, {record.words.begin(), record.words.end()}});
        };
    };
    const CommandSpec& get = *CommandTable::instance().find("get");
    CommandTrace trace;
    trace.visit_records(add_to(visited));
    trace.add(TraceRecord::Kind::scripted, 3, 0, std::vector<std::string_view>{"get", "k"});
    trace.count_call(get, 7);
    trace.count_failure(get, "WRONGTYPE Operation");
    trace.visit_records(add_to(visited));
    std::string bytes;
    trace.encode(bytes);
    std::ranges::for_each(decode_trace(bytes).value().records, add_to(decoded));
    EXPECT_EQ(visited.size(), 3u);
    EXPECT_EQ(visited, decoded);
}

TEST(CommandTrace, ATruncatedRecordIsRefused) {
    constexpr size_t kTotalsBytes = 3;
    CommandTrace trace;
    trace.count_failure(*CommandTable::instance().find("get"), "WRONGTYPE Operation");
    std::string bytes;
    trace.encode(bytes);
    EXPECT_THAT(decode_trace(bytes).value().records.at(0).words, testing::ElementsAre("get", "WRONGTYPE"));
    for (size_t size = 0; size < bytes.size(); ++size)
        EXPECT_EQ(decode_trace(std::string_view(bytes).substr(0, size)).has_value(), size == kTotalsBytes)
            << size;
}

}  // namespace
}  // namespace torc
