/* COPY and MOVE between accounts, with something happening between each two of their steps; and posts to shares. */
extern "C" {
#include "proto/schema/outcome.pb-c.h"
#include "storage/apply/copy/copy_record.h"
}

#include "tests/unit/storage/apply/cross_copy_rig.h"
#include "tests/unit/storage/apply/import_requests.h"

using namespace cross_copy_test;
using Uids = std::vector<uint32_t>;

namespace
{

class CrossCopies : public testing::Test
{
  protected:
    Shard one{1, 6};
    Shard two{2, 7};

    void SetUp() override
    {
        rng_seeded_init(&two.rng, 43);
        one.level = two.level = LEVEL_NOW;
        ASSERT_EQ(OK, one.create_account(kAlice));
        ASSERT_EQ(OK, two.create_account(kBob));
        for (int i = 1; i <= 3; i++) {
            one.packs = static_cast<uint32_t>(i);
            ASSERT_EQ(OK, one.append(kAlice, "INBOX", simple_mail(i), FLAG_SEEN | FLAG_FLAGGED, {"work"}).status);
        }
        inbox = one.mailbox_id(kAlice, "INBOX");
    }

    static void share(Shard &s, uint64_t owner, const char *folder, uint64_t guest, const char *letters)
    {
        Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
        op.account = owner;
        op.mailbox = const_cast<char *>(folder);
        op.grantee = guest;
        op.address = const_cast<char *>("guest@example.test");
        ASSERT_TRUE(rights_parse(slice_str(letters), &op.rights));
        ASSERT_EQ(OK, s.apply(METHOD_RIGHTS_SET, &op.base, owner).status);
    }
    static void set_quota(Shard &s, uint64_t account, uint64_t messages)
    {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = account;
        op.quota_messages = messages;
        ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &op.base, account).status);
    }
    static void remove_account(Shard &s, uint64_t account, bool keep)
    {
        Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
        op.account = account;
        s.keeps = keep;
        ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, account).status);
        s.purge_all();
    }
    static void restore_account(Shard &s, uint64_t account)
    {
        Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
        op.account = account;
        op.name = const_cast<char *>("back@example.test");
        ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_RESTORE, &op.base, account).status);
    }
    static Result fetch(Shard &s, uint64_t account, const char *folder, uint32_t columns = FETCH_COL_FLAGS)
    {
        return s.fetch(account, s.mailbox_id(account, folder), uid_range(1, 9999), columns);
    }
    static Uids uids_in(Shard &s, uint64_t account, const char *folder)
    {
        const Result r = fetch(s, account, folder);
        return column<uint32_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->uid);
    }
    static uint64_t emails_of(Shard &s)
    {
        EXPECT_EQ("", s.check());
        return s.last_totals.emails;
    }
    void expect_untouched()
    {
        EXPECT_EQ((Uids{1, 2, 3}), uids_in(one, kAlice, "INBOX"));
        EXPECT_EQ(0u, emails_of(two));
        EXPECT_EQ(OK, one.move(kAlice, inbox, uid_range(1, 3), "Trash").status) << "the claim is gone";
    }

    uint64_t inbox = 0;
};

