extern "C" {
#include "storage/node/jobs/handoff/handoffs.h"
}

#include <gtest/gtest.h>

/* The node looks once a second. */
static unsigned tries(uint64_t from_s, uint64_t to_s)
{
    const uint64_t made = 1795251600400;
    unsigned n = 0;
    for (uint64_t s = from_s; s < to_s; s++) {
        n += handoffs_is_due(made, made - 300 + s * 1000, made + 700 + s * 1000) ? 1 : 0;
    }
    return n;
}

TEST(Handoffs, copies_that_wait_for_room_are_tried_at_growing_intervals)
{
    EXPECT_EQ(tries(0, 1), 0u) << "it was full just now";
    EXPECT_GE(tries(1, 10), 8u);
    EXPECT_GE(tries(1, 60), 20u);
    for (uint64_t s = 60; s < 80000; s += 1000) {
        EXPECT_GE(tries(s, s + s / 8 + 2), 1u) << s;
    }
    EXPECT_LE(tries(0, 86400), 300u);
}

TEST(Handoffs, after_a_start_and_when_clocks_step_all_are_looked_at_soon)
{
    EXPECT_TRUE(handoffs_is_due(5000, 0, 6000));
    EXPECT_FALSE(handoffs_is_due(5000, 4000, 4500)) << "the clock went back";
    EXPECT_TRUE(handoffs_is_due(5000, 10000, 3600000));
    EXPECT_TRUE(handoffs_is_due(5000, 4700, 3600000)) << "the clock stepped before the first look";
}

TEST(Handoffs, scheduled_mail_is_not_looked_at_again_before_the_first_release)
{
    struct handoffs_walk walk = {};
    struct handoff_due due = {};
    walk.release_ms = UINT64_MAX;
    due.postponed = true;
    for (uint64_t release_ms : {9000, 7000, 8000}) {
        due.entry_ms = release_ms;
        EXPECT_TRUE(handoffs_put_off(&walk, &due, 5000));
    }
    EXPECT_FALSE(walk.left);
    EXPECT_EQ(7000u, walk.release_ms);
    EXPECT_FALSE(handoffs_put_off(&walk, &due, 8000));
    due.held = true;
    walk.release_ms = UINT64_MAX;
    EXPECT_TRUE(handoffs_put_off(&walk, &due, 9000));
    EXPECT_LT(walk.release_ms, 20000u) << "its release has to be noticed";
}
