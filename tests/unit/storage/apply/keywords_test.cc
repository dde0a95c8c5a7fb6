/* Many keywords in one mailbox, and the removal of unused ones, in entries of level 3. */
#include <algorithm>

extern "C" {
#include "storage/mailbox/keyword.h"
}

#include "tests/unit/storage/apply/move_rig.h"
#include "tests/support/thorough.hh"

using namespace shard_test;

namespace
{

constexpr int kReplace = 0;
constexpr int kAdd = 1;
constexpr int kRemove = 2;

std::vector<std::string> names(int from, int to, const std::string &prefix = "k")
{
    std::vector<std::string> out;
    for (int i = from; i < to; i++) {
        out.push_back(prefix + std::to_string(i));
    }
    return out;
}

class Keywords : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = 3;
        ASSERT_EQ(OK, s.create_account(kAlice));
        inbox = s.mailbox_id(kAlice, "INBOX");
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    }
    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    /* As a frontend reads them. */
    std::vector<std::string> of(uint32_t uid, uint64_t mailbox = 0)
    {
        std::vector<std::string> out;
        Result r = s.fetch(kAlice, mailbox == 0 ? inbox : mailbox, uids({uid}), FETCH_COL_FLAGS);
        auto f = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r);
        EXPECT_EQ(1u, f->rows);
        std::string over = str(f->overflow) + str(f->overflow_more);
        uint64_t bits = f->rows == 1 ? get_le64(f->flags.data) : 0;
        for (size_t i = 0; i < f->n_keywords; i++) {
            size_t j = i - FLAG_KEYWORDS_MAX;
            bool has = i < FLAG_KEYWORDS_MAX ? (bits >> (FLAG_KEYWORD_SHIFT + i) & 1) != 0
                                             : j / 8 < over.size() && (over[j / 8] >> j % 8 & 1) != 0;
            if (has) {
                out.push_back(f->keywords[i]);
            }
        }
        return out;
    }
    size_t table()
    {
        Result r = s.select(kAlice, "INBOX");
        return UNPACK(Pb__ReadSelectResult, pb__read_select_result, r)->n_keywords;
    }

    Shard s;
    uint64_t inbox = 0;
};

TEST_F(Keywords, a_mailbox_takes_a_thousand_and_gives_numbers_again)
{
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, names(0, 700)).status);
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, names(700, 1024)).status);
    EXPECT_EQ(1024u, of(1).size());
    EXPECT_EQ(ERR_LIMIT, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"another"}).status);
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kRemove, 0, {"k5", "K300", "k1000"}).status);
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"a", "b", "c"}).status);
    EXPECT_EQ(1024u, table());
    std::vector<std::string> has = of(1);
    EXPECT_EQ(1024u, has.size());
    EXPECT_EQ("a", has[5]);
    EXPECT_EQ("b", has[300]);
    EXPECT_EQ("c", has[1000]);
    EXPECT_EQ(ERR_LIMIT, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"k5"}).status);
}

TEST_F(Keywords, one_that_a_request_names_is_not_taken_away_by_another_in_it)
{
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, names(0, 1024)).status);
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kReplace, 0).status);
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"new", "k0", "k2", "newer"}).status);
    std::vector<std::string> has = of(1);
    std::sort(has.begin(), has.end());
    EXPECT_EQ((std::vector<std::string>{"k0", "k2", "new", "newer"}), has);
}

TEST_F(Keywords, an_expunged_message_frees_them_and_a_full_mailbox_of_before_does_too)
{
    s.level = 2;
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, names(0, 200)).status);
    EXPECT_EQ(ERR_LIMIT, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"more"}).status);
    s.level = 3;
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, {"more"}).status);
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(2), 0, {"k7"}).status);
    ASSERT_EQ(OK, s.expunge(kAlice, inbox, uids({1})).status);
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(3), 0, names(0, 200, "n")).status);
    EXPECT_EQ(201u, table());
    EXPECT_EQ(200u, of(3).size());
    EXPECT_EQ(std::vector<std::string>{"k7"}, of(2));
}

