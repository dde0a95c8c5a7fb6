extern "C" {
#include "deploy/config/local_time.h"
}

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <string>

namespace
{

constexpr uint64_t kNow = UINT64_C(1764500000000); /* 2025-11-30 10:53:20 UTC */

class CtlTime : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        setenv("TZ", "UTC-2", 1); /* two hours east */
        tzset();
    }
    void TearDown() override
    {
        unsetenv("TZ");
        tzset();
    }

    static void zone(const char *name)
    {
        setenv("TZ", name, 1);
        tzset();
    }

    /* ERR_INVAL leaves *out_ms alone and says why. */
    static enum err parse(const char *text, uint64_t *out_ms, std::string *out_why = nullptr)
    {
        struct buf why;
        uint64_t before = *out_ms;
        buf_init(&why, 4096);
        enum err e = local_time_parse(text, kNow, out_ms, &why);
        std::string said(reinterpret_cast<const char *>(buf_slice(&why).p), why.len);
        buf_fini(&why);
        EXPECT_EQ(e == OK, said.empty()) << text;
        EXPECT_TRUE(e == OK || *out_ms == before) << text;
        if (out_why != nullptr) {
            *out_why = said;
        }
        return e;
    }

    static uint64_t at(const char *text)
    {
        uint64_t ms = 0;
        EXPECT_EQ(OK, parse(text, &ms)) << text;
        return ms;
    }
};

TEST_F(CtlTime, points_are_of_this_zone_or_with_a_z_of_utc)
{
    EXPECT_EQ(UINT64_C(1764500000000), at("2025-11-30T10:53:20Z"));
    EXPECT_EQ(UINT64_C(1764500000000), at("2025-11-30T12:53:20"));
    EXPECT_EQ(UINT64_C(1764500000000), at("2025-11-30 12:53:20"));
    EXPECT_EQ(UINT64_C(1764499980000), at("2025-11-30 12:53"));
    EXPECT_EQ(UINT64_C(1764460800000), at("2025-11-30Z"));
    EXPECT_EQ(UINT64_C(1764453600000), at("2025-11-30"));
    EXPECT_EQ(UINT64_C(1764500000000), at("2025-11-30 10:53:20 UTC")) << "as restore tells times";
    EXPECT_EQ(UINT64_C(1764500000000), at("@1764500000"));
    EXPECT_EQ(UINT64_C(1764500000250), at("@1764500000.250"));
}

TEST_F(CtlTime, durations_are_so_long_ago)
{
    EXPECT_EQ(kNow - 7200000, at("2h"));
    EXPECT_EQ(kNow - 3 * UINT64_C(86400000), at("3 d"));
    EXPECT_EQ(kNow, at("0"));
}

TEST_F(CtlTime, what_is_no_time_is_refused_and_leaves_the_result_alone)
{
    for (const char *text :
         {"", "noon", "2025-13-01", "2025-11-30T25:00", "2025-11-30x", "2025-11-30 12:53:20 Z", "12:00", "-2h",
          "2 weeks", "99999999999 d", "1900-01-01", "@", "@1.5", "@99999999999999999999", "@x"}) {
        uint64_t ms = 7;
        EXPECT_EQ(ERR_INVAL, parse(text, &ms)) << text;
    }
}

TEST_F(CtlTime, an_hour_that_comes_twice_is_refused_with_both_meanings)
{
    uint64_t ms = 7;
    std::string why;
    zone("CET-1CEST,M3.5.0,M10.5.0/3");
    EXPECT_EQ(ERR_INVAL, parse("2026-10-25 02:30", &ms, &why));
    EXPECT_NE(std::string::npos, why.find("2026-10-25T00:30:00Z or 2026-10-25T01:30:00Z")) << why;
    EXPECT_EQ(UINT64_C(1792886340000), at("2026-10-25 01:59"));
    EXPECT_EQ(UINT64_C(1792893600000), at("2026-10-25 03:00"));
    EXPECT_EQ(ERR_INVAL, parse("2026-03-29T02:30:00", &ms, &why));
    EXPECT_NE(std::string::npos, why.find("set forward")) << why;
    EXPECT_EQ(UINT64_C(1774746000000), at("2026-03-29 03:00"));
    zone("XXX0YYY,M3.5.0/0,M10.5.0/1"); /* both at midnight */
    EXPECT_EQ(UINT64_C(1774742400000), at("2026-03-29")) << "the day began at one o'clock";
    EXPECT_EQ(UINT64_C(1792882800000), at("2026-10-25")) << "at the first midnight";
}

TEST_F(CtlTime, a_day_that_its_month_lacks_is_refused)
{
    uint64_t ms = 7;
    std::string why;
    for (const char *text : {"2026-02-29", "2026-04-31 10:00", "2026-02-30T10:00Z"}) {
        EXPECT_EQ(ERR_INVAL, parse(text, &ms, &why)) << text;
    }
    EXPECT_EQ(UINT64_C(1709164800000), at("2024-02-29Z"));
}

TEST_F(CtlTime, is_shown_in_this_zone)
{
    char out[32];
    local_time_format(1764500000, out);
    EXPECT_STREQ("2025-11-30 12:53:20", out);
    local_time_format(INT64_MAX, out);
    EXPECT_STRNE("", out);
}

} // namespace
