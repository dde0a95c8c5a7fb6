extern "C" {
#include "storage/node/cluster/conditions.h"
}

#include <gtest/gtest.h>

#include <vector>

namespace
{

/* The cluster's time as clocks ahead of one of them give it; INT64_MIN: there is none. */
int64_t time_of(std::vector<int64_t> ahead)
{
    int64_t ms = 0;
    return conditions_time(ahead.data(), ahead.size(), &ms) ? ms : INT64_MIN;
}

TEST(Conditions, TheClusterTimeIsTheMiddleOfTheClocksThatAgree)
{
    EXPECT_EQ(0, time_of({0, 0, 600000}));
    EXPECT_EQ(600000, time_of({0, 600000, 600010})) << "this node is the one that is off";
    EXPECT_EQ(20, time_of({-600000, 0, 20, 40, 600000}));
    EXPECT_EQ(10, time_of({10, 0}));
}

TEST(Conditions, ClocksThatDoNotAgreeSayNothing)
{
    EXPECT_EQ(INT64_MIN, time_of({}));
    EXPECT_EQ(INT64_MIN, time_of({0}));
    EXPECT_EQ(INT64_MIN, time_of({0, 600000}));
    EXPECT_EQ(INT64_MIN, time_of({0, 600000, 1200000}));
    EXPECT_EQ(INT64_MIN, time_of({0, 10, 600000, 600010})) << "two against two";
}

} // namespace