TEST_F(CrossCopies, a_move_keeps_octets_flags_keywords_and_dates)
{
    ASSERT_EQ(OK, two.append(kBob, "Archive", simple_mail(9), 0, {"first"}).status);
    const uint32_t columns = FETCH_COL_FLAGS | FETCH_COL_INTERNAL | FETCH_COL_SIZE;
    const Result read = fetch(one, kAlice, "INBOX", columns);
    auto before = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, read);
    two.now_ms += 5000;
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(2, 7)));
    ASSERT_EQ(OK, c.finish());
    EXPECT_EQ((Uids{2, 3}), c.source_uids);
    EXPECT_EQ((Uids{2, 3}), c.dest_uids);
    EXPECT_EQ(Uids{1}, uids_in(one, kAlice, "INBOX"));
    const Result read_there = fetch(two, kBob, "Archive", columns);
    auto after = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, read_there);
    ASSERT_EQ(2u, after->n_keywords);
    EXPECT_STREQ("work", after->keywords[1]);
    for (uint32_t uid : c.dest_uids) {
        EXPECT_EQ(simple_mail(static_cast<int>(uid)).raw, two.body(kBob, two.mailbox_id(kBob, "Archive"), uid));
        EXPECT_EQ(FLAG_SEEN | FLAG_FLAGGED | UINT64_C(2) << FLAG_KEYWORD_SHIFT,
                  column<uint64_t>(after->flags)[uid - 1]);
        EXPECT_EQ(column<int64_t>(before->internal_s)[uid - 1], column<int64_t>(after->internal_s)[uid - 1]);
    }
    for (const auto &[key, value] : two.rows()) {
        EXPECT_FALSE(key.size() > 14 && key[5] == SHARD_ACCOUNTS && key[14] == ACCOUNT_RECEIPTS) << "a receipt is left";
    }
}

TEST_F(CrossCopies, a_packed_reply_joins_the_thread_of_an_ancestor_at_the_target)
{
    ASSERT_EQ(OK, two.append(kBob, "Archive", simple_mail(9)).status);
    const Mail reply = make_mail("Subject: Re: number 9\r\nMessage-ID: <r@example.org>\r\n"
                                 "References: <m9@example.org>\r\n <unknown@example.org>\r\n\r\nYes.\r\n");
    ASSERT_EQ(OK, one.append(kAlice, "INBOX", reply).status);
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uids({4})));
    ASSERT_EQ(OK, c.finish());
    const Result r = fetch(two, kBob, "Archive", FETCH_COL_OBJECTID);
    const std::string ids = str(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->objectid);
    EXPECT_EQ(ids.substr(16, 16), ids.substr(48, 16));
}

TEST_F(CrossCopies, a_guest_sets_only_the_flags_of_its_rights_and_learns_no_uids_without_r)
{
    share(two, kBob, "Archive", kAlice, "is");
    CrossCopy c(one, kAlice, two, kBob, kAlice);
    c.starting.move = false;
    ASSERT_EQ(OK, c.begin(uids({1})));
    ASSERT_EQ(OK, c.finish());
    EXPECT_EQ(0u, c.uidvalidity);
    const Result r = fetch(two, kBob, "Archive");
    auto there = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r);
    EXPECT_EQ(std::vector<uint64_t>{FLAG_SEEN}, column<uint64_t>(there->flags));
    EXPECT_EQ(0u, there->n_keywords);
    EXPECT_EQ((Uids{1, 2, 3}), uids_in(one, kAlice, "INBOX"));
}

TEST_F(CrossCopies, a_guest_needs_i_at_the_target_and_r_t_e_to_move)
{
    EXPECT_EQ(ERR_NOTFOUND, CrossCopy(one, kAlice, two, kBob, kAlice).open());
    share(two, kBob, "Archive", kAlice, "lr");
    EXPECT_EQ(ERR_PERM, CrossCopy(one, kAlice, two, kBob, kAlice).open());
    EXPECT_EQ(ERR_STALE, CrossCopy(one, kAlice, two, kBob, kBob).begin(uids({1})));
    for (const char *letters : {"lte", "lrt", "lre"}) {
        share(one, kAlice, "INBOX", kBob, letters);
        EXPECT_EQ(ERR_PERM, CrossCopy(one, kAlice, two, kBob, kBob).begin(uids({1}))) << letters;
    }
}

TEST_F(CrossCopies, a_revocation_at_the_target_refuses_what_was_added_before)
{
    share(two, kBob, "Archive", kAlice, "li");
    CrossCopy c(one, kAlice, two, kBob, kAlice);
    ASSERT_EQ(OK, c.begin(uid_range(1, 3)));
    c.until_sent(METHOD_CROSS_COPY_ADD);
    EXPECT_EQ(3u, emails_of(two));
    share(two, kBob, "Archive", kAlice, "l");
    EXPECT_EQ(ERR_PERM, c.finish());
    expect_untouched();
}

