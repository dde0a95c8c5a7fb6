/* Work whose pages may lie on the disk waits for its dry run, and other work does not
 * (replication/group/group_prefetch.h).
 */
#include <utility>

extern "C" {
#include "replication/volume_counted.h"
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
        volume_prefetch_by(nodes[id]->volume, {submit, this, is_warm});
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
    uint64_t sent()
    {
        struct volume_stats s;
        volume_stats(nodes[1]->volume, &s);
        return s.copy_bytes;
    }
    uint64_t id = 0;
    bool is_warm = false;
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
    volume_prefetch_by(volume, {submit, &jobs, false});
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

TEST_F(PrefetchCopy, BatchesAreSentAfterTheirDryRunEvenIfTheStoreIsWarm)
{
    is_warm = true;
    prefetch_at(1);
    run(1000);
    EXPECT_EQ(sent(), 0u);
    finish_jobs();
    run(200);
    EXPECT_EQ(sent() / 20000, 40u) << "one dry run is enough for several batches";
    EXPECT_NE(state(3), state(1)) << "the rows that have changed meanwhile have their own";
    run_with_jobs(2000);
    EXPECT_EQ(state(3), state(1));
}

TEST_F(PrefetchCopy, TheReplicaThatItReplacesIsDeletedAfterTheDryRun)
{
    const std::string old(reinterpret_cast<const char *>(nodes[3]->machine.prefix), 4);
    is_warm = true;
    prefetch_at(3);
    run(3000);
    EXPECT_EQ(state(3), state(1));
    EXPECT_GT(count(3, old), 0u);
    run_with_jobs(500);
    EXPECT_EQ(count(3, old), 0u);
}

/* Node 3 needs a copy of 20,000 rows and of 4 MB of bodies. */
class LargeCopy : public Prefetch
{
  protected:
    void SetUp() override
    {
        Prefetch::SetUp();
        log_entries_max = 200;
        copy_bytes_per_s = 1 << 20;
        for (auto &n : nodes) {
            n.second->machine.kill_next = "dead";
        }
        start();
        write(40, std::string(100000, 'b'));
        stop(3);
        run(11000);
        std::list<Write> writes;
        for (int i = 0; i < 20000; i++) {
            nodes[1]->queued.push_back(&writes.emplace_back(SHARD.v, "entry", ""));
        }
        run(2000);
        ASSERT_EQ(writes.back().answers, 1);
        open(3);
        old.assign(reinterpret_cast<const char *>(nodes[3]->machine.prefix), 4);
    }
    void run_until_copied()
    {
        for (int i = 0; i < 400 && memcmp(nodes[3]->machine.prefix, old.data(), 4) == 0; i++) {
            run_with_jobs(50);
        }
        ASSERT_NE(memcmp(nodes[3]->machine.prefix, old.data(), 4), 0);
    }
    /* Returns the number of dry runs that the count of node 3 needs. */
    int count_steps()
    {
        int steps = 0;
        for (int i = 0; i < 100 && !volume_replica_counted(nodes[3]->volume, SHARD); i++) {
            for (const struct repl_prefetch *job : jobs) {
                steps += job->is_scan && job->replica == get_be32(nodes[3]->machine.prefix);
            }
            run_with_jobs(50);
        }
        run_with_jobs(500);
        EXPECT_EQ(volume_replica_bytes(nodes[3]->volume, SHARD), volume_replica_bytes(nodes[1]->volume, SHARD));
        return steps;
    }
    std::string old;
};

TEST_F(LargeCopy, TheReceiverCountsTheRowsAsTheyArrive)
{
    prefetch_at(3);
    run(2000);
    ASSERT_EQ(one(1, "dead", std::string(100000, 'd')), OK);
    run_until_copied();
    EXPECT_EQ(count_steps(), 1);
    stop(3);
    open(3);
    EXPECT_TRUE(volume_replica_counted(nodes[3]->volume, SHARD)) << "the count is stored";
}

TEST_F(LargeCopy, RowsThatAreSentAgainAreWrittenAfterADryRun)
{
    prefetch_at(3);
    run(2000);
    ASSERT_EQ(one(1, "entry", "a body that follows the walk"), OK);
    run(30000);
    EXPECT_EQ(memcmp(nodes[3]->machine.prefix, old.data(), 4), 0);
    const uint64_t bytes = sent();
    run_until_copied();
    EXPECT_EQ(sent(), bytes) << "the copy was not given up";
}

TEST_F(LargeCopy, AReceiverThatHasRestartedComparesAndCountsItsRowsAfterDryRuns)
{
    run(2000);
    stop(3);
    open(3);
    prefetch_at(3);
    run(10000);
    EXPECT_EQ(memcmp(nodes[3]->machine.prefix, old.data(), 4), 0);
    run_until_copied();
    EXPECT_EQ(count_steps(), 3);
}

TEST_F(LargeCopy, AComparisonThatWaitsForItsDryRunIsNotGivenUp)
{
    run(2000);
    stop(3);
    open(3);
    prefetch_at(3);
    run(5000);
    const size_t waiting = jobs.size();
    run(22000);
    EXPECT_EQ(jobs.size(), waiting) << "a new copy would have submitted another dry run";
    run_until_copied();
}

TEST_F(LargeCopy, TheOldReplicaIsDeletedAtTheRateOfCopies)
{
    run_until_copied();
    run(3000);
    EXPECT_GT(count(3, old), 100u);
    EXPECT_LT(count(3, old), 400u);
    run(2000);
    EXPECT_EQ(count(3, old), 0u);
}

} // namespace
