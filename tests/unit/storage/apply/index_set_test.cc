/* The switch of an account's full-text index. */
extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

enum err index_set(Shard &s, bool off, uint64_t account = kAlice)
{
    Pb__OpIndexSet op = PB__OP_INDEX_SET__INIT;
    op.account = account;
    op.off = off;
    return s.apply(METHOD_INDEX_SET, &op.base, account).status;
}

bool is_off(Shard &s)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = kAlice;
    Result r = s.read(METHOD_ACCOUNT, &req.base);
    EXPECT_EQ(OK, r.status);
    return UNPACK(Pb__ReadAccountResult, pb__read_account_result, r)->index_off != 0;
}

int switch_rows(Shard &s)
{
    int n = 0;
    for (const auto &[key, value] : s.state()) {
        n += key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_INDEX_OFF;
    }
    return n;
}

TEST(IndexSet, only_an_account_without_the_index_has_a_row)
{
    Rig r;
    EXPECT_EQ(LEVEL_TEXT_INDEX, storage_op_level(METHOD_INDEX_SET, slice_make(nullptr, 0)));
    EXPECT_FALSE(is_off(r.one));
    for (bool off : {false, true, true, false}) {
        ASSERT_EQ(OK, index_set(r.one, off));
        EXPECT_EQ(off, is_off(r.one));
        EXPECT_EQ(off ? 1 : 0, switch_rows(r.one));
        EXPECT_EQ("", r.one.check());
    }
    EXPECT_EQ(ERR_NOTFOUND, index_set(r.one, true, 999));
}

TEST(IndexSet, it_moves_with_the_account_and_goes_with_it)
{
    Rig r;
    r.one.level = r.two.level = LEVEL_TEXT_INDEX;
    ASSERT_EQ(OK, index_set(r.one, true));
    ASSERT_EQ(OK, r.start());
    ASSERT_TRUE(r.run());
    EXPECT_TRUE(is_off(r.two));
    EXPECT_EQ("", r.two.check());
    r.one.purge_all();
    EXPECT_EQ(0, switch_rows(r.one));
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    ASSERT_EQ(OK, r.two.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAlice).status);
    r.two.purge_all();
    EXPECT_EQ(0, switch_rows(r.two));
}

TEST(IndexSet, an_entry_of_an_earlier_level_does_not_take_the_row)
{
    Rig r;
    r.two.level = LEVEL_TEXT_INDEX - 1;
    ASSERT_EQ(OK, index_set(r.one, true));
    ASSERT_EQ(OK, r.start());
    r.run();
    EXPECT_EQ(0, switch_rows(r.two));
    EXPECT_TRUE(is_off(r.one));
}

TEST(IndexSet, the_check_finds_a_row_that_is_not_empty)
{
    Rig r;
    struct store s = {};
    struct key k;
    memcpy(s.prefix, r.one.prefix, sizeof(s.prefix));
    ASSERT_EQ(OK, kv_begin(r.one.kv, true, &s.t));
    key_account(&k, &s, {kAlice}, ACCOUNT_INDEX_OFF);
    ASSERT_EQ(OK, store_put(&s, &k, slice_str("x")));
    ASSERT_EQ(OK, kv_commit(s.t));
    EXPECT_NE(std::string::npos, r.one.check().find("full-text index setting"));
}

} // namespace
