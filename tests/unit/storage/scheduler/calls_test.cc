/* What relays get for their calls, and in which order. */
#include "tests/unit/storage/scheduler/host.h"

using namespace scheduler_test;

namespace
{

using Calls = Host;
using Fairness = Host;

TEST_F(Calls, a_message_goes_to_a_waiting_call_as_soon_as_its_lease_is_committed)
{
    serve(1000);
    hung = 1;
    send();
    EXPECT_EQ(0u, serve(0));
    hung = 0;
    ASSERT_EQ(1u, serve(0));
    EXPECT_EQ(1u, relay.work[0].ref.attempt);
    EXPECT_EQ(mail_of({}).raw, relay.work[0].body);
}

TEST_F(Calls, nothing_is_read_until_a_retry_is_due)
{
    send();
    serve(0);
    defer_all(10 * kLease);
    serve(kLease);
    snapshots = 0;
    EXPECT_EQ(0u, serve(9 * kLease - 1));
    EXPECT_EQ(0u, snapshots);
    EXPECT_EQ(1u, serve(1));
}

TEST_F(Calls, a_lost_answer_comes_again_with_the_age_of_its_leases)
{
    send();
    call(relay);
    pass(60000);
    relay.last_batch = 0;
    ASSERT_EQ(2u, serve(1000));
    EXPECT_EQ(relay.work[0].batch, relay.work[1].batch);
    EXPECT_EQ(1u, relay.work[1].ref.attempt);
    EXPECT_EQ(60000u, relay.work[1].age_ms);
}

TEST_F(Calls, a_new_call_replaces_the_one_that_waits_and_credit_holds_over_all_shards)
{
    send({kAlice, "a", 20});
    send({kCarol, "c", 20});
    send({kCarol, "unnamed", 20, kSite + 1});
    relay.credit = 0;
    EXPECT_EQ(0u, serve(100));
    relay.credit = 100;
    relay.credit_by_site[kSite] = 3;
    call(relay);
    EXPECT_EQ(1, relay.open_calls);
    EXPECT_EQ(3u + QUEUE_SITE_CREDIT, counted().totals.parcels[PARCEL_LEASED]);
}

TEST_F(Calls, much_work_comes_in_several_frames_and_each_parcel_once)
{
    TestMail l = {kAlice, "a", 300};
    l.bytes = 16000;
    send(l);
    relay.credit = relay.credit_by_site[kSite] = UINT32_MAX;
    ASSERT_EQ(300u, serve(100));
    std::set<uint32_t> numbers;
    for (const Work &w : relay.work) {
        numbers.insert(w.ref.parcel);
    }
    EXPECT_EQ(300u, numbers.size());
}

TEST_F(Calls, a_large_body_is_read_apart)
{
    TestMail l;
    l.bytes = 20000;
    send(l);
    ASSERT_EQ(1u, serve(0));
    EXPECT_EQ("", relay.work[0].body);
    Pb__ReadQueueBody q = PB__READ_QUEUE_BODY__INIT;
    q.account = kAlice;
    q.email = relay.work[0].ref.email;
    q.offset = 7;
    q.length = UINT32_MAX;
    EXPECT_EQ(mail_of(l).raw.substr(7), one.read(METHOD_QUEUE_BODY, &q.base).attach);
    q.offset = UINT32_MAX;
    EXPECT_EQ(OK, one.read(METHOD_QUEUE_BODY, &q.base).status);
    ASSERT_EQ(OK, one.append(kAlice, "INBOX", simple_mail(2)).status);
    q.email++;
    EXPECT_EQ(ERR_NOTFOUND, one.read(METHOD_QUEUE_BODY, &q.base).status) << "an email that is not queued";
}

TEST_F(Calls, a_compressed_body_is_offered_as_octets_and_a_damaged_one_holds_up_no_other)
{
    TestMail l;
    one.level = LEVEL_PACKED;
    l.bytes = 2000;
    l.packed = PACKED_ALL;
    l.damaged = true;
    send(l);
    l.damaged = false;
    send(l);
    ASSERT_EQ(2u, serve(0));
    EXPECT_EQ("", relay.work[0].body);
    EXPECT_EQ(mail_of(l).raw, relay.work[1].body);
    Pb__ReadQueueBody q = PB__READ_QUEUE_BODY__INIT;
    q.account = kAlice;
    q.email = relay.work[0].ref.email;
    q.offset = 7;
    q.length = UINT32_MAX;
    EXPECT_EQ(ERR_CORRUPT, one.read(METHOD_QUEUE_BODY, &q.base).status);
    q.email = relay.work[1].ref.email;
    EXPECT_EQ(mail_of(l).raw.substr(7), one.read(METHOD_QUEUE_BODY, &q.base).attach);
}

TEST_F(Calls, bad_calls_and_too_many_relays_are_refused)
{
    scheduler_take(d, &other, slice_str("\xff\xff"), now);
    EXPECT_EQ(ERR_INVAL, other.status);
    relay.id = 0;
    call(relay);
    EXPECT_EQ(ERR_INVAL, relay.status);
    for (relay.id = 1; relay.id <= 1025; relay.id++) {
        call(relay);
    }
    EXPECT_EQ(ERR_LIMIT, relay.status);
    pass(60000);
    send();
    EXPECT_EQ(1u, serve(0)) << "those that are gone were forgotten";
}

TEST_F(Calls, each_site_goes_to_its_owner_until_that_is_silent_full_or_leaving)
{
    const uint64_t ids[] = {1, 2};
    const TestMail everywhere = {kAlice, "a", 40, kSite, 1};
    other.id = 2;
    send(everywhere);
    pass(1100, {&relay, &other}); /* until the new relays have been asked about their leases */
    ASSERT_EQ(40u, relay.work.size() + other.work.size());
    for (const Relay *r : {&relay, &other}) {
        for (const Work &w : r->work) {
            EXPECT_EQ(r->id, queue_site_owner(w.site, ids, 2));
        }
    }
    const size_t share = relay.work.size();
    serve(20000);
    send(everywhere);
    EXPECT_EQ(2 * share, serve(5000));
    EXPECT_EQ(share + 40, serve(5000)) << "silent";

    other.credit = 0;
    call(other);
    send(everywhere);
    pass(29000, {&relay, &other});
    EXPECT_EQ(2 * share + 40, relay.work.size());
    pass(2000, {&relay, &other});
    EXPECT_EQ(share + 80, relay.work.size()) << "full";

    other.credit = 100;
    call(other);
    send(everywhere);
    run();
    other.leaving = true;
    call(other);
    EXPECT_EQ(share + 120, serve(100)) << "leaving";
}

TEST_F(Calls, a_relay_for_local_mail_gets_nothing_else_and_nothing_while_another_relay_calls)
{
    const TestMail local = {kAlice, "local", 1, queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME))};
    other.id = 2;
    other.local_only = true;
    send({kAlice, "remote", 20, kSite, 1});
    send(local);
    EXPECT_EQ(21u, counted().unserved);
    pass(1000, {&other});
    ASSERT_EQ(1u, other.work.size());
    EXPECT_EQ("local", other.work[0].id);
    struct queue_stats now_counted;
    ASSERT_EQ(OK, queue_stats_get(d, &now_counted));
    EXPECT_EQ(0u, now_counted.relays);
    EXPECT_EQ(20u, now_counted.unserved);

    pass(100, {&relay, &other});
    send(local);
    pass(1000, {&relay, &other});
    EXPECT_EQ(1u, other.work.size());
    EXPECT_EQ(21u, relay.work.size());
    ASSERT_EQ(OK, queue_stats_get(d, &now_counted));
    EXPECT_EQ(0u, now_counted.unserved);
}

