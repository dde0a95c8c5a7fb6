/* A COPY in staged steps shows all its messages or none. */
extern "C" {
#include "proto/schema/expunge.pb-c.h"
#include "storage/apply/copy/copy_staging.h"
}

#include "tests/unit/storage/apply/cross_copy_rig.h"
#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/apply/rights_requests.h"

namespace
{

using namespace shard_test;

constexpr uint32_t kLarge = 12288; /* This is more than the commit itself moves. */
static_assert(kLarge > COPY_FILL_MAX);

struct Ended {
    enum err status;
    std::vector<uint32_t> uids;
    uint64_t modseq;
    bool filling;
};

class CopyStaging : public testing::Test
{
  protected:
    void SetUp() override
    {
        rig.directory.level = rig.two.level = s.level = LEVEL_ATOMIC_COPY;
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1), FLAG_SEEN, {"work"}).status);
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(2), FLAG_DELETED).status);
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(3)).status);
        ASSERT_EQ(OK, s.create(kAlice, "Target").status);
        inbox = s.mailbox_id(kAlice, "INBOX");
        target = s.mailbox_id(kAlice, "Target");
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    Result step(uint32_t first, uint32_t last, bool continues, const char *to = "Target")
    {
        const std::string set = uid_range(first, last);
        Pb__OpCopy op = PB__OP_COPY__INIT;
        op.account = kAlice;
        op.mailbox = inbox;
        op.uids = bin(set);
        op.to = const_cast<char *>(to);
        op.copy_id = bin(id);
        op.staged = true;
        op.continues = continues;
        return s.apply(METHOD_COPY, &op.base, kAlice);
    }

    /* Stages kLarge copies, which repeat the three originals in their order. */
    void stage_large()
    {
        for (uint32_t n = 3; n < 768; n *= 2) {
            ASSERT_EQ(OK, s.copy(kAlice, inbox, uid_range(1, n), "INBOX").status);
        }
        for (uint32_t n = 0; n < kLarge; n += 768) {
            ASSERT_EQ(OK, step(1, 768, n > 0).status);
        }
    }

    /* Without a folder, the COPY is settled instead of committed. */
    Ended end(const char *to, const Options &o = {}, Shard *in = nullptr, uint64_t account = kAlice)
    {
        Pb__OpCopyEnd op = PB__OP_COPY_END__INIT;
        op.account = account;
        op.copy_id = bin(id);
        op.settle = to == nullptr;
        op.to = const_cast<char *>(op.settle ? "" : to);
        const Result r = (in != nullptr ? *in : s).apply(METHOD_COPY_END, &op.base, account, "", o);
        EXPECT_EQ(OK, r.error);
        auto m = UNPACK(Pb__OpCopyResult, pb__op_copy_result, r);
        return {r.status, m->dest_uids.len > 0 ? uid_list(str(m->dest_uids)) : std::vector<uint32_t>{}, m->modseq,
                m->filling != 0};
    }

    struct mailbox_row target_row()
    {
        struct mailbox_row row = {};
        EXPECT_EQ(OK, rig.with(1, [&](const struct store *at) {
            return mailbox_get(at, {kAlice}, static_cast<uint32_t>(target), &row);
        }));
        return row;
    }

    struct account_row account()
    {
        struct account_row row = {};
        EXPECT_EQ(OK, rig.with(1, [&](const struct store *at) { return account_get(at, {kAlice}, &row); }));
        return row;
    }

    void set_quota(uint64_t messages)
    {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = kAlice;
        op.quota_messages = messages;
        ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &op.base, kAlice).status);
    }

    static std::vector<uint32_t> selected(Shard &in, uint64_t owner = kAlice, const char *name = "Target")
    {
        const Result r = in.select(owner, name);
        EXPECT_EQ(OK, r.status);
        return uid_list(str(UNPACK(Pb__ReadSelectResult, pb__read_select_result, r)->uids));
    }

    /* Returns the number of message rows that remain after all purges, in visible and hidden mailboxes. */
    uint64_t rows_after_purges()
    {
        s.purge_all();
        EXPECT_EQ("", s.check());
        return s.last_totals.messages;
    }

    move_test::Rig rig;
    Shard &s = rig.one;
    std::string id = std::string(16, 'c');
    uint64_t inbox = 0;
    uint64_t target = 0;
};

