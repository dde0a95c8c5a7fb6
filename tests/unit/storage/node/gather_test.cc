extern "C" {
#include "storage/node/writer/gather.h"
}

#include <gtest/gtest.h>

namespace
{

constexpr uint64_t FLUSH_US = 200;

class Gather : public testing::Test
{
  protected:
    void arrive(int n)
    {
        for (int i = 0; i < n; i++) {
            completed = gather_add(&g);
        }
    }
    /* `late` writes arrive if the turn waits, and otherwise during its flush, as `during` do. Returns the wait's limit.
     */
    uint64_t turn(int late, int during)
    {
        const uint64_t until_us = gather_begin(&g, now_us);
        const uint64_t limit_us = until_us == 0 ? 0 : until_us - now_us;
        arrive(until_us != 0 ? late : 0);
        gather_end(&g, until_us != 0);
        arrive(during + (until_us != 0 ? 0 : late));
        now_us += flush_us;
        total_us += flush_us;
        gather_turned(&g, total_us, now_us);
        return limit_us;
    }
    struct gather g = {};
    bool completed = false;
    uint64_t flush_us = FLUSH_US;
    uint64_t now_us = 1000;
    uint64_t total_us = 0;
};

TEST_F(Gather, ClientsThatTookTurnsComeToShareAFlush)
{
    arrive(2);
    EXPECT_EQ(turn(0, 2), 0u);
    EXPECT_GT(turn(2, 0), 0u);
    EXPECT_TRUE(completed);
    for (int i = 0; i < 50; i++) {
        arrive(1);
        const uint64_t limit_us = turn(3, 0);
        EXPECT_GT(limit_us, 0u);
        EXPECT_LE(limit_us, 2 * FLUSH_US);
        EXPECT_EQ(g.taken, 4u);
    }
}

TEST_F(Gather, ASingleClientAndALargeBatchNeverWait)
{
    for (int i = 0; i < 50; i++) {
        arrive(1);
        EXPECT_EQ(turn(0, 0), 0u);
    }
    for (int i = 0; i < 50; i++) {
        EXPECT_EQ(turn(0, 20), 0u);
    }
}

TEST_F(Gather, ClientsThatDoNotComeBackAreSeldomWaitedFor)
{
    int waits = 0;
    for (int i = 0; i < 2000; i++) {
        waits += turn(0, 2) != 0;
    }
    EXPECT_GT(waits, 0);
    EXPECT_LT(waits, 20);
}

TEST_F(Gather, ASlowDiskMakesNoLongWait)
{
    flush_us = 50000;
    arrive(2);
    EXPECT_EQ(turn(0, 2), 0u);
    EXPECT_GT(turn(2, 0), 0u);
    for (int i = 0; i < 50; i++) {
        arrive(1);
        EXPECT_LE(turn(3, 0), 1000u);
    }
}

} // namespace