TEST_F(Calls, mail_with_an_unknown_flag_waits_without_blocking_other_mail)
{
    TestMail strict = {kAlice, "strict", 20};
    strict.flags = QUEUE_FLAG_REQUIRETLS;
    send(strict);
    send();
    send(strict);
    EXPECT_EQ(1u, serve(1000));
    relay.known_flags = QUEUE_FLAG_REQUIRETLS;
    EXPECT_EQ(41u, serve(kLease / 2));
}

TEST_F(Calls, only_the_notices_of_a_sender_elsewhere_wait_for_a_relay_that_can_send_them)
{
    TestMail msg;
    msg.flags = QUEUE_FLAG_DSN_LEAVES;
    msg.warn_ms = kLease;
    send(msg);
    ASSERT_EQ(1u, serve(1000));
    defer_all(100 * kLease);
    EXPECT_EQ(0u, serve(10 * kLease));
    relay.known_flags = QUEUE_FLAG_DSN_LEAVES;
    EXPECT_EQ(1u, serve(kLease / 2));
}

TEST_F(Calls, a_node_that_stops_releases_what_it_has_not_handed_out)
{
    send();
    call(relay);
    run();
    EXPECT_FALSE(scheduler_drain(d));
    pass(0);
    EXPECT_TRUE(scheduler_drain(d));
    restart();
    EXPECT_EQ(ERR_UNAVAILABLE, relay.status);
    EXPECT_EQ(1u, serve(0));
}

