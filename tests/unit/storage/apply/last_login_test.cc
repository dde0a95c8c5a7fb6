/* The time of an account's last login. */
extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/login.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

enum err log_in(Shard &s, std::vector<uint64_t> accounts)
{
    Pb__OpLastLoginSet op = PB__OP_LAST_LOGIN_SET__INIT;
    op.accounts = accounts.data();
    op.n_accounts = accounts.size();
    return s.apply(METHOD_LAST_LOGIN_SET, &op.base, 0).status;
}

/* The time, and the version of the credentials. */
std::pair<int64_t, uint64_t> stored_login(Shard &s)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = kAlice;
    Result r = s.read(METHOD_ACCOUNT, &req.base);
    auto account = UNPACK(Pb__ReadAccountResult, pb__read_account_result, r);
    return {account->last_login_s, account->version};
}

TEST(LastLogin, it_is_replaced_only_when_it_is_old_and_keeps_the_version)
{
    Rig r;
    const auto never = stored_login(r.one);
    ASSERT_EQ(OK, log_in(r.one, {0, 999, kAlice, kAlice}));
    const auto first = stored_login(r.one);
    EXPECT_GT(first.first, never.first);
    EXPECT_EQ(never.second, first.second);
    r.one.now_ms += (LAST_LOGIN_PRECISION_S - 60) * 1000ULL;
    ASSERT_EQ(OK, log_in(r.one, {kAlice}));
    EXPECT_EQ(first, stored_login(r.one));
    r.one.now_ms += 60000;
    ASSERT_EQ(OK, log_in(r.one, {kAlice}));
    EXPECT_GE(stored_login(r.one).first, first.first + LAST_LOGIN_PRECISION_S);
    EXPECT_EQ(ERR_LIMIT, log_in(r.one, std::vector<uint64_t>(LAST_LOGIN_ACCOUNTS_MAX + 1, kAlice)));
    EXPECT_EQ("", r.one.check());
}

TEST(LastLogin, it_moves_with_the_account_and_the_old_shard_skips_it)
{
    Rig r;
    ASSERT_EQ(OK, r.start());
    ASSERT_EQ(OK, log_in(r.one, {kAlice}));
    const int64_t time_s = stored_login(r.one).first;
    ASSERT_NE(0, time_s);
    ASSERT_TRUE(r.run());
    EXPECT_EQ(time_s, stored_login(r.two).first);
    r.one.purge_all();
    EXPECT_EQ(OK, log_in(r.one, {kAlice}));
    EXPECT_EQ("", r.one.check());
}

} // namespace
