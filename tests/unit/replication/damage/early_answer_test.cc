/* Committed entries are answered before the flush of later entries. The stores have checksums, so that deliveries wait
 * for a follower's digest. */
#include "repair_fixture.h"

namespace
{

class EarlyAnswer : public Repair
{
  protected:
    uint64_t flushes(uint64_t id)
    {
        struct volume_stats s;
        volume_stats(nodes[id]->volume, &s);
        return s.commits;
    }
    /* Runs a turn of the node, and calls `check` before the turn's flush. */
    void turn_with(uint64_t id, std::function<void()> check)
    {
        const uint64_t before = flushes(id);
        int calls = 0;
        std::function<void()> counted = [&] {
            calls++;
            EXPECT_EQ(flushes(id), before);
            check();
        };
        volume_before_flush(
            nodes[id]->volume, [](void *ctx) { (*static_cast<std::function<void()> *>(ctx))(); }, &counted);
        turn(id);
        volume_before_flush(nodes[id]->volume, nullptr, nullptr);
        EXPECT_EQ(calls, 1);
    }
    /* Node 2 stores the write, and its acknowledgement waits in the leader's inbox. */
    void acknowledge(Write *w)
    {
        propose(1, w);
        deliver();
        turn(2);
        deliver();
        ASSERT_EQ(w->answers, 0);
    }
    Write first{SHARD.v, "first"};
    Write second{SHARD.v, "second"};
};

TEST_F(EarlyAnswer, ACommittedEntryDoesNotWaitForTheFlushOfALaterOne)
{
    begin();
    acknowledge(&first);
    const uint64_t before = flushes(1);
    nodes[1]->queued.push_back(&second);
    turn_with(1, [&] { EXPECT_EQ(first.answers, 1); });
    EXPECT_EQ(first.status, OK);
    EXPECT_EQ(second.answers, 0);
    EXPECT_EQ(flushes(1), before + 1);
    run(1000);
    EXPECT_EQ(second.answers, 1);
    EXPECT_EQ(state(1), state(2));
}

TEST_F(EarlyAnswer, AnEntryThatOnlyTheLeaderHasIsNotAnswered)
{
    begin();
    propose(1, &first);
    nodes[1]->queued.push_back(&second);
    turn_with(1, [&] { EXPECT_EQ(first.answers, 0); });
    EXPECT_EQ(first.answers, 0);
    run(1000);
    EXPECT_EQ(first.answers, 1);
}

TEST_F(EarlyAnswer, AFollowerConfirmsADeliveryBeforeItFlushesALaterEntry)
{
    begin();
    first.p.grows = true;
    acknowledge(&first);
    const uint64_t index = status(1).log_last;
    turn(1); /* The leader applies the delivery, and asks node 2 for its digest. */
    ASSERT_EQ(first.answers, 0);
    clock.ms += 20; /* Neither follower's entries are held back for a batch. */
    propose(1, &second);
    deliver();
    turn_with(2, [&] {
        EXPECT_EQ(status(2).applied, index);
        deliver();
        turn(1);
        EXPECT_EQ(first.answers, 1);
    });
    EXPECT_EQ(first.status, OK);
    run(1000);
    EXPECT_EQ(second.answers, 1);
}

TEST_F(EarlyAnswer, AnEntryThatFailsToApplyEarlyIsAppliedLaterAndAnsweredOnce)
{
    begin();
    first.data = "bad";
    first.p.data = slice_of(first.data);
    acknowledge(&first);
    nodes[1]->machine.fail = ERR_NOMEM;
    nodes[1]->queued.push_back(&second);
    turn_with(1, [&] {
        EXPECT_EQ(first.answers, 0);
        nodes[1]->machine.fail = OK;
    });
    EXPECT_EQ(first.answers, 1);
    EXPECT_EQ(first.status, OK);
    run(1000);
    EXPECT_EQ(first.answers, 1);
    EXPECT_EQ(state(1), state(2));
}

} // namespace
