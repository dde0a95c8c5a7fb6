extern "C" {
#include "storage/node/scrub/scrub_rate.h"
}

#include <gtest/gtest.h>

namespace
{

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kTB = 1000000000000;
constexpr uint64_t kDayMs = 24 * 3600 * 1000;

TEST(ScrubRate, TheDefaultReadsTheLargestStoreWithinTheShortestIntervalOfANode)
{
    for (const uint64_t bytes : {4 * kTB, 12 * kTB, 24 * kTB, uint64_t{64} << 40}) {
        const struct scrub_rate rate = scrub_rate_of(0, 7 * kDayMs, bytes);
        EXPECT_NEAR(static_cast<double>(bytes / rate.bytes_per_s) / 86400, 4.67, 0.01);
        EXPECT_EQ(rate.needed_bytes_per_s, 0u);
        EXPECT_EQ(scrub_rate_of(0, 0, bytes).bytes_per_s, rate.bytes_per_s) << "without an interval";
    }
}

TEST(ScrubRate, TheDefaultHasBounds)
{
    EXPECT_EQ(scrub_rate_of(0, 7 * kDayMs, 0).bytes_per_s, 8 * kMiB);
    const struct scrub_rate hourly = scrub_rate_of(0, 3600000, 24 * kTB);
    EXPECT_EQ(hourly.bytes_per_s, 256 * kMiB);
    EXPECT_GT(hourly.needed_bytes_per_s, 24 * kTB / 3600);
}

TEST(ScrubRate, AConfiguredRateIsKeptAndReportedWhenItIsTooLow)
{
    const struct scrub_rate rate = scrub_rate_of(8 * kMiB, 7 * kDayMs, 12 * kTB);
    EXPECT_EQ(rate.bytes_per_s, 8 * kMiB);
    EXPECT_EQ(rate.needed_bytes_per_s, scrub_rate_of(0, 7 * kDayMs, 12 * kTB).bytes_per_s);
    EXPECT_EQ(scrub_rate_of(8 * kMiB, 7 * kDayMs, 4 * kTB).needed_bytes_per_s, 0u);
    EXPECT_EQ(scrub_rate_of(8 * kMiB, 0, 12 * kTB).needed_bytes_per_s, 0u);
    EXPECT_EQ(scrub_rate_of(1024 * kMiB, 7 * kDayMs, kTB).bytes_per_s, 1024 * kMiB);
}

/* Each sleep lasts a millisecond too long, and every tenth step waits 20 ms for the disk. */
TEST(ScrubRate, ThePaceMakesUpForLateWakeupsAndSlowSteps)
{
    struct scrub_pace pace = {};
    uint64_t now_us = 1000000;
    for (int step = 0; step < 2560; step++) {
        now_us += step % 10 == 0 ? 20000 : 100;
        const uint64_t rest_ms = scrub_pace_rest_ms(&pace, kMiB / 4, 64 * kMiB, now_us);
        now_us += rest_ms > 0 ? 1000 * (rest_ms + 1) : 0;
    }
    EXPECT_NEAR(static_cast<double>(now_us), 11e6, 0.05e6);
    EXPECT_EQ(scrub_pace_rest_ms(&pace, 64 * kMiB, 64 * kMiB, now_us + 3600000000), 750u) << "after an idle hour";
}

} // namespace
