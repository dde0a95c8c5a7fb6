/* A removed account is kept when the leader says so, comes back as it was, and is erased when its time is over. */
extern "C" {
#include "proto/cluster/level.h"
#include "storage/mailbox/restorable.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kOneHourMs = 3600000;

class Restore : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(OK, s.create_account(kAlice, 70000, 50));
        ASSERT_EQ(OK, s.create_account(kBob));
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1), FLAG_SEEN, {"$k"}).status);
        s.keeps = true;
        s.level = LEVEL_ACCOUNTS;
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    enum err remove(uint64_t id, const std::string &directory = "", bool erase = false)
    {
        Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
        op.account = id;
        op.directory = bin(directory);
        op.erase = erase;
        return s.apply(METHOD_ACCOUNT_REMOVE, &op.base, id).status;
    }

    enum err restore(uint64_t id, const char *name = "back@example.test")
    {
        Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
        op.account = id;
        op.name = const_cast<char *>(name);
        return s.apply(METHOD_ACCOUNT_RESTORE, &op.base, id).status;
    }

    enum err rename(uint64_t id, const std::string &name)
    {
        Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
        op.account = id;
        op.name = const_cast<char *>(name.c_str());
        return s.apply(METHOD_ACCOUNT_RENAME, &op.base, id).status;
    }

    Result account(uint64_t id)
    {
        Pb__ReadAccount q = PB__READ_ACCOUNT__INIT;
        q.account = id;
        return s.read(METHOD_ACCOUNT, &q.base);
    }

    /* Ids, with what the directory knew of each. */
    using Listed = std::map<uint64_t, std::string>;
    Listed listed(const std::string &name = "")
    {
        Listed all;
        Pb__ReadRemoved q = PB__READ_REMOVED__INIT;
        q.name = const_cast<char *>(name.c_str());
        do {
            Result r = s.read(METHOD_REMOVED, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadRemovedResult, pb__read_removed_result, r);
            for (size_t i = 0; i < page->n_accounts; i++) {
                EXPECT_TRUE(all.emplace(page->accounts[i]->account, str(page->accounts[i]->directory)).second);
            }
            q.after = page->next;
        } while (q.after != 0);
        return all;
    }

    /* The rows of its folders and mail. */
    std::map<std::string, std::string> mail_of(uint64_t id)
    {
        std::map<std::string, std::string> rows;
        for (const auto &[key, value] : s.state()) {
            if (key[0] == SHARD_ACCOUNTS && get_be64(reinterpret_cast<const uint8_t *>(&key[1])) == id &&
                strchr("ACD", key[9]) == nullptr) {
                rows[key] = value;
            }
        }
        return rows;
    }

    Shard s;
};

TEST_F(Restore, an_account_comes_back_with_its_mail_and_quota_and_without_its_sessions)
{
    auto before = mail_of(kAlice);
    ASSERT_EQ(OK, remove(kAlice));
    EXPECT_EQ(ERR_NOTFOUND, account(kAlice).status);
    EXPECT_EQ(ERR_NOTFOUND, s.append(kAlice, "INBOX", simple_mail(2)).status);
    EXPECT_EQ(ERR_LOCKED, restore(kAlice));
    s.purge_all();
    s.now_ms += 100 * kOneHourMs;
    s.purge_all();
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, restore(kAlice));
    EXPECT_EQ(before, mail_of(kAlice));
    auto back = UNPACK(Pb__ReadAccountResult, pb__read_account_result, account(kAlice));
    EXPECT_STREQ("back@example.test", back->name);
    EXPECT_EQ(70000u, back->quota_bytes);
    EXPECT_EQ(50u, back->quota_messages);
    EXPECT_EQ(back->version, back->credentials->since);
    EXPECT_TRUE(listed().empty());
    EXPECT_EQ(ERR_NOTFOUND, restore(kAlice));
}

TEST_F(Restore, nothing_is_kept_without_the_leaders_word_below_the_level_or_when_it_is_to_be_erased)
{
    ASSERT_EQ(OK, s.create_account(13));
    ASSERT_EQ(OK, remove(13, "", true));
    s.level = LEVEL_ACCOUNTS - 1;
    ASSERT_EQ(OK, remove(kAlice));
    s.level = LEVEL_ACCOUNTS;
    s.keeps = false;
    ASSERT_EQ(OK, remove(kBob));
    EXPECT_TRUE(listed().empty());
    s.purge_all();
    EXPECT_TRUE(mail_of(kAlice).empty() && mail_of(kBob).empty() && mail_of(13).empty());
}

TEST_F(Restore, an_account_that_is_kept_can_be_erased)
{
    ASSERT_EQ(OK, remove(kAlice, std::string(9000, 'd')));
    s.purge_all();
    EXPECT_EQ(ERR_NOTFOUND, remove(kAlice));
    ASSERT_EQ(OK, remove(kAlice, "", true));
    EXPECT_EQ(ERR_NOTFOUND, restore(kAlice));
    s.purge_all();
    EXPECT_TRUE(mail_of(kAlice).empty() && listed().empty());
}

TEST_F(Restore, accounts_and_messages_are_dropped_oldest_first)
{
    uint64_t inbox = s.mailbox_id(kBob, "INBOX");
    for (int i = 1; i <= 3; i++) {
        ASSERT_EQ(OK, s.append(kBob, "INBOX", simple_mail(i)).status);
    }
    ASSERT_EQ(OK, s.expunge(kBob, inbox, uids({1, 2})).status);
    uint64_t removed_ms = s.now_ms += kOneHourMs;
    ASSERT_EQ(OK, remove(kAlice));
    s.now_ms += kOneHourMs;
    ASSERT_EQ(OK, s.expunge(kBob, inbox, uids({3})).status);
    ASSERT_EQ(OK, s.kept_drop(UINT64_MAX, 1).status);
    EXPECT_EQ(1u, listed().size()) << "a message is older";
    ASSERT_EQ(OK, s.kept_drop(removed_ms).status);
    EXPECT_EQ(1u, listed().size()) << "its time is not over";
    ASSERT_EQ(OK, s.kept_drop(UINT64_MAX).status);
    EXPECT_TRUE(listed().empty());
    EXPECT_EQ(1u, s.kept(kBob).size()) << "the step ends with the account";
    s.purge_all();
    EXPECT_TRUE(mail_of(kAlice).empty());
}

