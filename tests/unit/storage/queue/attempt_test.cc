/* A parcel's life: leases, results, age, and the operator's commands. */
#include "tests/unit/storage/queue/queue_rig.h"

using namespace queue_rig;

namespace
{

constexpr auto kHold = PB__OP_QUEUE_CHANGE__HOW__HOLD;
constexpr auto kRelease = PB__OP_QUEUE_CHANGE__HOW__RELEASE;
constexpr auto kRetry = PB__OP_QUEUE_CHANGE__HOW__RETRY;
constexpr auto kDrop = PB__OP_QUEUE_CHANGE__HOW__DROP;
constexpr auto kBounce = PB__OP_QUEUE_CHANGE__HOW__BOUNCE;

class Attempt : public QueueRig
{
  protected:
    Pb__QueueReceipt__Status lapse(const Stored &p)
    {
        return report({p.ref, {}, PB__QUEUE_RESULT__WHAT__LAPSED, 0, p.row.due_ms});
    }

    void age(uint64_t ms)
    {
        one.now_ms += ms;
        report({parcel().ref, {}, PB__QUEUE_RESULT__WHAT__AGED});
    }

    /* What the answer says: "busy", "pending", or the number of recipients that were changed. */
    std::string change(Pb__OpQueueChange__How how, const std::string &recipient = "")
    {
        Result r = apply(METHOD_QUEUE_CHANGE, change_op(how, parcel().ref, recipient));
        auto answer = UNPACK(Pb__OpQueueChangeResult, pb__op_queue_change_result, r);
        if (answer->busy > 0) {
            return "busy";
        }
        return answer->pending > 0 ? "pending" : std::to_string(answer->recipients);
    }

    void drop_all()
    {
        for (size_t left = parcels().size(); left > 0; left--) {
            change(kDrop);
        }
    }
};

TEST_F(Attempt, the_body_lives_until_the_last_parcel_is_delivered)
{
    uint64_t body = one.index;
    post({kAlice, {{"a@x"}, {"b@y"}}});
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
    EXPECT_EQ("ready b@y", queue());
    EXPECT_FALSE(one.body_dead(body));
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {1}}}}));
    EXPECT_TRUE(one.body_dead(body));
    EXPECT_EQ("ACCEPTED DELIVERED DELIVERED", history());
}

TEST_F(Attempt, a_parcel_is_leased_once_and_only_when_due)
{
    post();
    Ref fresh = parcel().ref;
    Ref leased = lease();
    one.now_ms += 2 * kLeaseMs;
    EXPECT_FALSE(begin(leased));
    report({leased, {{kDeferred, {0}}}});
    EXPECT_FALSE(begin(leased));
    one.now_ms += 60000;
    EXPECT_FALSE(begin(fresh));
    EXPECT_TRUE(begin(leased));
}

TEST_F(Attempt, each_recipient_has_his_own_outcome_and_a_repeated_report_changes_nothing)
{
    post(make_message({"a@x", "b@x", "c@x", "d@x"}));
    Report tried = {lease(), {{kDelivered, {0}}, {kFailed, {0, 1, 77}, "unknown"}, {kDeferred, {2}, "later"}}};
    EXPECT_EQ(kTaken, report(tried));
    EXPECT_EQ("waiting c@x d@x, ready failed 5.0.0 b@x", queue());
    EXPECT_EQ("later", parcel(0).reply);
    EXPECT_EQ("unknown", parcel(1).reply);
    auto before = one.state();
    EXPECT_EQ(kStale, report(tried));
    EXPECT_TRUE(before == one.state());
}

TEST_F(Attempt, of_a_lapsed_lease_only_deliveries_count)
{
    post(make_message({"a@x", "b@x", "c@x"}));
    Ref old = lease();
    EXPECT_EQ(kTaken, lapse(parcel()));
    Ref read_by_scheduler = parcel().ref;
    EXPECT_EQ(kStale, report({old, {{kDelivered, {0}}, {kFailed, {1}}}}));
    EXPECT_FALSE(begin(read_by_scheduler));
    lease();
    EXPECT_EQ(kStale, report({old, {{kDelivered, {2}}, {kFailed, {1}}}}));
    EXPECT_EQ("leased b@x", queue());
    EXPECT_EQ(2, parcel().row.silent);
}

TEST_F(Attempt, another_relay_cannot_end_a_lease)
{
    post();
    Report r = {lease(), {{kFailed, {0}}}};
    r.holder = kRelay + 1;
    for (auto what : {PB__QUEUE_RESULT__WHAT__TRIED, PB__QUEUE_RESULT__WHAT__RELEASE, PB__QUEUE_RESULT__WHAT__RENEW}) {
        r.what = what;
        EXPECT_EQ(kStale, report(r));
    }
    age(6 * kDayMs);
    EXPECT_EQ("leased a@x", queue());
}

