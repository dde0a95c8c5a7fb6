/* An account's kept messages have a limit, and those that an administrator has removed are marked. */
#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kQuota = 10000;

class KeptLimit : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_KEPT_LIMIT;
        s.keeps = true;
        ASSERT_EQ(OK, s.create_account(kAlice, kQuota));
        ASSERT_EQ(OK, s.create_account(kBob));
        inbox = s.mailbox_id(kAlice, "INBOX");
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    void set_quota(uint64_t bytes)
    {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = kAlice;
        op.quota_bytes = bytes;
        ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &op.base, kAlice).status);
    }

    /* Leaves Alice far above her quota. */
    void fill(const std::string &mailbox, uint32_t n)
    {
        set_quota(0);
        for (uint32_t i = 0; i < n; i++) {
            ASSERT_EQ(OK, s.append(kAlice, mailbox, simple_mail(1)).status);
        }
        set_quota(kQuota);
    }

    void expunge_next()
    {
        s.now_ms++;
        ASSERT_EQ(OK, s.expunge(kAlice, inbox, uids({++last_uid})).status);
    }

    void receive_and_expunge(uint32_t n)
    {
        for (uint32_t i = 0; i < n; i++) {
            ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
            expunge_next();
        }
    }

    /* Returns the number of messages that Alice keeps afterwards. */
    size_t drop(uint64_t account, bool only_excess, uint32_t messages = 0)
    {
        Pb__OpKeptDrop op = PB__OP_KEPT_DROP__INIT;
        op.account = account;
        op.only_excess = only_excess;
        op.messages = messages;
        EXPECT_EQ(OK, s.apply(METHOD_KEPT_DROP, &op.base, 0).status);
        return s.kept(kAlice).size();
    }

    /* Returns how many messages fit into twice the quota. */
    size_t limit()
    {
        return 2 * kQuota / (s.kept(kAlice).at(0).size + 256);
    }

    enum err remove(const std::string &set, const std::string &kept)
    {
        Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
        op.account = kAlice;
        op.mailbox = inbox;
        op.removal = true;
        op.uids = bin(set);
        op.kept = bin(kept);
        return s.apply(METHOD_EXPUNGE, &op.base, kAlice).status;
    }

    uint32_t undelete(const std::vector<std::pair<uint64_t, uint32_t>> &which, bool removed)
    {
        const std::string rows = kept_rows(which);
        Pb__OpUndelete op = PB__OP_UNDELETE__INIT;
        op.account = kAlice;
        op.mailbox = inbox;
        op.rows = bin(rows);
        op.removed = removed;
        const Result r = s.apply(METHOD_UNDELETE, &op.base, kAlice);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__OpUndeleteResult, pb__op_undelete_result, r)->messages;
    }

    Shard s;
    uint64_t inbox = 0;
    uint32_t last_uid = 0;
};

TEST_F(KeptLimit, only_the_oldest_messages_of_the_account_above_its_limit_go)
{
    ASSERT_EQ(OK, s.append(kBob, "INBOX", simple_mail(1)).status);
    ASSERT_EQ(OK, s.expunge(kBob, s.mailbox_id(kBob, "INBOX"), uids({1})).status);
    receive_and_expunge(100);
    EXPECT_EQ(100U, drop(kBob, true));
    EXPECT_EQ(98U, drop(kAlice, true, 2));
    EXPECT_EQ(limit(), drop(kAlice, true));
    EXPECT_EQ(limit(), drop(kAlice, true));
    EXPECT_EQ(101 - limit(), s.kept(kAlice).at(0).uid);
    EXPECT_EQ(1U, s.kept(kBob).size());
}

TEST_F(KeptLimit, a_whole_mailbox_above_its_quota_is_kept_when_it_is_expunged_in_steps)
{
    fill("INBOX", 100);
    for (size_t i = 1; i <= 100; i++) {
        expunge_next();
        ASSERT_EQ(i, drop(kAlice, true));
    }
    receive_and_expunge(10);
    EXPECT_EQ(110U, drop(kAlice, true));
}

TEST_F(KeptLimit, deleted_folders_are_kept_although_they_are_purged_later)
{
    const std::vector<std::pair<std::string, uint32_t>> folders = {{"Large", 100}, {"Small", 1}, {"Tiny", 1}};
    for (const auto &[name, n] : folders) {
        ASSERT_EQ(OK, s.create(kAlice, name).status);
        fill(name, n);
    }
    for (const auto &[name, n] : folders) {
        s.now_ms++;
        ASSERT_EQ(OK, s.remove(kAlice, name).status);
    }
    s.purge_all();
    EXPECT_EQ(102U, drop(kAlice, true));
}

TEST_F(KeptLimit, what_an_older_level_has_kept_stays_until_newer_mail_replaces_it)
{
    s.level = LEVEL_KEPT_LIMIT - 1;
    receive_and_expunge(100);
    EXPECT_EQ(100U, drop(kAlice, false));
    s.level = LEVEL_KEPT_LIMIT;
    EXPECT_EQ(100U, drop(kAlice, true));
    receive_and_expunge(50);
    EXPECT_EQ(101U, drop(kAlice, true));
    receive_and_expunge(60);
    drop(kAlice, true);
    receive_and_expunge(1);
    EXPECT_EQ(limit(), drop(kAlice, true));
}

TEST_F(KeptLimit, a_full_disk_takes_messages_below_the_limit_and_no_row_remains)
{
    receive_and_expunge(3);
    EXPECT_EQ(2U, drop(kAlice, false, 1));
    EXPECT_EQ(0U, drop(kAlice, false));
    for (const auto &[key, value] : s.state()) {
        EXPECT_FALSE(key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_KEPT_TOTAL);
    }
}

TEST_F(KeptLimit, removed_mail_comes_back_only_when_it_is_asked_for)
{
    receive_and_expunge(2);
    const std::vector<Kept> before = s.kept(kAlice);
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(3)).status);
    const uint64_t removed_ms = s.now_ms;
    ASSERT_EQ(OK, remove(uids({3}), ""));
    std::string row = kept_rows({{before[1].ms, static_cast<uint32_t>(inbox)}}) + std::string("\2\0\0\0", 4);
    ASSERT_EQ(OK, remove("", row));
    EXPECT_EQ(ERR_INVAL, remove("", row + "x"));
    EXPECT_EQ(1U, s.kept(kAlice).size());
    EXPECT_EQ("", s.check());
    const std::vector<std::pair<uint64_t, uint32_t>> all = {{before[0].ms, 1}, {before[1].ms, 2}, {removed_ms, 3}};
    EXPECT_EQ(1U, undelete(all, false));
    EXPECT_EQ(2U, undelete(all, true));
}

TEST_F(KeptLimit, an_entry_of_an_older_level_marks_nothing)
{
    s.level = LEVEL_REMOVED_MAIL - 1;
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    ASSERT_EQ(OK, remove(uids({1}), ""));
    EXPECT_EQ(1U, s.kept(kAlice).size());
}

} // namespace
