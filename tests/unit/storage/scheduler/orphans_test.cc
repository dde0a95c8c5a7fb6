#include <utility>

#include "host.h"

namespace
{

using namespace scheduler_test;

class Orphans : public Host
{
  protected:
    /* The relay has so many leases, and the node is started again. */
    void lease_and_restart(uint32_t parcels)
    {
        for (uint32_t i = 0; i < parcels; i++) {
            TestMail mail;
            mail.site = kSite + i;
            send(mail);
        }
        ASSERT_EQ(serve(5000), parcels);
        call(relay);
        restart();
        relay.open_calls = 0;
        relay.questioned.clear();
    }
};

TEST_F(Orphans, OnlyTheLeasesThatTheRelayNamesAreReleased)
{
    lease_and_restart(QUEUE_BATCH_MAX + 4);
    serve(2000);
    ASSERT_EQ(relay.questioned.size(), 2u);
    EXPECT_EQ(relay.questioned[0].size(), size_t{QUEUE_BATCH_MAX});
    EXPECT_EQ(relay.questioned[1].size(), 4u);
    const Pb__QueueRef orphan = relay.questioned[1][0];
    relay.work.clear();
    relay.orphans = {orphan};
    call(relay);
    ASSERT_EQ(serve(60000), 1u);
    EXPECT_EQ(relay.work[0].ref.email, orphan.email);
    EXPECT_EQ(relay.work[0].ref.attempt, orphan.attempt + 1);
    EXPECT_EQ(relay.questioned.size(), 2u);
}

TEST_F(Orphans, QuestionsAreRepeatedUntilTheyArrive)
{
    lease_and_restart(1);
    const uint64_t before = relay.last_batch;
    call(relay);
    pass(2000);
    ASSERT_EQ(relay.questioned.size(), 1u);
    relay.last_batch = before;
    serve(60000);
    EXPECT_EQ(relay.questioned.size(), 2u);
}

TEST_F(Orphans, NewMailPassesTheQuestions)
{
    lease_and_restart(QUEUE_BATCH_MAX + 4);
    relay.work.clear();
    send();
    EXPECT_EQ(serve(5), 1u);
    EXPECT_LT(relay.questioned.size(), 2u);
}

TEST_F(Orphans, ALeaseWhoseEntrySeemedToFailIsQuestioned)
{
    serve(2000);
    send();
    run();
    ASSERT_EQ(proposals.size(), 1u);
    const Proposal p = proposals.back();
    proposals.clear();
    commit(shard(p.shard), p.method, 0, p.op);
    scheduler_done(d, p.ticket, ERR_TIMEOUT, slice_str(""), now);
    EXPECT_EQ(std::exchange(failures, 0), 1u);
    EXPECT_EQ(serve(2000), 0u);
    EXPECT_EQ(relay.questioned.size(), 1u);
}

TEST_F(Orphans, ARelayThatComesIsTheOnlyOneAsked)
{
    lease_and_restart(1);
    serve(2000);
    other.id = 2;
    pass(5000, {&relay, &other});
    EXPECT_EQ(relay.questioned.size(), 1u);
    EXPECT_TRUE(other.questioned.empty());
}

TEST_F(Orphans, NobodyCanNameAnothersLease)
{
    lease_and_restart(1);
    other.id = 2;
    other.orphans = {relay.work[0].ref};
    pass(5000, {&relay, &other});
    EXPECT_EQ(relay.work.size() + other.work.size(), 1u);
    other.orphans_shard = UINT32_MAX;
    call(other);
    EXPECT_EQ(other.status, OK);
    other.orphans.resize(QUEUE_BATCH_MAX + 1, relay.work[0].ref);
    call(other);
    EXPECT_EQ(other.status, ERR_INVAL);
}

} // namespace