TEST_F(Attempt, a_renewal_beats_a_takeover_even_if_the_clock_stands_still)
{
    post();
    lease();
    Stored watched = parcel();
    EXPECT_EQ(kTaken, report({watched.ref, {}, PB__QUEUE_RESULT__WHAT__RENEW, kLeaseMs}));
    EXPECT_EQ(kStale, lapse(watched));
}

TEST_F(Attempt, a_release_passes_the_parcel_to_its_site)
{
    post();
    report({lease(), {}, PB__QUEUE_RESULT__WHAT__RELEASE, 0, 0, 55});
    EXPECT_EQ((std::vector<uint64_t>{queue_site_of(slice_str("x")), QUEUE_INDEX_SITE_LEASES, 55}), announced());
    EXPECT_EQ(1, parcel().row.passed);
    report({lease(), {}, PB__QUEUE_RESULT__WHAT__TRIED, 0, 0, QUEUE_SITE_NOTICES});
    EXPECT_EQ(55u, parcel().row.site);
    EXPECT_EQ(0, parcel().row.passed);
}

TEST_F(Attempt, the_longest_reply_fits_into_the_fullest_parcel_as_one_line)
{
    std::vector<std::string> addresses(49, std::string(28, 'a') + "@x");
    addresses.push_back(std::string(9, 'b') + "@" + std::string(PARCEL_NAME_BYTES_MAX, 'd'));
    post(make_message(addresses));
    report({lease(), {{kDeferred, {49}, "a\r\n" + std::string(496, 'b') + "\xc3\xa4" + std::string(9000, 'c')}}});
    EXPECT_EQ("a  " + std::string(496, 'b'), parcel().reply);
}

TEST_F(Attempt, notices_wait_for_the_other_parcels_of_their_message)
{
    post({kAlice, {{"a@x"}, {"b@y"}}});
    report({lease(), {{kFailed, {0}}}});
    EXPECT_EQ("ready b@y, waiting failed 5.0.0 a@x", queue());
    EXPECT_EQ(one.now_ms + 30000, parcel(1).row.due_ms);
    report({lease(), {{kDelivered, {1}}}});
    EXPECT_EQ("ready failed 5.0.0 a@x", queue());
}

TEST_F(Attempt, the_sender_is_told_what_he_has_asked_for)
{
    const Outcome passed_on = {kDelivered, {0}, "", true};
    const std::tuple<uint32_t, uint32_t, Outcome, const char *> cases[] = {
        {0, 0, {kDelivered, {0}}, ""},
        {0, QUEUE_FLAG_NO_DSN, {kFailed, {0}}, ""},
        {0, QUEUE_FLAG_BY_TRACE, passed_on, "ready relayed 2.0.0 a@x"},
        {QUEUE_NOTIFY_NEVER, 0, {kFailed, {0}}, ""},
        {QUEUE_NOTIFY_SUCCESS, 0, {kFailed, {0}}, ""},
        {QUEUE_NOTIFY_SUCCESS, 0, {kDelivered, {0}}, "ready relayed 2.0.0 a@x"},
        {QUEUE_NOTIFY_SUCCESS, 0, passed_on, ""},
        {QUEUE_NOTIFY_FAILURE, 0, {kFailed, {0}}, "ready failed 5.0.0 a@x"},
        {QUEUE_NOTIFY_FAILURE, 0, {kDeferred, {0}}, "waiting a@x"},
        {QUEUE_NOTIFY_DELAY, 0, {kDeferred, {0}}, "waiting a@x, ready delayed 4.0.0 a@x"},
    };
    for (const auto &[notify, flags, outcome, want] : cases) {
        post({kAlice, {{"a@x"}}, notify, flags});
        one.now_ms += 4 * kHourMs;
        report({lease(), {outcome}});
        EXPECT_EQ(want, queue()) << "notify " << notify << ", flags " << flags;
        drop_all();
    }
}

TEST_F(Attempt, a_bounce_has_no_bounce)
{
    TestMail l = make_message();
    l.from = "";
    post(l);
    report({lease(), {{kFailed, {0}}}});
    EXPECT_EQ("", queue());
    EXPECT_EQ("ACCEPTED FAILED", history());
}

