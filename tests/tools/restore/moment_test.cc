#include "tools/restore/moment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace torc {
namespace {

constexpr int64_t kMarchFirstMs = 1'772'323'200'000;  // 2026-03-01T00:00:00Z
constexpr int64_t kMinute = 60'000, kHour = 60 * kMinute;

/// The local zone is an hour east of UTC, and two in summer. It is 16:00 there.
class Moments : public testing::Test {
  protected:
    Moments() { ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1); }
    ~Moments() override {
        ::unsetenv("TZ");
        ::tzset();
    }

    /// Since midnight in UTC.
    static int64_t ms(std::string_view text) {
        const auto moment = parse_moment(text, kNowMs);
        EXPECT_TRUE(moment) << text;
        return ms_of_lsn(moment.value_or(0)) - kMarchFirstMs;
    }
    static std::string error(std::string_view text) {
        const auto moment = parse_moment(text, kNowMs);
        return moment ? "" : moment.error().message;
    }

    static constexpr int64_t kNowMs = kMarchFirstMs + 15 * kHour;
};

TEST_F(Moments, TakeIso8601WithAZone) {
    for (const char* text : {"2026-03-01T14:02:00Z", "2026-03-01 14:02 UTC", "20260301T140200Z",
                             "2026-03-01T16:02+02:00", "2026-03-01 19:32:00 +0530", "2026-03-01T06:02-08"})
        EXPECT_EQ(ms(text), 14 * kHour + 2 * kMinute) << text;
    EXPECT_EQ(ms("2026-03-01T00:00:01.5Z"), 1500);
    EXPECT_EQ(ms("2026-03-01T00:00:01.123456789+00:00"), 1123);
}

TEST_F(Moments, AreLocalWithoutAZone) {
    for (const char* text : {"2026-03-01T14:02", " 2026-03-01 14:02:00 ", "14:02", "today at 2:02 PM"})
        EXPECT_EQ(ms(text), 13 * kHour + 2 * kMinute) << text;
    EXPECT_EQ(ms("2026-03-01"), -kHour);
    EXPECT_EQ(ms("12am"), -kHour);
    EXPECT_EQ(ms("yesterday 23:55"), -kHour - 5 * kMinute);
    EXPECT_EQ(ms("2026-04-01 02:00"), 31 * (24 * kHour));
}

TEST_F(Moments, TakeAnyNumericDateThatBeginsWithItsYear) {
    for (const char* text : {"2026/03/01 14:02:00", "2026/3/1 14:02", "2026.03.01 2:02pm", "2026-3-1T14:02"})
        EXPECT_EQ(ms(text), 13 * kHour + 2 * kMinute) << text;
    EXPECT_EQ(ms("2026/03/01"), -kHour);
}

TEST_F(Moments, RefuseADateThatEndsWithItsYearAndSuggestItsReadings) {
    for (const char* text : {"03/01/2026", "3.1.2026 14:02", "03-01-26"})
        EXPECT_THAT(error(text), testing::EndsWith("write the date as 2026-01-03 or 2026-03-01")) << text;
    EXPECT_THAT(error("12/31/2026 14:02"), testing::EndsWith("write the date as 2026-12-31"));
}

TEST_F(Moments, RefuseAnAgeThatMayMeanMonths) {
    EXPECT_THAT(error("1M ago"), testing::HasSubstr("write 1m for minutes, or 30d for months"));
    EXPECT_EQ(ms("1H30M AGO"), ms("90m ago"));
}

