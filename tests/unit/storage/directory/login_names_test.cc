extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/login.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

namespace
{

class LoginNames : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_LOGIN_NAMES;
        Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
        domain.name = const_cast<char *>("a.test");
        ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
        add("ann@a.test");
        add("bob@a.test");
    }

    void add(const char *name)
    {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        op.name = const_cast<char *>(name);
        op.shard = 1;
        ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_ADD, &op.base, 0).status);
    }

    enum err set(const char *user, std::vector<const char *> names)
    {
        SettingOp o(PB__SETTING_KIND__SETTING_LOGIN_NAMES, user);
        o.logins.names = const_cast<char **>(names.data());
        o.logins.n_names = names.size();
        return s.apply(METHOD_SETTING_SET, &o.op.base, 0).status;
    }

    std::string owner(const char *name, bool login_name = true)
    {
        Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
        q.address = const_cast<char *>(name);
        q.login_name = login_name;
        Result r = s.read(METHOD_RESOLVE, &q.base);
        if (r.status != OK) {
            return err_name(r.status);
        }
        auto a = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
        return a->n_targets == 0 ? "" : a->targets[0]->name;
    }

    Shard s{0};
};

TEST_F(LoginNames, LeadToOneUserInAnyCaseAndAreNoAddresses)
{
    ASSERT_EQ(OK, set("ann@a.test", {"Web1", "old@a.test"}));
    EXPECT_EQ("ann@a.test", owner("wEB1"));
    EXPECT_EQ("ann@a.test", owner("old@a.test"));
    EXPECT_EQ("", owner("old@a.test", false));
    EXPECT_EQ("", owner("bob@a.test"));
    EXPECT_EQ(ERR_EXISTS, set("bob@a.test", {"free", "WEB1"}));
    EXPECT_EQ("", owner("free"));
    ASSERT_EQ(OK, set("ann@a.test", {"old@a.test", "old@a.test"}));
    ASSERT_EQ(OK, set("bob@a.test", {"web1"}));
    EXPECT_EQ("bob@a.test", owner("web1"));
    EXPECT_EQ("", s.check());
}

TEST_F(LoginNames, AreChecked)
{
    const std::string longest(LOGIN_NAME_BYTES_MAX, 'x'), too_long = longest + "x";
    for (const char *bad : {"", "a b", "a*b", "a,b", "a;b", "j\xc3\xb6rg", too_long.c_str()}) {
        EXPECT_EQ(ERR_INVAL, set("ann@a.test", {bad})) << bad;
    }
    EXPECT_EQ(ERR_LIMIT, set("ann@a.test", std::vector<const char *>(LOGIN_NAMES_MAX + 1, "x")));
    EXPECT_EQ(OK, set("ann@a.test", std::vector<const char *>(LOGIN_NAMES_MAX, longest.c_str())));
    EXPECT_EQ("", owner(std::string(5000, 'x').c_str()));
}

TEST_F(LoginNames, FollowARenameAndGoWithTheirUser)
{
    Pb__OpDirAccountRename rename = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    Pb__OpDirAccountRemove remove = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    rename.from = const_cast<char *>("ann@a.test");
    rename.to = remove.name = const_cast<char *>("anna@a.test");
    rename.account = 1;
    ASSERT_EQ(OK, set("ann@a.test", {"web1"}));
    ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_RENAME, &rename.base, 0).status);
    EXPECT_EQ("anna@a.test", owner("web1"));
    EXPECT_EQ("", s.check());
    ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_REMOVE, &remove.base, 0).status);
    add("anna@a.test");
    EXPECT_EQ("", owner("web1"));
    EXPECT_EQ("", s.check());
}

TEST_F(LoginNames, OnlyTheLeaderSaysThatNobodyHasOne)
{
    ASSERT_EQ(OK, set("ann@a.test", {"web1"}));
    s.unconfirmed = true;
    EXPECT_EQ("ann@a.test", owner("web1"));
    EXPECT_EQ("ERR_STALE", owner("web2"));
}

TEST_F(LoginNames, TheCheckFindsARowTooFewAndOneTooMany)
{
    ASSERT_EQ(OK, set("ann@a.test", {"web1"}));
    std::string key;
    for (const auto &row : s.state()) {
        if (row.second == "ann@a.test") {
            key = std::string(s.prefix, s.prefix + 5) + row.first;
        }
    }
    struct kv_txn *t = nullptr;
    ASSERT_EQ(OK, kv_begin(s.kv, true, &t));
    ASSERT_EQ(OK, kv_del(t, slice_make(key.data(), key.size())));
    key.back() = '2';
    ASSERT_EQ(OK, kv_put(t, slice_make(key.data(), key.size()), slice_str("ann@a.test")));
    ASSERT_EQ(OK, kv_commit(t));
    EXPECT_NE(std::string::npos, s.check().find("a stored setting cannot be read"));
    EXPECT_NE(std::string::npos, s.check().find("a name that the indexed user does not have"));
}

} // namespace