TEST_F(Restore, a_folder_deleted_just_before_the_removal_can_be_undeleted_afterwards)
{
    ASSERT_EQ(OK, s.create(kAlice, "Work").status);
    ASSERT_EQ(OK, s.append(kAlice, "Work", simple_mail(2)).status);
    ASSERT_EQ(OK, s.remove(kAlice, "Work").status);
    ASSERT_EQ(OK, remove(kAlice));
    s.purge_all();
    ASSERT_EQ(OK, restore(kAlice));
    EXPECT_EQ(1u, s.kept(kAlice).size());
}

TEST_F(Restore, a_name_finds_each_account_that_had_it_among_many)
{
    std::string largest(RESTORABLE_DIRECTORY_BYTES_MAX, 'd');
    for (uint64_t id = 100; id < 520; id++) {
        ASSERT_EQ(OK, s.create_account(id));
        ASSERT_EQ(OK, rename(id, id % 417 == 101 ? "twice@example.test" : std::string(320, 'n')));
        ASSERT_EQ(OK, remove(id, id % 417 == 101 ? largest : ""));
    }
    EXPECT_EQ(420u, listed().size());
    EXPECT_TRUE((Listed{{101, largest}, {518, largest}}) == listed("Twice@example.test"));
    EXPECT_EQ(ERR_LIMIT, remove(kAlice, largest + "d"));
}

TEST_F(Restore, a_name_is_found_by_the_index_only_when_that_has_all_accounts)
{
    const auto pages = [&] {
        Pb__ReadRemoved q = PB__READ_REMOVED__INIT;
        q.name = const_cast<char *>("nobody@example.test");
        return UNPACK(Pb__ReadRemovedResult, pb__read_removed_result, s.read(METHOD_REMOVED, &q.base))->next == 0 ? 1
                                                                                                                  : 2;
    };
    ASSERT_EQ(OK, rename(kAlice, "twice@example.test"));
    s.now_ms += kOneHourMs; /* a clock that is ahead */
    ASSERT_EQ(OK, remove(kAlice));
    s.now_ms -= kOneHourMs;
    for (uint64_t id = 100; id < 520; id++) {
        s.level = id == 518 ? LEVEL_ACCOUNTS : LEVEL_REMOVED_NAMES;
        s.now_ms += id == 101 ? 2 * kOneHourMs : 0;
        ASSERT_EQ(OK, s.create_account(id));
        ASSERT_EQ(OK, rename(id, id % 417 == 101 ? "TWICE@example.test" : "other@example.test"));
        ASSERT_EQ(OK, remove(id));
    }
    EXPECT_EQ("", s.check());
    EXPECT_TRUE((Listed{{kAlice, ""}, {101, ""}, {518, ""}}) == listed("Twice@example.test"));
    ASSERT_EQ(OK, remove(100, "", true));
    EXPECT_EQ(2, pages());
    ASSERT_EQ(OK, remove(kAlice, "", true));
    EXPECT_EQ(1, pages());
    EXPECT_TRUE((Listed{{101, ""}, {518, ""}}) == listed("Twice@example.test"));
    s.purge_all();
    ASSERT_EQ(OK, restore(101));
    EXPECT_TRUE((Listed{{518, ""}}) == listed("twice@example.test"));
    EXPECT_EQ("", s.check());
    for (uint64_t id = 102; id < 520; id++) {
        ASSERT_EQ(OK, remove(id, "", true));
    }
    for (const auto &[key, value] : s.state()) {
        EXPECT_NE(SHARD_REMOVED_NAMES, key[0]);
    }
}

TEST_F(Restore, a_new_name_ends_sessions_once)
{
    EXPECT_EQ(ERR_INVAL, rename(kAlice, ""));
    EXPECT_EQ(ERR_LIMIT, rename(kAlice, std::string(321, 'n')));
    ASSERT_EQ(OK, rename(kAlice, "new@example.test"));
    ASSERT_EQ(OK, rename(kAlice, "new@example.test"));
    auto now = UNPACK(Pb__ReadAccountResult, pb__read_account_result, account(kAlice));
    EXPECT_STREQ("new@example.test", now->name);
    EXPECT_EQ(2u, now->version);
    EXPECT_EQ(2u, now->credentials->since);
}

TEST_F(Restore, a_uidvalidity_floor_counts_only_from_its_level_on)
{
    constexpr uint32_t floor = 4000000000;
    Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
    op.account = kAlice;
    op.uidvalidity_floor = floor;
    for (const int level : {LEVEL_UIDVALIDITY_FLOOR - 1, LEVEL_UIDVALIDITY_FLOOR}) {
        std::string name = std::to_string(level) + "@example.test";
        op.name = name.data();
        s.level = static_cast<uint8_t>(level);
        ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_RENAME, &op.base, kAlice).status);
        Result r = s.select(kAlice, "INBOX");
        auto inbox = UNPACK(Pb__ReadSelectResult, pb__read_select_result, r);
        EXPECT_EQ(level == LEVEL_UIDVALIDITY_FLOOR, inbox->info->uidvalidity > floor);
    }
}

} // namespace