TEST_F(CopyStaging, steps_change_nothing_that_sessions_can_see)
{
    const struct account_row before = account();
    s.events();
    ASSERT_EQ(OK, step(1, 2, false).status);
    ASSERT_EQ(OK, step(3, 3, true).status);
    EXPECT_TRUE(s.events().empty());
    EXPECT_TRUE(selected(s).empty());
    EXPECT_EQ(1u, target_row().uidnext);
    EXPECT_EQ(before.modseq, account().modseq);
    EXPECT_EQ(before.used_bytes, account().used_bytes);
}

TEST_F(CopyStaging, a_search_for_phishing_is_told_that_copies_are_hidden)
{
    const auto pending = [&] {
        Pb__ReadMatches req = PB__READ_MATCHES__INIT;
        req.account = kAlice;
        req.from = const_cast<char *>("sender@example.test");
        req.kept = true;
        const Result r = s.read(METHOD_MATCHES, &req.base);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__ReadMatchesResult, pb__read_matches_result, r)->pending != 0;
    };
    EXPECT_FALSE(pending());
    ASSERT_EQ(OK, step(1, 3, false).status);
    EXPECT_TRUE(pending());
    ASSERT_EQ(OK, end("Target").status);
    s.purge_all();
    EXPECT_FALSE(pending());
}

TEST_F(CopyStaging, copies_follow_mail_that_arrived_meanwhile_and_survive_their_originals)
{
    ASSERT_EQ(OK, step(1, 2, false).status);
    ASSERT_EQ(OK, s.append(kAlice, "Target", simple_mail(4), 0, {"home"}).status);
    ASSERT_EQ(OK, s.expunge(kAlice, inbox, uids({1, 2})).status);
    ASSERT_EQ(OK, step(3, 3, true).status);
    const Ended ended = end("Target");
    EXPECT_EQ((std::vector<uint32_t>{2, 3, 4}), ended.uids);
    EXPECT_FALSE(ended.filling);
    EXPECT_EQ(simple_mail(1).raw, s.body(kAlice, target, 2));
    struct message_row row = {};
    EXPECT_EQ(OK, rig.with(1, [&](const struct store *at) {
        return message_get(at, {kAlice}, static_cast<uint32_t>(target), 2, &row);
    }));
    EXPECT_EQ(FLAG_SEEN | UINT64_C(2) << FLAG_KEYWORD_SHIFT, row.flags); /* "work" is the target's second keyword. */
    EXPECT_EQ(ended.modseq, row.modseq);
    EXPECT_EQ(5u, rows_after_purges());
}

TEST_F(CopyStaging, readers_wait_while_the_leader_fills_the_target_but_deliveries_do_not)
{
    stage_large();
    const uint64_t since = account().modseq;
    const Ended ended = end("Target");
    ASSERT_TRUE(ended.filling);
    EXPECT_EQ(kLarge, ended.uids.size());
    EXPECT_EQ(kLarge, target_row().messages);
    EXPECT_EQ(768 + kLarge, account().used_messages);
    EXPECT_EQ(ERR_UNAVAILABLE, s.select(kAlice, "Target").status);
    EXPECT_EQ(ERR_UNAVAILABLE, s.sync(kAlice, target, since).status);
    EXPECT_EQ(ERR_UNAVAILABLE, s.remove(kAlice, "Target").status);
    ASSERT_EQ(OK, s.deliver({kAlice}, simple_mail(4), {}, "Target").status);
    EXPECT_EQ("", s.check());

    EXPECT_EQ(768 + kLarge + 1, rows_after_purges());
    const Result synced = s.sync(kAlice, target, since);
    EXPECT_EQ(uid_range(1, kLarge + 1), str(UNPACK(Pb__ReadSyncResult, pb__read_sync_result, synced)->new_uids));
    EXPECT_EQ(simple_mail(3).raw, s.body(kAlice, target, kLarge));
    EXPECT_EQ(simple_mail(4).raw, s.body(kAlice, target, kLarge + 1));
}

TEST_F(CopyStaging, an_account_moves_with_a_committed_and_an_open_copy)
{
    stage_large();
    ASSERT_TRUE(end("Target").filling);
    id[0] = 'd';
    ASSERT_EQ(OK, step(1, 3, false).status);
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_EQ("", rig.two.check());
    EXPECT_EQ((std::vector<uint32_t>{kLarge + 1, kLarge + 2, kLarge + 3}), end("Target", {}, &rig.two).uids);
    rig.two.purge_all();
    EXPECT_EQ(kLarge + 3, selected(rig.two).size());
    EXPECT_EQ("", rig.two.check());
    EXPECT_EQ(0u, rows_after_purges());
}