TEST_F(CrossCopies, a_revocation_at_the_source_cancels_before_the_commit_and_not_after_it)
{
    share(one, kAlice, "INBOX", kBob, "lrte");
    CrossCopy committed(one, kAlice, two, kBob, kBob);
    CrossCopy added(one, kAlice, two, kBob, kBob);
    ASSERT_EQ(OK, committed.begin(uids({1})));
    ASSERT_EQ(OK, added.begin(uids({2})));
    committed.until_sent(METHOD_CROSS_COPY_END);
    added.until_sent(METHOD_CROSS_COPY_ADD);
    share(one, kAlice, "INBOX", kBob, "");
    EXPECT_EQ(OK, committed.finish());
    EXPECT_EQ(ERR_PERM, added.finish());
    EXPECT_EQ((Uids{2, 3}), uids_in(one, kAlice, "INBOX"));
    EXPECT_EQ(1u, emails_of(two));
}

TEST_F(CrossCopies, all_messages_must_fit_also_if_the_mailbox_fills_meanwhile)
{
    set_quota(two, kBob, 2);
    CrossCopy early(one, kAlice, two, kBob);
    ASSERT_EQ(OK, early.begin(uid_range(1, 3)));
    EXPECT_EQ(ERR_QUOTA, early.finish());
    CrossCopy late(one, kAlice, two, kBob);
    ASSERT_EQ(OK, late.begin(uid_range(1, 2)));
    late.until_sent(METHOD_CROSS_COPY_ADD);
    set_quota(two, kBob, 1);
    EXPECT_EQ(ERR_QUOTA, late.finish());
    expect_untouched();
}

TEST_F(CrossCopies, other_moves_wait_for_claimed_messages_and_copies_do_not)
{
    CrossCopy first(one, kAlice, two, kBob);
    CrossCopy second(one, kAlice, two, kBob);
    ASSERT_EQ(OK, first.begin(uid_range(1, 2)));
    EXPECT_EQ(ERR_UNAVAILABLE, second.begin(uid_range(2, 3)));
    EXPECT_EQ(ERR_UNAVAILABLE, one.move(kAlice, inbox, uids({1}), "Trash").status);
    EXPECT_EQ(OK, one.copy(kAlice, inbox, uids({1}), "Trash").status);
    ASSERT_EQ(OK, first.finish());
    ASSERT_EQ(OK, second.start(uid_range(2, 3)));
    ASSERT_EQ(OK, second.finish());
    EXPECT_EQ(Uids{3}, second.source_uids);
    EXPECT_EQ((Uids{1, 2, 3}), uids_in(two, kBob, "Archive"));
}

TEST_F(CrossCopies, a_message_that_is_expunged_before_the_commit_is_left_out)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 3)));
    c.until_sent(METHOD_CROSS_COPY_ADD);
    ASSERT_EQ(OK, one.expunge(kAlice, inbox, uids({2})).status);
    ASSERT_EQ(OK, c.finish());
    EXPECT_EQ((Uids{1, 3}), c.source_uids);
    EXPECT_EQ(2u, emails_of(two));
}

TEST_F(CrossCopies, a_deleted_destination_or_source_refuses_it)
{
    CrossCopy in(one, kAlice, two, kBob);
    ASSERT_EQ(OK, in.begin(uid_range(1, 3)));
    in.until_sent(METHOD_CROSS_COPY_ADD);
    ASSERT_EQ(OK, two.remove(kBob, "Archive").status);
    EXPECT_EQ(ERR_NOTFOUND, in.finish());
    expect_untouched();
    CrossCopy out(one, kAlice, two, kBob);
    out.starting.mailbox = one.mailbox_id(kAlice, "Trash");
    out.opening.to = const_cast<char *>("INBOX");
    ASSERT_EQ(OK, out.begin(uid_range(1, 3)));
    out.until_sent(METHOD_CROSS_COPY_ADD);
    ASSERT_EQ(OK, one.remove(kAlice, "Trash").status);
    EXPECT_EQ(ERR_STALE, out.finish());
    EXPECT_EQ(0u, emails_of(two));
}

