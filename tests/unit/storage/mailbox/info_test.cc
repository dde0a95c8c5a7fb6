/* The list of an account's folders, in pages, and how many folders there may be. */
extern "C" {
#include "storage/mailbox/info.h"
}

#include <set>
#include <utility>

extern "C" {
#include "proto/base/folder_list.h"
#include "storage/mailbox/subscription.h"
#include "storage/mailbox/subscription_index.h"
}

#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/apply/rights_requests.h"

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

    enum err subscribe(const std::string &name, bool subscribed = true)
    {
        Pb__OpMailboxSubscribe op = PB__OP_MAILBOX_SUBSCRIBE__INIT;
        op.account = kAlice;
        op.name = const_cast<char *>(name.c_str());
        op.subscribed = subscribed;
        return s.apply(METHOD_MAILBOX_SUBSCRIBE, &op.base, kAlice).status;
    }

    /* Adds the next page to `names`. False: it was the last. An old client does not know `after`. */
    bool page(Shard &in, bool old_client, Names *names)
    {
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        q.from = from;
        q.after = bin(after);
        q.ranges = &ranges;
        q.n_ranges = ranges != nullptr;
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

    /* beginning: as in proto/base/folder_list.h */
    Names list_range(Shard &in, std::string start, uint32_t depth, const char *beginning = "")
    {
        Pb__FolderRange range = PB__FOLDER_RANGE__INIT;
        range.start = start.data();
        range.depth = depth;
        ranges = &range;
        after = beginning;
        Names names = list(in);
        ranges = nullptr;
        return names;
    }

    static size_t indexed(Shard &in)
    {
        size_t n = 0;
        for (const auto &[key, value] : in.state()) {
            n += key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_SUBSCRIBED_NAMES;
        }
        return n;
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
    Pb__FolderRange *ranges = nullptr; /* one, or none */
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

TEST_F(FolderList, a_range_reads_as_many_rows_among_ten_times_the_folders)
{
    s.level = LEVEL_SUBSCRIBED_NAMES;
    ASSERT_EQ(OK, s.create(kAlice, "d").status);
    ASSERT_EQ(OK, rights_requests::share(s, kAlice, "d", 12, rights_requests::letters("lr")));
    auto costs_among = [&, made = 0](int folders) mutable {
        for (; made < folders; made++) {
            const std::string name = "d/" + std::to_string(made / 10) + "/" + std::to_string(made);
            EXPECT_EQ(OK, s.create(kAlice, name).status);
            EXPECT_EQ(OK, subscribe(name));
        }
        std::vector<uint64_t> costs;
        for (const std::string &actor : {std::string(), rights_requests::acting(12)}) {
            s.front = actor;
            costs.push_back(reads([&] { EXPECT_EQ(12u, list_range(s, "d/5/", 3).size()); }));
            costs.push_back(reads([&] { EXPECT_EQ(actor.empty() ? 7u : 2u, list_range(s, "", 1).size()); }));
        }
        s.front = "";
        costs.push_back(reads([&] { EXPECT_EQ(10u, list_range(s, "d/5/", 3, "s").size()); }));
        costs.push_back(reads([&] { EXPECT_EQ((Names{"d", "d/0/0"}), list_range(s, "d", 1, "t")); }));
        return costs;
    };
    const std::vector<uint64_t> few = costs_among(100);
    EXPECT_EQ(few, costs_among(1000));
}

TEST_F(FolderList, the_index_of_subscriptions_needs_its_level_and_many_and_goes_with_the_account)
{
    s.level = LEVEL_SUBSCRIBED_NAMES - 1;
    for (int i = 0; i < 150; i++) {
        ASSERT_EQ(OK, subscribe(long_name('a', i)));
    }
    EXPECT_EQ(0u, indexed(s));
    const Names by_hashes = list_range(s, "a", 0, "s");
    s.level = rig.two.level = LEVEL_SUBSCRIBED_NAMES;
    ASSERT_EQ(OK, subscribe("b"));
    s.level = LEVEL_SUBSCRIBED_NAMES - 1;
    ASSERT_EQ(OK, subscribe("c"));
    ASSERT_EQ(OK, subscribe("b", false));
    EXPECT_EQ(6u + 150 + 1, indexed(s));
    EXPECT_TRUE(by_hashes == list_range(s, "a", 0, "s")); /* their beginnings are alike, so the hashes decide */
    EXPECT_GT(pages, 2);
    EXPECT_EQ("", s.check());
    s.level = LEVEL_SUBSCRIBED_NAMES;
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    s.purge_all();
    EXPECT_EQ(0u, indexed(s));
    EXPECT_EQ(6u + 150 + 1, indexed(rig.two));
    EXPECT_EQ("", rig.two.check());
}

TEST_F(FolderList, the_check_finds_an_index_of_subscriptions_that_is_not_exact)
{
    struct store st;
    struct key k;
    ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
    memcpy(st.prefix, s.prefix, sizeof(st.prefix));
    subscription_index_key(&k, &st, {kAlice}, slice_str("nothing"), slice_str("123456789"));
    EXPECT_EQ(OK, store_put(&st, &k, slice_str("")));
    ASSERT_EQ(OK, kv_commit(st.t));
    EXPECT_NE(std::string::npos, s.check().find("that is not subscribed"));
    EXPECT_NE(std::string::npos, s.check().find("lacks a name"));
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