TEST_F(Keywords, copies_and_kept_messages_have_all_of_them)
{
    s.keeps = true;
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, names(0, 1000)).status);
    ASSERT_EQ(OK, s.append(kAlice, "Sent", simple_mail(4), 0, {"k900", "mine"}).status);
    ASSERT_EQ(OK, s.copy(kAlice, inbox, uids({1}), "Sent").status);
    uint64_t sent = s.mailbox_id(kAlice, "Sent");
    std::vector<std::string> want = names(0, 1000);
    std::vector<std::string> has = of(2, sent);
    std::sort(want.begin(), want.end());
    std::sort(has.begin(), has.end());
    EXPECT_EQ(want, has);
    ASSERT_EQ(OK, s.expunge(kAlice, sent, uids({2})).status);
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, s.remove(kAlice, "Sent").status);
    s.purge_all();
}

TEST_F(Keywords, names_beyond_what_a_reply_holds_are_refused)
{
    std::string longest(KEYWORD_BYTES_MAX - 4, 'x');
    size_t fit = KEYWORD_TABLE_BYTES_MAX / (KEYWORD_BYTES_MAX + 3);
    for (size_t i = 0; i < fit; i++) {
        ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), kAdd, 0, {longest + std::to_string(1000 + i)}).status);
    }
    EXPECT_EQ(ERR_LIMIT, s.store(kAlice, inbox, uids({1}), kAdd, 0, {longest + "9999", longest + "9998"}).status);
}

THOROUGH_TEST_F(Keywords, pages_of_changes_fit_a_frame_whatever_keywords_they_carry)
{
    for (uint32_t have = 1; have < 3000; have += std::min<uint32_t>(have, 1000)) {
        ASSERT_EQ(OK, s.copy(kAlice, inbox, uid_range(1, std::min<uint32_t>(have, 1000)), "INBOX").status);
    }
    Result r = s.select(kAlice, "INBOX");
    auto before = UNPACK(Pb__ReadSelectResult, pb__read_select_result, r);
    uint32_t messages = before->info->messages;
    for (uint32_t uid = 1; uid <= messages; uid += 1000) {
        ASSERT_EQ(OK, s.store(kAlice, inbox, uid_range(uid, uid + 999), kAdd, 0, names(0, 1000)).status);
    }
    size_t changed = 0;
    bool more = true;
    for (uint64_t since = before->info->highestmodseq; more;) {
        r = s.sync(kAlice, inbox, since);
        ASSERT_EQ(OK, r.status);
        EXPECT_LT(r.bytes.size(), 250u * 1024);
        auto y = UNPACK(Pb__ReadSyncResult, pb__read_sync_result, r);
        ASSERT_GT(y->modseq, since);
        since = y->modseq;
        more = y->more;
        changed += y->changed_flags.len / 8;
    }
    EXPECT_EQ(messages, changed);
}

TEST(KeywordsMove, an_account_takes_its_counts_along)
{
    move_test::Rig rig;
    rig.one.level = rig.two.level = rig.directory.level = 3;
    ASSERT_EQ(OK, rig.one.append(kAlice, "INBOX", simple_mail(1), 0, names(0, 1024)).status);
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_EQ("", rig.two.check());
    uint64_t inbox = rig.two.mailbox_id(kAlice, "INBOX");
    EXPECT_EQ(ERR_LIMIT, rig.two.store(kAlice, inbox, uids({1}), kAdd, 0, {"new"}).status);
    ASSERT_EQ(OK, rig.two.store(kAlice, inbox, uids({1}), kRemove, 0, {"k1"}).status);
    EXPECT_EQ(OK, rig.two.store(kAlice, inbox, uids({1}), kAdd, 0, {"new"}).status);
    EXPECT_EQ("", rig.two.check());
}

} // namespace
