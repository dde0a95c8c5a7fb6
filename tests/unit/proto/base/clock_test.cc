extern "C" {
#include "proto/base/clock.h"
}

#include <gtest/gtest.h>

#include <ctime>

TEST(Clock, WallTimeIsTheEpochsMilliseconds)
{
    uint64_t before = static_cast<uint64_t>(time(nullptr)) * 1000;
    uint64_t now = clock_wall_ms(clock_system());
    EXPECT_GE(now + 1000, before);
    EXPECT_LE(now, static_cast<uint64_t>(time(nullptr) + 2) * 1000);
}

TEST(Clock, MonotonicClocksNeverGoBack)
{
    uint64_t mono = 0;
    uint64_t perf = 0;
    for (int i = 0; i < 10000; i++) {
        uint64_t m = clock_mono_ms(clock_system());
        uint64_t p = clock_perf_us();
        ASSERT_GE(m, mono);
        ASSERT_GE(p, perf);
        mono = m;
        perf = p;
    }
    struct timespec ts;
    ASSERT_EQ(clock_gettime(CLOCK_BOOTTIME, &ts), 0);
    EXPECT_NEAR(static_cast<double>(mono), static_cast<double>(ts.tv_sec) * 1000, 5000);
}
