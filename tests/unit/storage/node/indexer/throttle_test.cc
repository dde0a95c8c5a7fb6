extern "C" {
#include "storage/node/indexer/throttle.h"
}

#include <gtest/gtest.h>

namespace
{

/* An indexer that always has work, on a node with a steady load. */
struct Node {
    struct throttle throttle = {};
    struct throttle_load load = {};
    uint64_t now = 1000;

    /* The milliseconds that the indexer gets. */
    uint64_t run(uint64_t ms, uint64_t entries_per_s, uint64_t cpu_ms_per_s)
    {
        uint64_t worked = 0;
        for (uint64_t end = now + ms; now < end;) {
            throttle_update(&throttle, load, now);
            bool rests = throttle_rests(&throttle, now);
            uint64_t took = rests ? 200 : throttle_step_ms(&throttle, now);
            now += took;
            load.entries += entries_per_s * took / 1000;
            load.cpu_ms += cpu_ms_per_s * took / 1000;
            if (!rests) {
                worked += took;
                throttle_worked(&throttle, took, now);
            }
        }
        return worked;
    }
};

TEST(Pace, a_quiet_node_indexes_without_a_rest)
{
    EXPECT_EQ(100000u, Node().run(100000, 100, 300));
}

TEST(Pace, writes_or_reads_of_clients_leave_a_small_share_and_never_none)
{
    for (uint64_t worked : {Node().run(1000000, 5000, 100), Node().run(1000000, 0, 900)}) {
        EXPECT_LE(worked, 21000u);
        EXPECT_GE(worked, 15000u);
    }
}

TEST(Pace, it_gives_way_after_one_step_and_is_back_soon_after_the_clients_have_gone)
{
    Node n;
    n.run(10000, 0, 0);
    EXPECT_EQ(250u, n.run(5000, 5000, 900));
    EXPECT_GE(n.run(5000, 0, 0), 5000u - THROTTLE_QUIET_MS - 200);
}

TEST(Pace, a_step_that_waited_for_the_disk_does_not_stop_it_for_long)
{
    Node n;
    n.run(1000, 5000, 0);
    throttle_worked(&n.throttle, 60000, n.now);
    EXPECT_GT(n.run(THROTTLE_REST_MS_MAX + 1000, 5000, 0), 0u);
}

} // namespace