TEST_F(Calls, no_failure_of_memory_or_the_store_strands_a_parcel)
{
    send({kAlice, "a", 2, kSite, 1});
    relay.credit_by_site[kSite] = 5;
    for (bool memory : {true, false}) {
        bool fired = true;
        for (uint64_t nth = 1; fired; nth++) {
            uint64_t &corrupt_nth = kv_mem_faults(one.kv)->get_corrupt_nth;
            restart();
            mem_fail_nth(memory ? nth : 0);
            corrupt_nth = memory ? 0 : nth;
            call(relay);
            run();
            run();
            fired = memory ? mem_fail_fired() : corrupt_nth == 0;
            mem_fail_nth(0);
            corrupt_nth = 0;
            ASSERT_EQ(2u, serve(1000)) << nth;
            report(relay.work[0], PB__QUEUE_RESULT__WHAT__RELEASE, 0);
            report(relay.work[1], PB__QUEUE_RESULT__WHAT__TRIED, 1);
            now.wall_ms += 1000;
            relay.work.clear();
        }
    }
    EXPECT_GT(failures, 20u);
    failures = 0;
}

TEST_F(Fairness, messages_pass_a_newsletter_to_the_same_site)
{
    send({kAlice, "news", 500});
    take_singly(5);
    send({kAlice, "own"});
    send({kBob, "neighbour"});
    take_singly(3);
    EXPECT_EQ(1u, relay.count("own"));
    EXPECT_EQ(1u, relay.count("neighbour"));
    send({kCarol, "other shard"});
    take_singly(12);
    EXPECT_EQ(1u, relay.count("other shard"));
}

TEST_F(Fairness, a_message_passes_the_many_sites_of_a_newsletter)
{
    take_singly(1);
    send({kAlice, "news", 300, 1000, 1});
    send({kBob, "message"});
    send({kAlice, "news", 300, 2000, 1});
    take_singly(4);
    EXPECT_EQ(1u, relay.count("message"));
}

TEST_F(Fairness, priorities_and_retries_get_their_shares)
{
    send({kAlice, "retry", 20});
    ASSERT_EQ(20u, serve(100));
    defer_all(1000);
    now.wall_ms += 1000;
    send({kAlice, "low", 50, kSite, 0, -9});
    send({kAlice, "ordinary", 50});
    send({kAlice, "high", 50, kSite, 0, 9});
    take_singly(34);
    EXPECT_EQ("high", relay.work.at(0).id);
    EXPECT_EQ(24u, relay.count("high"));
    EXPECT_EQ(6u, relay.count("ordinary"));
    EXPECT_EQ(2u, relay.count("low"));
    EXPECT_EQ(2u, relay.count("retry"));
}

TEST_F(Fairness, a_shard_that_cannot_commit_gives_its_credit_to_the_others)
{
    hung = 1;
    send({kAlice, "stuck", 50});
    serve(0);
    send({kCarol, "free", 50});
    EXPECT_EQ(50u, serve(1000));
    EXPECT_EQ(1u, proposals.size());
    hung = 0;
    EXPECT_EQ(100u, serve(100));
}

TEST_F(Fairness, held_accounts_and_throttled_sites_are_not_read_on_the_way_to_a_message)
{
    send({kAlice, "held", 300});
    ASSERT_EQ(300u, serve(1000));
    defer_all(1000);
    hold(kAlice, true);
    relay.credit_by_site[kSite - 1] = 0;
    call(relay);
    send({kBob, "throttled", 300, kSite - 1});
    serve(kLease);
    send({kBob, "starts a sweep"});
    serve(1000);
    reads = 0;
    send({kBob, "message"});
    EXPECT_EQ(2u, serve(0));
    EXPECT_GT(reads, 0u);
    EXPECT_LT(reads, 50u);
    hold(kAlice, false);
    EXPECT_EQ(302u, serve(1000));
    relay.credit_by_site.clear();
    call(relay);
    EXPECT_EQ(602u, serve(1000));
}

TEST_F(Fairness, more_throttled_sites_than_memory_holds_delay_no_message_and_stop_no_site)
{
    restart(100);
    for (uint64_t site = 1000; site < 1300; site++) {
        relay.credit_by_site[site] = 0;
    }
    send({kAlice, "news", 400, 1000, 1});
    send({kBob, "message", 1, 2000});
    EXPECT_LT(serve(100), 101u);
    EXPECT_EQ(1u, relay.count("message"));
    EXPECT_EQ(101u, serve(kLease / 2));
    relay.credit_by_site.clear();
    EXPECT_EQ(401u, serve(kLease / 4));
}

} // namespace
