extern "C" {
#include "storage/node/cluster/clock_watch.h"
}

#include <gtest/gtest.h>

namespace
{

constexpr uint64_t kOneHourMs = 3600000;

class ClockWatch : public testing::Test
{
  protected:
    struct Clock : public ::clock {
        uint64_t wall = 500000 * kOneHourMs, mono = kOneHourMs;
    } now;
    struct clock_watch watch = {};
    struct condition self = {};

    ClockWatch()
    {
        self.clock_compared = true;
        now.wall_ms = [](struct clock *c) { return static_cast<Clock *>(c)->wall; };
        now.mono_ms = [](struct clock *c) { return static_cast<Clock *>(c)->mono; };
    }

    /* Ticks once a second. */
    void pass(uint64_t ms, size_t members = 3)
    {
        for (uint64_t passed = 0; passed < ms; passed += 1000) {
            now.wall += 1000;
            now.mono += 1000;
            clock_watch_tick(&watch, &now, &self, members);
        }
    }

    bool doubted()
    {
        return clock_watch_is_doubted(&watch, &now);
    }
};

TEST_F(ClockWatch, a_jump_ahead_is_doubted_at_once_and_trusted_if_no_verdict_comes)
{
    pass(1000);
    EXPECT_FALSE(doubted());
    now.wall += kOneHourMs;
    EXPECT_TRUE(doubted());
    pass(CLOCK_WATCH_VERDICT_MS);
    EXPECT_TRUE(doubted());
    pass(1000);
    EXPECT_FALSE(doubted());
}

TEST_F(ClockWatch, a_clock_that_the_others_find_far_ahead_stays_doubted)
{
    self.clock_off = true;
    self.clock_ms = CLOCK_WATCH_AHEAD_MS_MAX;
    pass(1000);
    EXPECT_FALSE(doubted());
    self.clock_ms++;
    pass(kOneHourMs);
    EXPECT_TRUE(doubted());
    self.clock_off = false;
    pass(CLOCK_WATCH_VERDICT_MS);
    EXPECT_FALSE(doubted());
}

TEST_F(ClockWatch, a_start_is_doubted_until_the_clock_has_been_compared)
{
    self.clock_compared = false;
    pass(2000);
    EXPECT_TRUE(doubted());
    self.clock_compared = true;
    pass(1000);
    EXPECT_FALSE(doubted());
    self.clock_compared = false;
    pass(1000);
    EXPECT_FALSE(doubted());
}

TEST_F(ClockWatch, a_start_is_trusted_if_no_verdict_comes)
{
    self.clock_compared = false;
    pass(CLOCK_WATCH_VERDICT_MS);
    EXPECT_TRUE(doubted());
    pass(1000);
    EXPECT_FALSE(doubted());
}

TEST_F(ClockWatch, a_node_that_starts_alone_is_not_doubted_when_others_join)
{
    self.clock_compared = false;
    pass(1000, 1);
    pass(1000);
    EXPECT_FALSE(doubted());
}

TEST_F(ClockWatch, a_pause_a_step_back_and_a_jump_of_a_single_node_are_not_doubted)
{
    pass(1000);
    now.wall += kOneHourMs;
    now.mono += kOneHourMs;
    EXPECT_FALSE(doubted());
    now.wall -= kOneHourMs;
    pass(1000, 1);
    now.wall += 9 * kOneHourMs;
    EXPECT_FALSE(doubted());
    pass(1000);
    EXPECT_FALSE(doubted());
}

} // namespace
