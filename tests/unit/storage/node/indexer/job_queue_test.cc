extern "C" {
#include "storage/node/indexer/job_queue.h"
}

#include <gtest/gtest.h>

#include <vector>

extern "C" {
#include "proto/base/mem.h"
}

namespace
{

using Accounts = std::vector<uint64_t>;

class JobQueue : public testing::Test
{
  protected:
    JobQueue()
    {
        job_queue_init(&a);
    }
    ~JobQueue() override
    {
        job_queue_fini(&a);
    }

    static struct index_job job_of(uint64_t account, enum job_rank rank, uint64_t from = 0)
    {
        struct index_job j = {};
        j.shard = {1};
        j.account = {account};
        j.rank = rank;
        j.asked = rank == JOB_ASKED;
        j.from = from;
        return j;
    }

    void add(uint64_t account, enum job_rank rank, uint64_t from = 0)
    {
        struct index_job j = job_of(account, rank, from);
        ASSERT_EQ(OK, job_queue_add(&a, &j, now));
    }

    Accounts all_due()
    {
        Accounts order;
        while (job_queue_take_urgent(&a, now, &last) || job_queue_take_background(&a, now, &last)) {
            order.push_back(last.account.v);
            job_queue_done(&a);
        }
        return order;
    }

    struct job_queue a;
    struct index_job last = {};
    uint64_t now = 1000;
};

TEST_F(JobQueue, many_changes_of_an_account_cost_one_look_after_a_while)
{
    for (int i = 0; i < 1000; i++, now++) {
        add(7, JOB_CHANGED);
    }
    now = 1000 + JOB_QUEUE_SETTLE_MS - 1;
    EXPECT_EQ(Accounts{}, all_due());
    now++;
    EXPECT_EQ(Accounts{7}, all_due());
    EXPECT_EQ(0u, job_queue_count(&a));
}

TEST_F(JobQueue, a_change_that_may_not_be_committed_yet_is_looked_at_again)
{
    add(7, JOB_CHANGED);
    now += JOB_QUEUE_SETTLE_MS;
    add(7, JOB_CHANGED);
    EXPECT_EQ(Accounts{7}, all_due());
    now += JOB_QUEUE_SETTLE_MS;
    EXPECT_EQ(Accounts{7}, all_due());
    EXPECT_EQ(0u, job_queue_count(&a));
}

TEST_F(JobQueue, searches_go_first_then_operators_and_the_two_other_ranks_take_turns)
{
    for (uint64_t i = 1; i <= 3; i++) {
        add(10 + i, JOB_BACKLOG);
        add(20 + i, JOB_CHANGED);
    }
    add(30, JOB_ASKED);
    add(13, JOB_SEARCHED);
    now += JOB_QUEUE_SETTLE_MS;
    EXPECT_EQ((Accounts{13, 30, 21, 11, 22, 12, 23}), all_due());
}

TEST_F(JobQueue, changes_do_not_hold_up_an_accounts_backlog)
{
    add(7, JOB_CHANGED);
    add(7, JOB_BACKLOG);
    add(7, JOB_CHANGED);
    EXPECT_EQ(Accounts{7}, all_due());
}

TEST_F(JobQueue, two_jobs_of_an_account_do_the_work_of_both)
{
    add(7, JOB_BACKLOG, 900);
    add(7, JOB_ASKED, 1);
    add(7, JOB_SEARCHED);
    add(7, JOB_BACKLOG, 500);
    EXPECT_EQ(Accounts{7}, all_due());
    EXPECT_EQ(JOB_SEARCHED, last.rank);
    EXPECT_TRUE(last.asked);
    EXPECT_EQ(1u, last.from);
}

TEST_F(JobQueue, an_operator_waits_also_while_the_job_is_worked_on)
{
    add(7, JOB_BACKLOG);
    EXPECT_FALSE(job_queue_asked(&a));
    add(7, JOB_ASKED);
    add(7, JOB_ASKED);
    ASSERT_TRUE(job_queue_take_urgent(&a, now, &last));
    EXPECT_TRUE(job_queue_asked(&a));
    job_queue_done(&a);
    EXPECT_FALSE(job_queue_asked(&a));
}

TEST_F(JobQueue, without_memory_nothing_is_added)
{
    struct index_job j = job_of(7, JOB_ASKED);
    for (uint64_t n = 1; n <= 2; n++) {
        mem_fail_nth(n);
        EXPECT_EQ(ERR_NOMEM, job_queue_add(&a, &j, now));
    }
    mem_fail_nth(0);
    EXPECT_FALSE(job_queue_asked(&a));
    EXPECT_EQ(Accounts{}, all_due());
}

} // namespace
