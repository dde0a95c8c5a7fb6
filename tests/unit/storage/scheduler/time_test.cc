/* What the scheduler does as time passes: leases lapse, parcels age, the queue is counted. */
extern "C" {
#include "proto/mail/queue_lease.h"
}

#include "tests/unit/storage/scheduler/host.h"

using namespace scheduler_test;

namespace
{

using ExpiryScan = Host;

/* The relay has taken a message of Alice. */
class LeaseWatch : public Host
{
  protected:
    void SetUp() override
    {
        Host::SetUp();
        serve(1000);
        send();
        ASSERT_EQ(1u, serve(0));
    }

    void must_lapse_after_a_lease()
    {
        const size_t before = relay.work.size();
        EXPECT_EQ(before, serve(kLease - 1));
        EXPECT_EQ(before + 1, serve(kLease / 4));
    }

    void fence()
    {
        Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
        op.account = kAlice;
        op.to = 2;
        commit(one, METHOD_MOVE_START, kAlice, packed(&op.base));
        move_to(MOVE_FENCED);
    }

    void move_to(uint32_t state)
    {
        struct store s = {};
        struct move_row row = {};
        memcpy(s.prefix, one.prefix, sizeof(s.prefix));
        ASSERT_EQ(OK, kv_begin(one.kv, false, &s.t));
        EXPECT_EQ(OK, move_get(&s, {kAlice}, &row));
        kv_abort(s.t);
        Pb__OpMoveStep op = PB__OP_MOVE_STEP__INIT;
        op.account = kAlice;
        op.id = {sizeof(row.id), row.id};
        op.state = state;
        commit(one, METHOD_MOVE_STEP, kAlice, packed(&op.base));
    }
};

TEST_F(LeaseWatch, a_wall_clock_that_jumps_ahead_does_not_hasten_it)
{
    now.wall_ms += 10 * kLease;
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, a_wall_clock_that_jumps_back_does_not_delay_it)
{
    now.wall_ms -= 2 * kLease;
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, a_renewal_starts_the_count_again)
{
    for (int i = 0; i < 5; i++) {
        EXPECT_EQ(1u, serve(kLease - 1));
        report(relay.work[0], PB__QUEUE_RESULT__WHAT__RENEW, kLease);
    }
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, so_does_a_new_term)
{
    serve(kLease - 1);
    scheduler_lead(d, {1}, 2);
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, time_without_commits_does_not_count)
{
    serve(kLease / 2);
    hung = 1;
    serve(10 * kLease);
    hung = 0;
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, time_in_which_the_account_is_fenced_does_not_count)
{
    serve(kLease / 2);
    fence();
    const uint64_t index = one.index;
    EXPECT_EQ(1u, serve(3 * kLease));
    EXPECT_EQ(index, one.index) << "nothing was proposed";
    move_to(MOVE_ABORTING);
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, a_fence_between_two_rounds_starts_the_count_again)
{
    serve(kLease - 1);
    fence();
    move_to(MOVE_ABORTING);
    must_lapse_after_a_lease();
}

TEST_F(LeaseWatch, a_later_lease_with_an_earlier_end_has_its_own_count)
{
    serve(kLease - 1);
    now.wall_ms -= 2 * kLease;
    send({kBob, "later"});
    serve(kLease - 1);
    EXPECT_EQ(2u, relay.count("message"));
    EXPECT_EQ(1u, relay.count("later"));
}

TEST_F(LeaseWatch, ready_mail_of_a_fenced_account_waits_for_the_end_of_the_fence)
{
    send();
    fence();
    EXPECT_EQ(1u, serve(10000));
    move_to(MOVE_ABORTING);
    EXPECT_EQ(2u, serve(0));
}

TEST_F(LeaseWatch, more_leases_than_an_entry_holds_lapse_together)
{
    send({kBob, "news", 600});
    EXPECT_EQ(601u, serve(kLease));
    EXPECT_EQ(1202u, serve(kLease / 5));
}

TEST_F(LeaseWatch, the_third_silent_attempt_makes_a_suspect)
{
    for (int i = 0; i < 4000 && suspects.empty(); i++) {
        serve(kLease / 100);
    }
    EXPECT_EQ(std::vector<std::string>{"message"}, suspects);
    EXPECT_EQ(3u, serve(kLease - kLease / 50));
    EXPECT_EQ(4u, serve(kLease + kLease / 50));
}

TEST_F(ExpiryScan, mail_is_warned_of_and_expires_without_any_relay)
{
    TestMail l = {kAlice, "a", 300};
    l.warn_ms = kDay / 2;
    send(l);
    pass(kDay / 2 - 2000);
    EXPECT_EQ(0u, counted().totals.notices);
    pass(2000);
    EXPECT_EQ(300u, counted().totals.notices);
    EXPECT_EQ(300u, counted().totals.parcels[PARCEL_READY]);
    pass(kDay / 2);
    EXPECT_EQ(0u, counted().totals.parcels[PARCEL_READY]);
}

TEST_F(ExpiryScan, overdue_mail_that_a_relay_keeps_giving_back_is_offered_again_until_the_grace_ends)
{
    const uint64_t kRound = kLease / 5;
    one.level = LEVEL_LAST_ATTEMPT;
    send();
    now.wall_ms += 2 * kDay;
    restart();
    const uint64_t began_ms = now.mono_ms;
    for (size_t round = 0; round < 20 && counted().totals.notices == 0; round++) {
        ASSERT_EQ(round + 1, serve(kRound));
        report(relay.work.back(), PB__QUEUE_RESULT__WHAT__RELEASE, 0);
    }
    EXPECT_GE(now.mono_ms - began_ms, 2 * kLease);
    EXPECT_LT(now.mono_ms - began_ms, 3 * kLease);
}

TEST_F(ExpiryScan, mail_that_has_had_its_grace_gets_no_second_one_with_later_mail)
{
    const uint64_t kRound = kLease / 5;
    one.level = LEVEL_LAST_ATTEMPT;
    send();
    now.wall_ms += 2 * kDay;
    restart();
    for (size_t round = 0; round < 9; round++) {
        ASSERT_EQ(round + 1, serve(kRound));
        report(relay.work.back(), PB__QUEUE_RESULT__WHAT__RELEASE, 0);
    }
    ASSERT_EQ(10u, serve(3 * kRound)); /* the grace ends during this lease */
    relay.credit = 0;
    send({kAlice, "later", 1});
    now.wall_ms += 2 * kDay;
    pass(kRound);
    report(relay.work[9], PB__QUEUE_RESULT__WHAT__RELEASE, 0);
    pass(2 * kRound);
    EXPECT_EQ(1u, counted().totals.notices);
}

TEST_F(ExpiryScan, notices_of_a_message_come_in_one_batch_with_one_body_even_for_a_held_account)
{
    send({kAlice, "a", 20, kSite, 1});
    hold(kAlice, true);
    pass(kDay + kLease);
    take_singly(1);
    ASSERT_EQ(20u, relay.work.size());
    for (const Work &w : relay.work) {
        EXPECT_EQ(uint64_t{QUEUE_SITE_NOTICES}, w.site);
        EXPECT_EQ(&w != &relay.work[0], w.body.empty());
    }
}

TEST_F(LeaseWatch, a_dead_relay_loses_its_sites_at_once_and_its_leases_after_its_last_results)
{
    send({kCarol, "taken", 600, kSite, 1});
    ASSERT_EQ(601u, serve(100));
    other.id = 2;
    other.dead[relay.id] = 0;
    pass(10, {&other});
    send({kBob, "new", 20, kSite, 1});
    pass(QUEUE_DEAD_GRACE_MS - 100, {&other});
    EXPECT_EQ(20u, other.work.size());
    report(relay.work[0], PB__QUEUE_RESULT__WHAT__TRIED, kLease);
    pass(200, {&other});
    EXPECT_EQ(600u, other.count("taken"));
    EXPECT_EQ(0u, other.count("message"));
    call(relay);
    EXPECT_EQ(ERR_STALE, relay.status);
    EXPECT_EQ(601u, relay.work.size());
}

TEST_F(LeaseWatch, the_deaths_of_other_relays_do_not_shorten_a_lease)
{
    other.id = 2;
    for (uint64_t round = 0; round < 20; round++) {
        other.dead.clear();
        for (uint64_t i = 0; i < QUEUE_DEAD_RELAYS_MAX; i++) {
            other.dead[1000 * (round + 1) + i] = 0;
        }
        call(other);
        pass(kLease / 21, {&other});
    }
    EXPECT_EQ(0u, other.work.size());
    other.dead[3] = 0;
    call(other);
    EXPECT_EQ(ERR_INVAL, other.status);
}

TEST_F(LeaseWatch, a_new_leader_ends_the_leases_of_a_relay_that_died_before)
{
    scheduler_lead(d, {1}, 0);
    other.id = 2;
    other.dead[relay.id] = UINT64_MAX; /* that is about mail for remote accounts only */
    pass(10000, {&other});
    scheduler_lead(d, {1}, 2);
    pass(100, {&other});
    EXPECT_EQ(1u, other.work.size());
}

TEST_F(ExpiryScan, a_stopped_shard_neither_sends_nor_ages_nor_is_read)
{
    TestMail l;
    l.warn_ms = 1000;
    hold(0, true);
    send(l);
    serve(kLease);
    snapshots = 0;
    EXPECT_EQ(0u, serve(10 * kLease));
    EXPECT_EQ(0u, snapshots);
    EXPECT_EQ(1u, counted().stopped_shards);
    EXPECT_EQ(0u, counted().totals.notices);
    hold(0, false);
    EXPECT_EQ(1u, serve(10));
}

TEST_F(ExpiryScan, the_stats_add_up_the_shards_that_are_led)
{
    const uint64_t first_ms = now.wall_ms;
    send({kCarol, "oldest", 20, kSite + 10});
    now.wall_ms += 5000;
    for (uint32_t i = 1; i <= 15; i++) {
        send({kAlice, "a", i, kSite + i});
    }
    struct queue_stats c = counted();
    EXPECT_EQ(16u, c.totals.messages);
    EXPECT_EQ(first_ms, c.oldest_ms);
    EXPECT_STREQ("site110.test", c.sites[0].name);
    EXPECT_EQ(30u, c.sites[0].parcels);
    EXPECT_STREQ("site115.test", c.sites[1].name);
    EXPECT_EQ(6u, c.sites[QUEUE_STATS_SITES - 1].parcels);
    scheduler_lead(d, {2}, 0);
    EXPECT_EQ(15u, counted().totals.messages);
    EXPECT_EQ(first_ms + 5000, counted().oldest_ms);
}

} // namespace