TEST_F(CrossCopies, accounts_that_are_removed_after_the_commit_come_back_with_the_messages_once)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 2)));
    c.until_sent(METHOD_CROSS_COPY_END);
    buf_reset(&c.driver.decision); /* the answer was lost */
    remove_account(one, kAlice, true);
    remove_account(two, kBob, true);
    ASSERT_EQ(OK, c.finish());
    restore_account(one, kAlice);
    restore_account(two, kBob);
    EXPECT_EQ(Uids{3}, uids_in(one, kAlice, "INBOX"));
    EXPECT_EQ((Uids{1, 2}), uids_in(two, kBob, "Archive"));
}

TEST_F(CrossCopies, a_target_that_is_erased_leaves_the_messages_in_the_source)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 3)));
    c.until_sent(METHOD_CROSS_COPY_ADD);
    remove_account(two, kBob, false);
    EXPECT_NE(OK, c.finish());
    expect_untouched();
}

TEST_F(CrossCopies, a_source_that_is_erased_after_the_commit_still_releases_the_receipt)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 2)));
    c.until_sent(METHOD_CROSS_COPY_END);
    buf_reset(&c.driver.decision); /* the answer was lost */
    remove_account(one, kAlice, false);
    one.now_ms += 24 * 3600 * 1000;
    EXPECT_LT(one.purge_all(), 10) << "the purge waits without entries";
    EXPECT_EQ(0u, emails_of(one));
    EXPECT_EQ(OK, c.finish());
    EXPECT_EQ((Uids{1, 2}), uids_in(two, kBob, "Archive"));
    for (const auto &[key, value] : two.state()) {
        EXPECT_FALSE(key.size() > 9 && key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_RECEIPTS) << "a receipt is left";
    }
    one.now_ms += 24 * 3600 * 1000;
    one.purge_all();
    for (const auto &[key, value] : one.state()) {
        const bool hers = key.size() > 8 && get_be64(reinterpret_cast<const uint8_t *>(key.data()) + 1) == kAlice;
        EXPECT_FALSE(hers) << "a row of the erased account is left in table " << key[0];
    }
}

/* The row names shard 3, which has forgotten the target, as it does a day after an account has left. */
TEST_F(CrossCopies, a_target_that_has_moved_long_ago_is_looked_for_in_all_shards)
{
    Shard old{3, 8};
    old.level = LEVEL_NOW;
    for (const bool erased : {false, true}) {
        CrossCopy c(one, kAlice, two, kBob);
        c.starting.to_shard = 3;
        ASSERT_EQ(OK, c.begin(uids({erased ? 2u : 1u})));
        c.until_sent(METHOD_CROSS_COPY_END);
        buf_reset(&c.driver.decision); /* the source went down before it had the answer */
        old.now_ms = one.now_ms = two.now_ms += 48 * UINT64_C(3600) * 1000;
        c.shards = 3;
        c.others = {{1, &one}, {2, erased ? &old : &two}, {3, &old}};
        EXPECT_EQ(erased ? ERR_UNAVAILABLE : OK, c.finish());
        EXPECT_EQ((Uids{2, 3}), uids_in(one, kAlice, "INBOX"));
    }
    EXPECT_EQ(OK, one.move(kAlice, inbox, uid_range(2, 3), "Trash").status) << "the claim is gone";
}

TEST_F(CrossCopies, requests_of_an_old_leader_change_nothing_however_late_they_come)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 2)));
    ASSERT_EQ(OK, c.finish());
    one.now_ms = two.now_ms += 24 * 3600 * 1000;
    for (const Sent &again : std::vector<Sent>(c.sent.begin() + 2, c.sent.end())) {
        EXPECT_EQ(OK, c.send(again).status);
    }
    EXPECT_EQ(Uids{3}, uids_in(one, kAlice, "INBOX"));
    EXPECT_EQ(2u, emails_of(two));
}

