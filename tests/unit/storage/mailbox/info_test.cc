/* The list of an account's folders, in pages, and how many folders there may be. */
#include "storage/mailbox/info.h"

#include <set>
#include <utility>

#include "proto/base/folder_list.h"
#include "storage/mailbox/subscription.h"
#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

using Names = std::vector<std::string>;

class FolderList : public ::testing::Test
{
  protected:
    FolderList()
    {
        s.level = rig.two.level = LEVEL_FOLDERS;
    }

    enum err subscribe(const std::string &name)
    {
        Pb__OpMailboxSubscribe op = PB__OP_MAILBOX_SUBSCRIBE__INIT;
        op.account = kAlice;
        op.name = const_cast<char *>(name.c_str());
        op.subscribed = true;
        return s.apply(METHOD_MAILBOX_SUBSCRIBE, &op.base, kAlice).status;
    }

    /* Adds the next page to `names`. False: it was the last. An old client does not know `after`. */
    bool page(Shard &in, bool old_client, Names *names)
    {
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        q.from = from;
        q.after = bin(after);
        Result r = in.read(METHOD_MAILBOXES, &q.base);
        EXPECT_EQ(OK, r.status);
        auto m = UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r);
        for (size_t i = 0; i < m->n_mailboxes; i++) {
            names->push_back(m->mailboxes[i]->name);
        }
        from = m->next;
        after = old_client ? "" : str(m->last);
        return from != 0;
    }

    Names list(Shard &in, bool old_client = false)
    {
        Names names;
        for (pages = 1; page(in, old_client, &names); pages++) {
        }
        return names;
    }

    template <class F> uint64_t reads(F f)
    {
        kv_mem_faults(s.kv)->get_corrupt_nth = UINT64_MAX;
        f();
        return UINT64_MAX - std::exchange(kv_mem_faults(s.kv)->get_corrupt_nth, 0);
    }

    /* Of the greatest depth, and nearly the greatest length. */
    static std::string long_name(char first, int n)
    {
        std::string name(250, first);
        for (int depth = 2; depth < NAME_DEPTH_MAX; depth++) {
            name += "/" + std::string(250, 'x');
        }
        return name + "/" + std::to_string(10000 + n);
    }

    Rig rig;
    Shard &s = rig.one;
    uint32_t from = 0;
    std::string after;
    int pages = 0;
};

TEST_F(FolderList, at_the_limit_a_parent_is_renamed_and_the_account_moves)
{
    int made = 0;
    while (made < TREE_NODES_MAX && s.create(kAlice, "top/" + std::to_string(made)).status == OK) {
        made++;
    }
    EXPECT_EQ(TREE_NODES_MAX - 7, made); /* beside "top", INBOX and five default folders */
    EXPECT_EQ(ERR_LIMIT, s.create(kAlice, "more").status);
    EXPECT_LT(reads([&] { EXPECT_EQ(OK, s.rename(kAlice, "top", "other").status); }), 40u);
    EXPECT_EQ(OK, s.rename(kAlice, "other", "Archive/other").status);
    EXPECT_EQ(ERR_LIMIT, s.rename(kAlice, "Archive/other", "new/other").status);
    ASSERT_EQ(OK, s.remove(kAlice, "Archive/other/5").status);
    s.level = LEVEL_FOLDERS - 1;
    EXPECT_EQ(ERR_LIMIT, s.create(kAlice, "more").status);
    s.level = LEVEL_FOLDERS;
    EXPECT_EQ(OK, s.create(kAlice, "more").status);
    Names names = list(s);
    EXPECT_EQ(size_t{TREE_NODES_MAX}, names.size());
    s.purge_all();
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_TRUE(names == list(rig.two));
    EXPECT_EQ("", rig.two.check());
}

TEST_F(FolderList, the_level_decides_how_many_subscriptions_there_may_be)
{
    s.level = LEVEL_FOLDERS - 1;
    int made = 0;
    while (made < SUBSCRIPTIONS_MAX && subscribe(std::to_string(made)) == OK) {
        made++;
    }
    EXPECT_EQ(10000 - 6, made);
    s.level = LEVEL_FOLDERS;
    EXPECT_EQ(OK, subscribe("more"));
}

TEST_F(FolderList, long_names_come_once_each_and_a_page_reads_only_its_own)
{
    for (int i = 0; i < 400; i++) {
        ASSERT_EQ(OK, s.create(kAlice, long_name('a', i)).status);
        ASSERT_EQ(OK, subscribe(long_name(i % 2 == 0 ? 'a' : 'b', i)));
    }
    Names names;
    EXPECT_LT(reads([&] { names = list(s); }), 400u * 4 + 200 * 16 + 2500);
    EXPECT_GT(pages, 8);
    EXPECT_EQ(6u + 15 + 400 + 200, names.size());
    EXPECT_EQ(names.size(), std::set<std::string>(names.begin(), names.end()).size());
    EXPECT_TRUE(names == list(s, true));
}

TEST_F(FolderList, a_change_between_two_pages_hides_no_other_folder)
{
    for (int i = 0; i < 100; i++) {
        ASSERT_EQ(OK, s.create(kAlice, long_name('a', i)).status);
    }
    Names all = list(s);
    Names names;
    ASSERT_TRUE(page(s, false, &names));
    ASSERT_EQ(OK, s.remove(kAlice, "Drafts").status);
    ASSERT_EQ(OK, s.remove(kAlice, names.back()).status);
    while (page(s, false, &names)) {
    }
    std::sort(all.begin(), all.end());
    names.erase(std::remove(names.begin() + 7, names.end(), "Drafts"), names.end()); /* it is still subscribed */
    std::sort(names.begin(), names.end());
    EXPECT_TRUE(all == names);
}

TEST_F(FolderList, a_subscribed_name_comes_once_while_its_folder_comes_or_goes)
{
    for (int i = 0; i < 150; i++) {
        ASSERT_EQ(OK, subscribe(long_name('a', i)));
        ASSERT_EQ(OK, s.create(kAlice, long_name(i % 2 == 0 ? 'a' : 'b', i)).status);
    }
    for (char beginning : {FOLDER_LIST_SUBSCRIBED, FOLDER_LIST_UNSUBSCRIBED_FIRST}) {
        Names names;
        after = std::string(1, beginning);
        for (pages = 1; page(s, false, &names); pages++) {
            for (int i = 0; i < 150; i++) {
                ASSERT_TRUE(s.remove(kAlice, long_name('a', i)).status == OK ||
                            s.create(kAlice, long_name('a', i)).status == OK);
            }
        }
        EXPECT_GT(pages, 2);
        EXPECT_EQ(6u + 150 + (beginning == FOLDER_LIST_SUBSCRIBED ? 0 : 2 * 15 + 75), names.size());
        EXPECT_EQ(names.size(), std::set<std::string>(names.begin(), names.end()).size());
    }
}

TEST_F(FolderList, a_place_that_is_none_is_refused)
{
    for (const std::string &place : {std::string("x"), std::string("Ta//b"), std::string("S12"), std::string("s12"),
                                     "T" + std::string(300, 'n')}) {
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        q.after = bin(place);
        EXPECT_EQ(ERR_INVAL, s.read(METHOD_MAILBOXES, &q.base).status) << place;
    }
}

} // namespace