TEST_F(Moments, TakeWhatOtherProgramsPrint) {
    for (const char* text : {
             "01 Mar 2026 14:02:17.000",  // the server's log
             "4711:M 01 Mar 2026 14:02:17.000",
             "Sun Mar  1 14:02:17 CET 2026",  // date
             "Sun Mar  1 01:02:17 PM UTC 2026",
             "Sun Mar  1 16:02:17 +03 2026",
             "Sun 01 Mar 2026 08:02:17 AM EST",
             "Sun  1 Mar 13:02:17 GMT 2026",
             "Sun, 01 Mar 2026 14:02:17 +0100",
             "2026-03-01T14:02:17,000000000+01:00",
             "Sun 2026-03-01 14:02:17 CET",  // systemd
             "Mar 01 14:02:17",
             "1772370137000000",
             "2026-03-01 14:02:17,000",  // Python
             "Sun Mar  1 14:02:17 2026",
             "1772370137000000000",
         })
        EXPECT_EQ(ms(text), 13 * kHour + 2 * kMinute + 17'000) << text;
    EXPECT_EQ(ms("Dec 31 23:00:00"), ms("2025-12-31 23:00"));
    EXPECT_EQ(ms("2026-10-25 02:30 CET") - ms("2026-10-25 02:30 CEST"), kHour);
}

TEST_F(Moments, TakeAnAmbiguousAbbreviationOnlyOfTheLocalZone) {
    EXPECT_THAT(error("14:02 IST"), testing::HasSubstr("ambiguous zone"));
    ::setenv("TZ", "IST-5:30", 1);
    EXPECT_EQ(ms("14:02 IST"), 8 * kHour + 32 * kMinute);
}

TEST_F(Moments, RefuseLocalTimesInAnUnknownZone) {
    for (const char* zone : {"Europe/Berlinn", "Europe", ":Nowhere", "CEST", "+02:00"}) {
        ::setenv("TZ", zone, 1);
        EXPECT_THAT(error("14:02"), testing::HasSubstr("doesn't know the zone")) << zone;
        EXPECT_EQ(ms("14:00Z"), ms("an hour ago"));
    }
    for (const char* zone : {"", "UTC", "<+00>0"}) {
        ::setenv("TZ", zone, 1);
        EXPECT_EQ(ms("14:00"), 14 * kHour) << zone;
    }
}

TEST_F(Moments, CountBackFromNow) {
    EXPECT_EQ(ms("now"), 15 * kHour);
    EXPECT_EQ(ms("10 minutes ago"), 15 * kHour - 10 * kMinute);
    EXPECT_EQ(ms("250ms ago"), 15 * kHour - 250);
    for (const char* text : {"1h30m ago", "1.5 hours ago", "an hour and 30 mins ago", "5400 seconds ago"})
        EXPECT_EQ(ms(text), 15 * kHour - 90 * kMinute) << text;
}

TEST_F(Moments, TakeUnixTimesAndLsns) {
    EXPECT_EQ(ms("1772323201"), 1000);
    EXPECT_EQ(ms("@1772323201.25"), 1250);
    EXPECT_EQ(ms("1772323200007"), 7);
    EXPECT_EQ(parse_moment("lsn:116150973235200003", kNowMs).value_or(0), 116150973235200003U);
}

TEST_F(Moments, IncludeTheirWholeMillisecond) {
    EXPECT_EQ(ms_of_lsn(parse_moment("now", kNowMs).value_or(0) + 1), kNowMs + 1);
}

TEST_F(Moments, RefuseEverythingElse) {
    for (const char* text : {"",
                             "soon",
                             "14",
                             "25:00",
                             "14:60",
                             "13pm",
                             "2026-02-30",
                             "2026-03-01T",
                             "yesterday",
                             "10 minutes",
                             "10 ago",
                             " ago",
                             "3 months ago",
                             "Mon 2026-03-01 14:02",
                             "Sun 14:02",
                             "30 Feb 2026 14:02",
                             "1,000 seconds ago",
                             "14:02+25",
                             "lsn:",
                             "lsn:1x",
                             "lsn:99999999999999999999",
                             "31/31/2026",
                             "2026/02/30",
                             "2026/03-01",
                             "12345"})
        EXPECT_THAT(error(text), testing::HasSubstr("is not a time")) << text;
    EXPECT_THAT(error("999999999 weeks ago"), testing::HasSubstr("out of range"));
    EXPECT_THAT(error("1960-01-01"), testing::HasSubstr("out of range"));
}

TEST_F(Moments, RefuseLocalTimesThatAChangeOfTheClocksMakesUnclear) {
    EXPECT_THAT(error("2026-03-29 02:30"), testing::HasSubstr("doesn't exist"));
    EXPECT_THAT(error("2026-10-25 02:30"), testing::HasSubstr("occurs twice"));
    EXPECT_EQ(error("2026-10-25 02:30+02:00"), "");
}

TEST_F(Moments, AreShownAsTheyAreTaken) {
    EXPECT_EQ(time_text(kMarchFirstMs + 7), "2026-03-01T01:00:00.007+01:00");
    EXPECT_EQ(ms(time_text(kMarchFirstMs + 7)), 7);
}

}  // namespace
}  // namespace torc
