#include "base/text/quantity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace torc {
namespace {

template <class Number>
std::string quantity_error(const Result<Number>& parsed) {
    return parsed ? "accepted" : parsed.error().message;
}

TEST(Quantity, SizesMeanWhatTheyMeanInRedisAndKubernetes) {
    const std::pair<const char*, int64_t> sizes[] = {{"0", 0},
                                                     {"010", 10},
                                                     {"7b", 7},
                                                     {"1k", 1000},
                                                     {"1kb", 1024},
                                                     {"1M", 1'000'000},
                                                     {"1MB", 1 << 20},
                                                     {"1g", 1'000'000'000},
                                                     {"1tb", 1LL << 40},
                                                     {"4Gi", 4LL << 30},
                                                     {"2 GiB", 2LL << 30},
                                                     {"1.5gb", 3LL << 29},
                                                     {"0.1kb", 102},
                                                     {"129e6", 129'000'000},
                                                     {"9223372036854775807", INT64_MAX}};
    for (const auto& [text, bytes] : sizes) EXPECT_EQ(parse_bytes(text).value_or(-1), bytes) << text;
    for (const char* text : {"", "gb", "-1", "1.5", "1,5gb", "1gbb", "1x", "1gb1", "inf", "nan", "1e99999"})
        EXPECT_THAT(quantity_error(parse_bytes(text)), testing::HasSubstr("is not a size")) << text;
    for (const char* text : {"9223372036854775808", "8192pb"})
        EXPECT_THAT(quantity_error(parse_bytes(text)), testing::HasSubstr("out of range")) << text;
}

TEST(Quantity, CountsAreDecimal) {
    const std::pair<const char*, uint64_t> counts[] = {
        {"0", 0},           {"100k", 100'000},     {"1.1K", 1100}, {"2M", 2'000'000},
        {"1e6", 1'000'000}, {"1B", 1'000'000'000}, {"3.0", 3},     {"18446744073709551615", UINT64_MAX}};
    for (const auto& [text, count] : counts) EXPECT_EQ(parse_count(text).value_or(99), count) << text;
    for (const char* text : {"", "k", "-1", "1kb", "1,000", "1.5", "1.0001k", "18446744073709551616"})
        EXPECT_FALSE(parse_count(text)) << text;
    EXPECT_EQ(parse_fractional_count(".5").value_or(0), 0.5);
    EXPECT_EQ(parse_fractional_count("+2.5k").value_or(0), 2500);
}

TEST(Quantity, DurationsAddTheirTerms) {
    const std::pair<const char*, int64_t> durations[] = {
        {"250ms", 250},           {"5s", 5000},
        {"1m", 60'000},           {"1w", 604'800'000},
        {"7D", 604'800'000},      {"1h30m", 5'400'000},
        {"1.5 hours", 5'400'000}, {"an hour and 30 mins", 5'400'000},
        {"1H30M", 5'400'000},     {"1M30S", 90'000},
        {"1MIN", 60'000},         {"1MS", 1}};
    for (const auto& [text, ms] : durations) EXPECT_EQ(parse_duration_ms(text).value_or(-1), ms) << text;
    for (const char* text : {"", "h", "-1s", "1h-5m", "1h30", "1x", "1,5h", "1:30", "1e30w"})
        EXPECT_FALSE(parse_duration_ms(text, {.defaults_to_seconds = true})) << text;
}

TEST(Quantity, UnclearDurationsAreRefusedWithAFix) {
    EXPECT_EQ(quantity_error(parse_duration_ms("6M")),
              "\"6M\" is ambiguous: write 6m for minutes, or 180d for months");
    EXPECT_THAT(quantity_error(parse_duration_ms("1M15d")), testing::HasSubstr("ambiguous"));
    EXPECT_THAT(quantity_error(parse_duration_ms("2 years")), testing::EndsWith("such as 730d"));
    EXPECT_THAT(quantity_error(parse_duration_ms("7")), testing::HasSubstr("lacks a unit: write 7s"));
    EXPECT_EQ(parse_duration_ms("7", {.defaults_to_seconds = true}).value_or(0), 7000);
    EXPECT_EQ(parse_duration_ms("6M", {.capital_m_is_minutes = true}).value_or(0), 360'000);
}

}  // namespace
}  // namespace torc
