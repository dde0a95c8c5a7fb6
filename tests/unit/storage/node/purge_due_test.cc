extern "C" {
#include "storage/node/jobs/housekeeper/purge_due.h"
#include "storage/apply/context/dedupe.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

class PurgeWalk : public ::testing::Test
{
  protected:
    /* Makes accounts, and ends a walk over them just before their dedupe records expire. */
    void walk_over(uint64_t accounts)
    {
        s.now_ms -= s.now_ms % DEDUPE_BUCKET_MS;
        ended_ms = s.now_ms + DEDUPE_BUCKET_MS + DEDUPE_MS_DEFAULT - 1;
        for (uint64_t id = 1; id <= accounts; id++) {
            ASSERT_EQ(OK, s.create_account(id));
        }
        ASSERT_EQ(OK, s.create(1, "Old").status);
        for (int look = 0; look < 10 && walk.ended_wall_ms == 0; look++) {
            ASSERT_FALSE(due_at(ended_ms));
        }
        ASSERT_EQ(ended_ms, walk.ended_wall_ms);
    }

    bool due_at(uint64_t wall_ms)
    {
        struct housekeeping_purge step = {};
        struct kv_txn *t = nullptr;
        EXPECT_EQ(OK, kv_begin(s.kv, false, &t));
        EXPECT_EQ(OK, purge_walk_next(&walk, t, s.prefix, wall_ms, s.level, &step));
        kv_abort(t);
        return step.due;
    }

    Shard s;
    struct purge_walk walk = {};
    uint64_t ended_ms = 0;
};

TEST_F(PurgeWalk, rests_two_seconds_for_each_account)
{
    walk_over(10);
    EXPECT_FALSE(due_at(ended_ms + 19999));
    EXPECT_TRUE(due_at(ended_ms + 22000)); /* the shard's own account may count too */
}

TEST_F(PurgeWalk, rests_ten_minutes_at_most)
{
    walk_over(310);
    EXPECT_FALSE(due_at(ended_ms + 599999));
    EXPECT_TRUE(due_at(ended_ms + 600000));
}

TEST_F(PurgeWalk, looks_again_at_accounts_that_were_due_but_not_for_ever)
{
    int steps = 0;
    s.level = LEVEL_NOW;
    walk_over(10);
    while (steps < 1000 && due_at(ended_ms + 22000)) {
        steps++;
    }
    EXPECT_EQ(steps, 201);
}

TEST_F(PurgeWalk, begins_anew_when_the_clock_is_set_back)
{
    walk_over(10);
    EXPECT_FALSE(due_at(ended_ms - 1));
    EXPECT_EQ(ended_ms - 1, walk.ended_wall_ms);
}

TEST_F(PurgeWalk, a_removed_account_does_not_wait_for_the_rest)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = 2;
    walk_over(10);
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, op.account).status);
    EXPECT_TRUE(due_at(ended_ms + 1));
}

} // namespace
