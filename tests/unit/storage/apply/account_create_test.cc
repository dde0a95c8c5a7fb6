/* The credentials of a new account. */
#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

TEST(AccountCreate, versions_that_an_older_replica_does_not_know_are_reset_only_from_their_level_on)
{
    Rig r;
    for (auto [level, stored] : {std::pair{LEVEL_SECURE_ACCOUNT - 1, 7U}, {LEVEL_SECURE_ACCOUNT, 0U}}) {
        Pb__Credentials given = PB__CREDENTIALS__INIT;
        Pb__OpAccountCreate op = PB__OP_ACCOUNT_CREATE__INIT;
        Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
        given.disabled_since = given.mail_password_since = 7;
        req.account = op.account = 900 + level;
        op.name = const_cast<char *>("new@example.test");
        op.credentials = &given;
        r.one.level = level;
        ASSERT_EQ(OK, r.one.apply(METHOD_ACCOUNT_CREATE, &op.base, op.account).status);
        Result result = r.one.read(METHOD_ACCOUNT, &req.base);
        auto account = UNPACK(Pb__ReadAccountResult, pb__read_account_result, result);
        EXPECT_EQ(stored, account->credentials->disabled_since);
        EXPECT_EQ(stored, account->credentials->mail_password_since);
    }
}

} // namespace