TEST_F(Attempt, it_warns_once_and_expires_with_the_last_reply)
{
    post();
    report({lease(), {{kDeferred, {0}, "busy"}}, PB__QUEUE_RESULT__WHAT__TRIED, 9 * kDayMs});
    EXPECT_EQ(one.now_ms + 5 * kDayMs, parcel().row.due_ms);
    age(4 * kHourMs - 1);
    EXPECT_EQ("waiting a@x", queue());
    age(1);
    age(kDayMs);
    age(4 * kDayMs);
    EXPECT_EQ("ready delayed 4.0.0 a@x, ready failed 4.4.7 a@x", queue());
    EXPECT_EQ("busy", parcel(1).reply);
}

TEST_F(Attempt, a_warning_that_an_outage_has_missed_waits_for_the_first_attempt)
{
    one.level = LEVEL_LAST_ATTEMPT;
    post();
    age(9 * kHourMs);
    EXPECT_EQ("ready a@x", queue());
    age(300000);
    EXPECT_EQ("ready a@x, waiting delayed 4.4.5 a@x", queue());
}

TEST_F(Attempt, mail_gets_a_last_attempt_at_its_expiry)
{
    post();
    one.now_ms += 5 * kDayMs;
    report({lease(), {{kDeferred, {0}}}});
    EXPECT_EQ("ready failed 4.4.7 a@x", queue());
}

TEST_F(Attempt, a_lease_without_an_attempt_expires_mail_only_below_its_level)
{
    const std::function<void()> untried[] = {
        [&] {
            report({lease(), {}, PB__QUEUE_RESULT__WHAT__RELEASE, 0});
        },
        [&] {
            report({lease(), {}, PB__QUEUE_RESULT__WHAT__RELEASE, 0, 0, 4711});
        },
        [&] { lease(), lapse(parcel()); },
    };
    const std::pair<uint8_t, std::string> levels[] = {
        {LEVEL_LAST_ATTEMPT - 1, "ready failed 4.4.7 a@x; ready failed 4.4.7 a@x; ready failed 4.4.7 a@x; "},
        {LEVEL_LAST_ATTEMPT, "waiting a@x; ready a@x; ready a@x; "},
    };
    for (const auto &[level, expected] : levels) {
        std::string left;
        one.level = level;
        for (const auto &end_lease : untried) {
            post();
            one.now_ms += 5 * kDayMs;
            end_lease();
            left += queue() + "; ";
            drop_all();
        }
        EXPECT_EQ(expected, left);
    }
}

TEST_F(Attempt, overdue_mail_that_was_released_waits_and_a_second_lapse_expires_it)
{
    one.level = LEVEL_LAST_ATTEMPT;
    post();
    one.now_ms += 5 * kDayMs;
    report({lease(), {}, PB__QUEUE_RESULT__WHAT__RELEASE, 60000});
    one.now_ms += 59999;
    EXPECT_FALSE(begin(parcel().ref));
    one.now_ms += 1;
    for (const char *left : {"ready a@x", "ready failed 4.4.7 a@x"}) {
        lease();
        lapse(parcel());
        EXPECT_EQ(left, queue());
    }
}

TEST_F(Attempt, deliverby_warns_or_returns)
{
    TestMail l = make_message();
    l.deliver_by_ms = one.now_ms + 1000;
    post(l);
    age(1000);
    EXPECT_EQ("ready a@x, waiting delayed 4.4.7 a@x", queue());
    drop_all();
    l.flags = QUEUE_FLAG_BY_RETURN;
    post(l);
    EXPECT_FALSE(begin(parcel().ref));
    EXPECT_EQ("ready failed 5.4.7 a@x", queue());
}

TEST_F(Attempt, a_notice_keeps_its_reply_and_is_given_up_only_after_a_try)
{
    post();
    report({lease(), {{kFailed, {0}, "unknown"}}});
    age(2 * kDayMs);
    report({lease(), {{kDeferred, {0}, "the sender's mailbox is full"}}});
    EXPECT_EQ("unknown", parcel().reply);
    age(kDayMs);
    EXPECT_EQ("", queue());
    EXPECT_EQ("ACCEPTED FAILED DROPPED", history());
}

TEST_F(Attempt, the_operator_holds_releases_retries_and_bounces)
{
    post(make_message({"a@x", "b@x"}));
    EXPECT_EQ("2", change(kHold));
    EXPECT_EQ("0", change(kRetry));
    EXPECT_FALSE(begin(parcel().ref));
    EXPECT_EQ("2", change(kRelease));
    report({lease()});
    EXPECT_EQ("2", change(kRetry));
    EXPECT_EQ("ready a@x b@x", queue());
    EXPECT_EQ("2", change(kBounce));
    EXPECT_EQ("0", change(kBounce));
    EXPECT_EQ("ready failed 5.0.0 a@x b@x", queue());
    EXPECT_EQ("ACCEPTED HELD RELEASED RETRIED BOUNCED", history());
}