TEST_F(CrossCopies, an_idle_receipt_expires_and_a_committed_one_waits_for_the_source)
{
    CrossCopy committed(one, kAlice, two, kBob);
    CrossCopy idle(one, kAlice, two, kBob);
    ASSERT_EQ(OK, committed.begin(uids({1})));
    ASSERT_EQ(OK, idle.begin(uids({2})));
    committed.until_sent(METHOD_CROSS_COPY_END);
    buf_reset(&committed.driver.decision);
    idle.until_sent(METHOD_CROSS_COPY_ADD);
    two.now_ms += COPY_IDLE_MS + 1;
    two.purge_all();
    EXPECT_EQ(1u, emails_of(two));
    one.now_ms = two.now_ms += 30 * UINT64_C(24) * 3600 * 1000;
    two.purge_all();
    EXPECT_EQ(OK, committed.finish());
    EXPECT_EQ(ERR_UNAVAILABLE, idle.finish());
    EXPECT_EQ((Uids{2, 3}), uids_in(one, kAlice, "INBOX"));
}

TEST_F(CrossCopies, one_that_has_stalled_is_cancelled)
{
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uid_range(1, 3)));
    c.until_sent(METHOD_CROSS_COPY_ADD);
    one.now_ms += CROSS_STALL_MS + 1;
    EXPECT_EQ(ERR_UNAVAILABLE, c.finish());
    expect_untouched();
}

TEST_F(CrossCopies, one_that_is_cancelled_gives_back_what_it_has_staged)
{
    const Mail large = simple_mail(4, std::string(300000, 'x') + "\r\n");
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    Pb__OpAppend append = PB__OP_APPEND__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    begin.account = append.account = kAlice;
    begin.size = body.size = static_cast<uint32_t>(large.raw.size());
    body.staged_index = one.index;
    append.mailbox = const_cast<char *>("INBOX");
    append.body = &body;
    append.record = bin(large.record);
    ASSERT_EQ(OK, one.apply(METHOD_STAGE_BEGIN, &begin.base, kAlice).status);
    one.put_staged(body.staged_index, large.raw);
    ASSERT_EQ(OK, one.apply(METHOD_APPEND, &append.base, kAlice).status);
    CrossCopy c(one, kAlice, two, kBob);
    ASSERT_EQ(OK, c.begin(uids({4})));
    c.until_sent(METHOD_STAGE_BEGIN);
    ASSERT_TRUE(c.step());
    one.now_ms += CROSS_STALL_MS + 1;
    EXPECT_EQ(ERR_UNAVAILABLE, c.finish());
    for (const auto &[key, value] : two.state()) {
        EXPECT_NE(SHARD_STAGED, key[0]) << "a reservation is left";
    }
}

TEST_F(CrossCopies, the_check_finds_a_listed_account_that_has_none)
{
    struct store st = {};
    struct key k;
    memcpy(st.prefix, one.prefix, sizeof(st.prefix));
    cross_copy_list_key(&k, &st, {kAlice});
    ASSERT_EQ(OK, kv_begin(one.kv, true, &st.t));
    ASSERT_EQ(OK, store_put(&st, &k, slice_str("")));
    ASSERT_EQ(OK, kv_commit(st.t));
    EXPECT_NE(std::string::npos, one.check().find("list of accounts with a COPY or MOVE"));
}

TEST_F(CrossCopies, a_step_is_refused_when_the_earlier_ones_were_undone)
{
    const std::string copy_id(16, 'c');
    CrossCopy first(one, kAlice, two, kBob);
    CrossCopy last(one, kAlice, two, kBob);
    first.starting.move = last.starting.move = false;
    first.opening.copy_id = last.opening.copy_id = bin(copy_id);
    last.opening.continues = last.opening.last = true;
    ASSERT_EQ(OK, first.begin(uids({1})));
    ASSERT_EQ(OK, first.finish());
    ASSERT_EQ(OK, two.copy(kBob, 0, "", "", copy_id, false, true).status);
    ASSERT_EQ(OK, last.begin(uids({2})));
    EXPECT_EQ(ERR_STALE, last.finish());
    expect_untouched();
}

/* --- posts --- */

