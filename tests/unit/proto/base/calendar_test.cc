extern "C" {
#include "proto/base/calendar.h"
}

#include <gtest/gtest.h>

#include <ctime>
#include <string>

namespace
{

std::string formatted(int64_t s, const char *format)
{
    char text[CALENDAR_TEXT_BYTES];
    return calendar_format(s, format, text, sizeof(text));
}

TEST(Calendar, SplitsTimesAsTheCLibraryDoesAndCountsTheirDaysAgain)
{
    for (int64_t day = -800000; day<3000000; day += day> - 1000 && day < 50000 ? 1 : 97) {
        const time_t s = day * DAY_S + day * 7919 % DAY_S;
        struct tm tm;
        ASSERT_NE(gmtime_r(&s, &tm), nullptr);
        const calendar_time t = calendar_split(s);
        ASSERT_TRUE(t.year == tm.tm_year + 1900 && t.month == tm.tm_mon + 1 && t.day == tm.tm_mday) << s;
        ASSERT_TRUE(t.hour == tm.tm_hour && t.minute == tm.tm_min && t.second == tm.tm_sec) << s;
        ASSERT_EQ(t.weekday, tm.tm_wday) << s;
        ASSERT_EQ(calendar_days(t.year, t.month, t.day), t.days) << s;
        ASSERT_EQ(calendar_day_exists(t.year, t.month, t.day + 1), calendar_split(s + DAY_S).day > 1) << s;
    }
}

TEST(Calendar, FormatsAsStrftimeDoesAndParsesItsOwnTexts)
{
    for (time_t s = -30000000000; s < 250000000000; s += 99999989) {
        struct tm tm;
        char want[CALENDAR_TEXT_BYTES];
        int64_t back = 0;
        ASSERT_GT(strftime(want, sizeof(want), CALENDAR_RFC5322, gmtime_r(&s, &tm)), 0u);
        ASSERT_EQ(formatted(s, CALENDAR_RFC5322), want);
        ASSERT_TRUE(calendar_parse(slice_str(formatted(s, CALENDAR_RFC3339).c_str()), CALENDAR_RFC3339, &back));
        ASSERT_EQ(back, s);
    }
}

TEST(Calendar, TextsStopAtYearsOfFourDigits)
{
    EXPECT_EQ(formatted(INT64_MIN, CALENDAR_RFC3339), "0000-01-01T00:00:00Z");
    EXPECT_EQ(formatted(INT64_MAX, CALENDAR_RFC3339), "9999-12-31T23:59:59Z");
}

TEST(Calendar, KnowsWhichDaysExist)
{
    EXPECT_TRUE(calendar_day_exists(2000, 2, 29));
    EXPECT_FALSE(calendar_day_exists(2100, 2, 29));
    EXPECT_FALSE(calendar_day_exists(2026, 1, 0));
    EXPECT_FALSE(calendar_day_exists(2026, 0, 1));
    EXPECT_FALSE(calendar_day_exists(2026, 13, 1));
}

TEST(Calendar, FindsMonthsByTheirNamesInAnyCase)
{
    for (int month = 1; month <= 12; month++) {
        EXPECT_EQ(calendar_month_of(slice_str(calendar_month_name(month))), month);
    }
    EXPECT_EQ(calendar_month_of(slice_str("dEC")), 12);
    EXPECT_EQ(calendar_month_of(slice_str("De")), 0);
    EXPECT_EQ(calendar_month_of(slice_str("December")), 0);
}

TEST(Calendar, ReadsOffsetsFractionsAndLeapSecondsOfRfc3339)
{
    for (const char *text : {"2030-01-01T08:00:00Z", "2030-01-01t08:00:00.000z", "2030-01-01T09:30:00+01:30",
                             "2029-12-31T23:00:00-09:00", "2030-01-01T07:59:59.001Z", "2030-01-01T07:59:60Z"}) {
        int64_t s = 0;
        EXPECT_TRUE(calendar_parse_rfc3339(slice_str(text), &s)) << text;
        EXPECT_EQ(s, 1893484800) << text;
    }
}

TEST(Calendar, RefusesWhatIsNoTimeOfRfc3339)
{
    const std::string good = "2030-01-01T08:00:00.5+01:00";
    int64_t s;
    for (size_t n = 0; n < good.size(); n++) {
        EXPECT_FALSE(calendar_parse_rfc3339(slice_make(good.data(), n), &s)) << n;
    }
    for (const char *text :
         {"2030-02-30T08:00:00Z", "2030-01-01T24:00:00Z", "2030-01-01T08:60:00Z", "2030-01-01T08:00:61Z",
          "2030-01-01 08:00:00Z", "2030-01-01T08:00:00.Z", "2030-01-01T08:00:00+24:00", "2030-01-01T08:00:00+01:60",
          "2030-01-01T08:00:00ZZ", "2030-1-01T08:00:00Z"}) {
        EXPECT_FALSE(calendar_parse_rfc3339(slice_str(text), &s)) << text;
    }
}

} // namespace