TEST_F(Attempt, a_command_that_meets_a_lease_is_carried_out_at_its_end)
{
    for (const auto &[how, want] : {std::pair{kHold, "held b@x"}, {kDrop, ""}, {kBounce, "ready failed 5.0.0 b@x"}}) {
        post(make_message({"a@x", "b@x"}));
        Ref ref = lease();
        EXPECT_EQ("pending", change(how));
        EXPECT_EQ("0", change(kRetry));
        EXPECT_EQ(kTaken, report({ref, {{kDelivered, {0}}, {kDeferred, {1}}}}));
        EXPECT_EQ(want, queue());
        drop_all();
    }
}

TEST_F(Attempt, a_release_leaves_the_lease_alone_and_an_order_outlives_the_relay)
{
    post();
    lease();
    change(kHold);
    EXPECT_EQ("1", change(kRelease));
    EXPECT_EQ("leased a@x", queue());
    change(kDrop);
    EXPECT_EQ("0", change(kRelease));
    lapse(parcel());
    EXPECT_EQ("", queue());
}

TEST_F(Attempt, a_command_for_one_recipient_spares_the_others)
{
    post(make_message({"a@x", "b@x", "c@x", "d@x"}));
    EXPECT_EQ("0", change(kDrop, "z@x"));
    EXPECT_EQ("1", change(kDrop, "A@x"));
    EXPECT_EQ("1", change(kHold, "c@x"));
    lease();
    EXPECT_EQ("busy", change(kDrop, "b@x"));
    EXPECT_EQ("leased b@x d@x, held c@x", queue());
}

TEST_F(Attempt, no_command_sends_mail_before_its_release)
{
    TestMail l = make_message();
    l.release_ms = one.now_ms + 9 * kDayMs;
    post(l);
    EXPECT_EQ("0", change(kRetry));
    change(kHold);
    change(kRelease);
    EXPECT_EQ(l.release_ms, parcel().row.due_ms);
    EXPECT_EQ(l.release_ms + 5 * kDayMs, parcel().row.expires_ms);
}

TEST_F(Attempt, a_held_account_gets_its_notices_and_one_entry_releases_its_retries)
{
    post(make_message({"a@x", "b@x"}));
    report({lease(), {{kFailed, {0}}}});
    hold(kAlice);
    one.now_ms += kHourMs;
    EXPECT_FALSE(begin(parcel(0).ref));
    EXPECT_TRUE(begin(parcel(1).ref));
    hold(kAlice, false);
    EXPECT_EQ(QUEUE_EVENT_ANY_SITE, announced().back());
    EXPECT_EQ("ready b@x", parcel().summary);
    lease();
}

TEST_F(Attempt, in_a_stopped_shard_nothing_leaves_or_expires)
{
    hold(0);
    post();
    EXPECT_EQ("a reason", held);
    age(6 * kDayMs);
    EXPECT_FALSE(begin(parcel().ref));
    hold(0, false);
    lease();
    EXPECT_EQ("leased a@x", queue());
}

TEST_F(Attempt, too_many_failures_hold_the_account)
{
    TestMail l = make_message(std::vector<std::string>(50, "a@x"));
    l.failed_percent = 5;
    post(l);
    report({lease(), {{kFailed, {0, 1}}}, PB__QUEUE_RESULT__WHAT__TRIED, 0});
    EXPECT_EQ("", held);
    report({lease(), {{kFailed, {2}}}, PB__QUEUE_RESULT__WHAT__TRIED, 0});
    EXPECT_NE("", held);
    EXPECT_FALSE(begin(parcel().ref));
}

TEST_F(Attempt, a_block_of_our_address_counts_only_below_its_level)
{
    TestMail l = make_message(std::vector<std::string>(50, "a@x"));
    l.failed_percent = 5;
    post(l);
    one.level = LEVEL_OWN_BLOCKS;
    report({lease(), {{kFailed, {0, 1, 2}, "blocked", false, "5.7.1", true}}, PB__QUEUE_RESULT__WHAT__TRIED, 0});
    EXPECT_EQ("", held);
    one.level = LEVEL_OWN_BLOCKS - 1;
    report({lease(), {{kFailed, {3, 4, 5}, "blocked", false, "5.7.1", true}}, PB__QUEUE_RESULT__WHAT__TRIED, 0});
    EXPECT_NE("", held);
}

} // namespace
