#include "tests/unit/frontend/backend/backend_fixture.hh"

namespace
{

class SessionsTest : public SessionTest
{
  protected:
    void SetUp() override
    {
        SessionTest::SetUp();
        alice = make_account("alice", 1);
        /* `user disable` works once the node has raised its level. */
        ASSERT_TRUE(eventually([&] { return disable(alice, false) == OK; }));
    }

    void begin(Session &s, const Account &a)
    {
        s.run([&](struct conn *c) {
            struct account_ref ref = {};
            ref.id.v = a.id;
            ref.shard.v = a.shard;
            ref.version = 1;
            EXPECT_EQ(OK, backend_session_begin(backend, &ref, c));
        });
    }

    enum err disable(const Account &a, bool disabled)
    {
        Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
        op.account = a.id;
        op.disabled = disabled;
        return call(a.shard, a.id, METHOD_ACCOUNT_DISABLE, &op.base).e();
    }

    void password(const Account &a, uint64_t if_version)
    {
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        op.account = a.id;
        op.if_version = if_version;
        EXPECT_EQ(OK, call(a.shard, a.id, METHOD_CREDENTIALS_SET, &op.base).e());
    }

    Account alice;
};

} // namespace

TEST_F(SessionsTest, ANewPasswordEndsThoseThatIdleAndNoOthers)
{
    Account bob = make_account("bob", 2);
    Session a(port()), b(port()), stranger(port());
    begin(a, alice);
    begin(b, bob);
    password(bob, 1); /* the same in another form */
    password(alice, 0);
    EXPECT_TRUE(eventually([&] { return a.closed.load(); }));
    EXPECT_FALSE(b.closed);
    EXPECT_FALSE(stranger.closed);
    EXPECT_EQ(OK, disable(bob, true));
    EXPECT_TRUE(eventually([&] { return b.closed.load(); }));
    EXPECT_FALSE(stranger.closed);
}

TEST_F(SessionsTest, ACommandThatRunsIsCutAtItsNextStep)
{
    Session a(port());
    std::atomic<bool> cut{false};
    begin(a, alice);
    a.start([&](struct conn *c) {
        while (!conn_gone(c)) {
            fiber_sleep(10);
        }
        cut = conn_ended(c) && conn_write_str(c, "x") == ERR_CLOSED;
    });
    password(alice, 0);
    EXPECT_TRUE(eventually([&] { return a.closed.load(); }));
    EXPECT_TRUE(cut);
    a.forget();
}