class Posts : public CrossCopies
{
  protected:
    /* A script of `user`, who lives in `shard`, files into Bob's Archive. */
    void post(uint64_t user, uint32_t shard)
    {
        const Mail mail = simple_mail(7);
        const Pb__Actor actor = actor_of(user);
        const std::string packed_actor = packed(&actor.base), filed = outcome("Archive"), kept = outcome("");
        Pb__Post by = PB__POST__INIT;
        Pb__Recipient r = PB__RECIPIENT__INIT;
        Pb__Recipient *recipients[] = {&r};
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        by.actor = bin(packed_actor);
        by.shard = shard;
        by.fallback = bin(kept);
        r.account = kBob;
        r.post = &by;
        r.outcome = bin(filed);
        r.has_outcome = op.outcomes = op.handoff = true;
        body.size = static_cast<uint32_t>(mail.raw.size());
        op.recipients = recipients;
        op.n_recipients = 1;
        op.body = &body;
        op.record = bin(mail.record);
        ASSERT_EQ(OK, two.apply(METHOD_DELIVER, &op.base, 0, mail.raw).status);
        EXPECT_EQ("", two.check());
    }

  private:
    static std::string outcome(const char *folder)
    {
        Pb__OutcomeCopy copy = PB__OUTCOME_COPY__INIT;
        Pb__OutcomeCopy *copies[] = {&copy};
        Pb__Outcome o = PB__OUTCOME__INIT;
        copy.mailbox = const_cast<char *>(folder);
        copy.flags = FLAG_SEEN | FLAG_FLAGGED;
        o.copies = copies;
        o.n_copies = 1;
        return packed(&o.base);
    }
};

TEST_F(Posts, one_needs_p_and_room_or_goes_to_the_inbox_of_the_scripts_owner)
{
    constexpr uint64_t kCarol = 13;
    ASSERT_EQ(OK, two.create_account(kCarol));
    share(two, kBob, "Archive", kCarol, "lri");
    post(kCarol, 2);
    share(two, kBob, "Archive", kCarol, "ps");
    post(kCarol, 2);
    set_quota(two, kBob, 1);
    post(kCarol, 2);
    const Result r = fetch(two, kBob, "Archive");
    EXPECT_EQ(std::vector<uint64_t>{FLAG_SEEN},
              column<uint64_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->flags));
    EXPECT_EQ((Uids{1, 2}), uids_in(two, kCarol, "INBOX"));
    EXPECT_EQ(Uids{}, uids_in(two, kBob, "INBOX"));
}

TEST_F(Posts, one_to_an_owner_who_is_frozen_or_remote_goes_to_the_inbox_of_the_scripts_owner)
{
    constexpr uint64_t kCarol = 13;
    const import_requests::Run bob(kBob, 5);
    ASSERT_EQ(OK, two.create_account(kCarol));
    share(two, kBob, "Archive", kCarol, "p");
    for (const auto &r : {bob.freeze(), bob.back("old")}) {
        ASSERT_EQ(OK, two.apply_head(two.head_of(r.method, kBob, {}), r.op).status);
        post(kCarol, 2);
    }
    EXPECT_EQ((Uids{1, 2}), uids_in(two, kCarol, "INBOX"));
    EXPECT_EQ(Uids{}, uids_in(two, kBob, "Archive"));
}

TEST_F(Posts, one_that_is_refused_is_handed_back_to_another_shard)
{
    post(kAlice, 1);
    struct kv_txn *t;
    struct handoff_due due;
    packed_mail::Buffer op;
    ASSERT_EQ(OK, kv_begin(two.kv, false, &t));
    EXPECT_EQ(OK, handoff_due_next(t, two.prefix, 0, 0, &due, &op.b));
    kv_abort(t);
    EXPECT_EQ(1u, due.to.v);
    ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_DELIVER, 0, {}), op.str(), simple_mail(7).raw).status);
    EXPECT_EQ((Uids{1, 2, 3, 4}), uids_in(one, kAlice, "INBOX"));
    EXPECT_EQ(0u, emails_of(two));
}

} // namespace