TEST_F(CopyStaging, a_store_from_a_backup_is_filled_without_a_leader)
{
    struct store at = {};
    stage_large();
    ASSERT_TRUE(end("Target").filling);
    memcpy(at.prefix, s.prefix, sizeof(at.prefix));
    ASSERT_EQ(OK, kv_begin(s.kv, true, &at.t));
    EXPECT_EQ(OK, copy_staging_fill_all(&at, {kAlice}));
    ASSERT_EQ(OK, kv_commit(at.t));
    EXPECT_EQ(kLarge, selected(s).size());
}

TEST_F(CopyStaging, the_quota_counts_all_steps_and_is_checked_again_by_the_commit)
{
    set_quota(6);
    ASSERT_EQ(OK, step(1, 3, false).status);
    EXPECT_EQ(ERR_QUOTA, step(1, 1, true).status);
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(4)).status);
    EXPECT_EQ(ERR_QUOTA, end("Target").status);
    EXPECT_EQ(OK, end(nullptr).status);
    EXPECT_EQ(4u, rows_after_purges());
}

TEST_F(CopyStaging, an_abandoned_copy_is_discarded_and_cannot_continue)
{
    ASSERT_EQ(OK, step(1, 3, false).status);
    EXPECT_EQ(6u, rows_after_purges());
    s.now_ms += COPY_IDLE_MS + 1;
    EXPECT_EQ(3u, rows_after_purges());
    EXPECT_EQ(ERR_STALE, step(1, 3, true).status);
    EXPECT_EQ(ERR_STALE, end("Target").status);
    EXPECT_TRUE(selected(s).empty());
}

TEST_F(CopyStaging, another_mailbox_with_the_name_of_the_target_gets_nothing)
{
    ASSERT_EQ(OK, step(1, 3, false).status);
    ASSERT_EQ(OK, s.remove(kAlice, "Target").status);
    EXPECT_EQ(ERR_NOTFOUND, end("Target").status);
    ASSERT_EQ(OK, s.create(kAlice, "Target").status);
    EXPECT_EQ(ERR_STALE, step(1, 3, true).status);
    EXPECT_EQ(ERR_STALE, end("Target").status);
}

TEST_F(CopyStaging, a_repeated_commit_copies_nothing_twice)
{
    const Options retried = {.request_id = "0123456789abcdef"};
    ASSERT_EQ(OK, step(1, 3, false).status);
    const std::vector<uint32_t> first = end("Target", retried).uids;
    EXPECT_EQ(first, end("Target", retried).uids);
    EXPECT_EQ(ERR_STALE, end("Target").status);
    EXPECT_EQ(first, selected(s));
}

TEST_F(CopyStaging, staged_and_visible_steps_do_not_mix)
{
    ASSERT_EQ(OK, step(1, 3, false).status);
    EXPECT_EQ(ERR_STALE, s.copy(kAlice, inbox, uids({1}), "Target", id, true).status);
    EXPECT_EQ(ERR_INVAL, s.copy(kAlice, inbox, uids({1}), "Target", id, false, true).status);
    id[0] = 'd';
    ASSERT_EQ(OK, s.copy(kAlice, inbox, uids({1}), "Target", id).status);
    EXPECT_EQ(ERR_STALE, step(1, 3, true).status);
    EXPECT_EQ(ERR_STALE, end("Target").status);
}

TEST_F(CopyStaging, a_guest_needs_the_right_to_insert_at_the_commit)
{
    ASSERT_EQ(OK, rights_requests::share(s, kBob, "Archive", kAlice, rights_requests::letters("i")));
    for (uint32_t uid = 1; uid <= 2; uid++) {
        cross_copy_test::CrossCopy c(s, kAlice, s, kBob, kAlice);
        c.starting.move = false;
        c.opening.copy_id = bin(id);
        c.opening.staged = true;
        c.opening.continues = uid > 1;
        ASSERT_EQ(OK, c.begin(uids({uid})));
        ASSERT_EQ(OK, c.finish());
        EXPECT_EQ(std::vector<uint32_t>{uid}, c.source_uids);
    }
    EXPECT_TRUE(selected(s, kBob, "Archive").empty());
    for (const auto &[rights, status] : {std::pair{"lr", ERR_PERM}, {"i", OK}}) {
        ASSERT_EQ(OK, rights_requests::share(s, kBob, "Archive", kAlice, rights_requests::letters(rights)));
        const rights_requests::As as(s, kAlice);
        EXPECT_EQ(status, end("Archive", {}, &s, kBob).status);
    }
    EXPECT_EQ(simple_mail(2).raw, s.body(kBob, s.mailbox_id(kBob, "Archive"), 2));
}

} // namespace
