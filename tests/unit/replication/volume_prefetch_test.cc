/* Work whose pages may lie on the disk waits for its dry run, and other work does not
 * (replication/group/group_prefetch.h).
 */
#include <utility>

extern "C" {
#include "storage/kv/kv_dry_run.h"
}

#include "peers_fixture.h"

namespace
{

class Prefetch : public Peers
{
  protected:
    void TearDown() override
    {
        Peers::TearDown();
        for (struct repl_prefetch *job : jobs) {
            prefetch_end(job);
        }
    }
    void prefetch_at(uint64_t node)
    {
        id = node;
        auto submit = [](void *ctx, struct repl_prefetch *job) { static_cast<Prefetch *>(ctx)->jobs.push_back(job); };
        volume_prefetch_by(nodes[id]->volume, {submit, this});
    }
    /* Runs the jobs that there are, and gives them back. */
    void finish_jobs()
    {
        for (struct repl_prefetch *job : std::exchange(jobs, {})) {
            struct kv_txn *snapshot;
            struct kv_txn *t;
            const struct repl_fsm fsm = dry.fsm();
            memcpy(dry.prefix, nodes[id]->machine.prefix, sizeof(dry.prefix));
            ASSERT_EQ(kv_begin(nodes[id]->kv, false, &snapshot), OK);
            ASSERT_EQ(kv_dry_run_begin(snapshot, &t), OK);
            const enum err e = job->run(job, t, &fsm);
            EXPECT_TRUE(e == OK || e == ERR_NOTFOUND) << err_name(e);
            kv_abort(t);
            kv_abort(snapshot);
            volume_prefetched(nodes[id]->volume, job);
        }
    }
    void run_with_jobs(uint64_t ms)
    {
        for (; ms > 0; ms -= 50) {
            finish_jobs();
            run(50);
        }
    }
    void write(int n, const std::string &body = "")
    {
        for (int i = 0; i < n; i++) {
            ASSERT_EQ(one(1, "entry", body), OK);
        }
    }
    uint64_t id = 0;
    Machine dry;
    std::vector<struct repl_prefetch *> jobs;
};

TEST_F(Prefetch, AFollowerAcknowledgesAtOnceAndAppliesAfterTheDryRun)
{
    start();
    isolate(3);
    prefetch_at(2);
    const uint64_t applied = status(2).applied;
    write(3);
    run(500);
    EXPECT_EQ(status(2).applied, applied);
    run_with_jobs(200);
    EXPECT_EQ(dry.applied, 3);
    EXPECT_EQ(state(2), state(1));
}

TEST_F(Prefetch, AFollowerThatComesToLeadDoesNotWait)
{
    start();
    prefetch_at(2);
    write(3);
    ASSERT_EQ(volume_transfer(nodes[1]->volume, SHARD, {2}), OK);
    run(500);
    EXPECT_EQ(one(2, "more"), OK);
    EXPECT_EQ(status(2).applied, status(2).log_last);
}

TEST_F(Prefetch, AFollowerDoesNotFallFarBehindForADryRunThatNeverEnds)
{
    log_entries_max = 100000;
    start();
    prefetch_at(2);
    std::list<Write> writes;
    for (int i = 0; i < 1500; i++) {
        nodes[1]->queued.push_back(&writes.emplace_back(SHARD.v, "entry", ""));
    }
    run(1000);
    EXPECT_EQ(writes.back().answers, 1);
    EXPECT_EQ(status(2).log_last - status(2).applied, 1024u);
}

TEST_F(Prefetch, TheLogIsTrimmedAfterTheDryRunAndWritesGoOn)
{
    log_entries_max = 8;
    start();
    prefetch_at(1);
    const uint64_t first = status(1).log_first;
    write(30);
    EXPECT_EQ(status(1).log_first, first);
    EXPECT_EQ(jobs.size(), 1u);
    run_with_jobs(500);
    EXPECT_LE(status(1).log_last - status(1).log_first, 10u);
}

TEST_F(Prefetch, OldEntriesAreSentAfterTheDryRun)
{
    start();
    stop(3);
    write(100, "body");
    prefetch_at(1);
    open(3);
    run(2000);
    EXPECT_LT(status(3).log_last, 50u);
    run_with_jobs(1000);
    EXPECT_EQ(state(3), state(1));
}

class PrefetchOfManyShards : public VolumeTest
{
};

TEST_F(PrefetchOfManyShards, FourAtATimeReadAheadForCleanupAndAllGetTheirTurn)
{
    constexpr uint32_t SHARDS = 12;
    std::vector<struct repl_prefetch *> jobs;
    config.sole_entries_max = 8;
    start(SHARDS);
    auto submit = [](void *ctx, struct repl_prefetch *job) { static_cast<decltype(jobs) *>(ctx)->push_back(job); };
    volume_prefetch_by(volume, {submit, &jobs});
    for (uint32_t i = 0; i < 20 * SHARDS; i++) {
        ASSERT_EQ(one(i % SHARDS, "entry"), OK);
    }
    EXPECT_EQ(jobs.size(), 4u);
    for (int i = 0; i < 100; i++) {
        for (struct repl_prefetch *job : std::exchange(jobs, {})) {
            volume_prefetched(volume, job);
        }
        turn();
        EXPECT_LE(jobs.size(), 4u);
    }
    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        struct volume_status s;
        ASSERT_EQ(volume_status(volume, {shard}, &s), OK);
        EXPECT_LE(s.log_last - s.log_first, 10u) << shard;
    }
}

class PrefetchCopy : public Prefetch
{
  protected:
    void SetUp() override
    {
        Prefetch::SetUp();
        log_entries_max = 8;
        start();
        write(3);
        stop(3);
        run(11000); /* the log is not kept for it any more */
        write(40, std::string(20000, 'b'));
        open(3);
    }
};

TEST_F(PrefetchCopy, EachBatchIsSentAfterItsDryRun)
{
    prefetch_at(1);
    run(1000);
    finish_jobs();
    run(200);
    EXPECT_NE(state(3), state(1));
    run_with_jobs(2000);
    EXPECT_EQ(state(3), state(1));
}

TEST_F(PrefetchCopy, TheReplicaThatItReplacesIsDeletedAfterTheDryRun)
{
    const std::string old(reinterpret_cast<const char *>(nodes[3]->machine.prefix), 4);
    prefetch_at(3);
    run(3000);
    EXPECT_EQ(state(3), state(1));
    EXPECT_GT(count(3, old), 0u);
    run_with_jobs(500);
    EXPECT_EQ(count(3, old), 0u);
}

} // namespace
