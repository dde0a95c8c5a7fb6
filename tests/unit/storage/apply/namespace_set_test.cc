/* An account's prefix and separator. */
extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/namespace.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

constexpr folder_namespace kCourier = {true, true};

enum err namespace_set(Shard &s, folder_namespace names, uint64_t account = kAlice)
{
    Pb__OpNamespaceSet op = PB__OP_NAMESPACE_SET__INIT;
    op.account = account;
    op.folder_namespace = namespace_message(names);
    return s.apply(METHOD_NAMESPACE_SET, &op.base, account).status;
}

struct LoginPrefix {
    std::string prefix;
    uint64_t version, since;
};

LoginPrefix login_prefix_of(Shard &s, uint64_t account = kAlice)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = account;
    Result r = s.read(METHOD_ACCOUNT, &req.base);
    auto answer = UNPACK(Pb__ReadAccountResult, pb__read_account_result, r);
    return {namespace_prefix(namespace_of(answer->folder_namespace)), answer->version, answer->credentials->since};
}

TEST(NamespaceSet, only_a_change_ends_the_sessions)
{
    Rig r;
    r.one.level = LEVEL_NAMESPACES;
    ASSERT_EQ(OK, namespace_set(r.one, kCourier));
    const LoginPrefix changed = login_prefix_of(r.one);
    EXPECT_EQ("INBOX.", changed.prefix);
    EXPECT_EQ(changed.version, changed.since);
    ASSERT_EQ(OK, namespace_set(r.one, kCourier));
    EXPECT_EQ(changed.version, login_prefix_of(r.one).version);
    EXPECT_EQ(ERR_NOTFOUND, namespace_set(r.one, kCourier, 999));
    EXPECT_EQ("", r.one.check());
}

TEST(NamespaceSet, a_prefix_is_refused_while_inbox_has_a_child)
{
    Rig r;
    r.one.level = LEVEL_NAMESPACES;
    ASSERT_EQ(OK, r.one.create(kAlice, "INBOX/INBOX/Sent").status);
    ASSERT_EQ(OK, r.one.create(kAlice, "INBOX/Sent").status);
    EXPECT_EQ(ERR_NONEMPTY, namespace_set(r.one, kCourier));
    EXPECT_EQ(OK, namespace_set(r.one, {false, true}));
    ASSERT_EQ(OK, r.one.remove(kAlice, "INBOX/Sent").status);
    EXPECT_EQ(OK, namespace_set(r.one, kCourier));
}

TEST(NamespaceSet, with_a_prefix_inbox_gets_no_child)
{
    Rig r;
    r.one.level = LEVEL_NAMESPACES;
    ASSERT_EQ(OK, namespace_set(r.one, kCourier));
    EXPECT_EQ(ERR_EXISTS, r.one.create(kAlice, "INBOX/Sent").status);
    ASSERT_EQ(OK, r.one.create(kAlice, "inbox/Bills").status);
    ASSERT_EQ(OK, r.one.rename(kAlice, "Bills", "INBOX/Paid").status);
    EXPECT_EQ(OK, r.one.select(kAlice, "Paid").status);
    ASSERT_EQ(OK, namespace_set(r.one, {}));
    EXPECT_EQ(ERR_NOTFOUND, r.one.select(kAlice, "INBOX/Paid").status);
}

TEST(NamespaceSet, it_outlasts_a_new_password_and_a_move)
{
    Rig r;
    r.one.level = r.two.level = LEVEL_NAMESPACES;
    ASSERT_EQ(OK, namespace_set(r.one, kCourier));
    Pb__OpCredentialsSet password = PB__OP_CREDENTIALS_SET__INIT;
    password.account = kAlice;
    ASSERT_EQ(OK, r.one.apply(METHOD_CREDENTIALS_SET, &password.base, kAlice).status);
    ASSERT_EQ(OK, r.start());
    ASSERT_TRUE(r.run());
    EXPECT_EQ("INBOX.", login_prefix_of(r.two).prefix);
}

TEST(NamespaceSet, a_new_account_has_it_only_from_its_level_on)
{
    Rig r;
    for (auto [level, prefix] : {std::pair{LEVEL_NAMESPACES - 1, ""}, {LEVEL_NAMESPACES, "INBOX."}}) {
        Pb__OpAccountCreate op = PB__OP_ACCOUNT_CREATE__INIT;
        op.account = 900 + level;
        op.name = const_cast<char *>("new@example.test");
        op.folder_namespace = namespace_message(kCourier);
        r.one.level = level;
        ASSERT_EQ(OK, r.one.apply(METHOD_ACCOUNT_CREATE, &op.base, op.account).status);
        EXPECT_EQ(prefix, login_prefix_of(r.one, op.account).prefix);
    }
}

} // namespace
