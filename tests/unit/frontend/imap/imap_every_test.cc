/* Every command runs in every state, over a connection to a frontend with a storage node behind it. */
#include "tests/unit/frontend/backend/backend_fixture.hh"

extern "C" {
#include "frontend/auth/credentials.h"
#include "frontend/imap/imap.h"
#include "frontend/imap/session/imap_session.h"
}

#include "imap_samples.h"
#include "tests/unit/frontend/net/net_fixture.h"

namespace
{

/* IMAP, but each input makes the session enter a state that may not follow, as a faulty command would. */
enum err enter_wrong_state(struct conn *c, void *session)
{
    imap_session_enter(static_cast<imap_session *>(session), IMAP_STATE_NOT_AUTHENTICATED);
    return imap_proto.input(c, session);
}

class ImapEvery : public SessionTest
{
  protected:
    void SetUp() override
    {
        SessionTest::SetUp();
        auth_config ac = {};
        ac.insecure_auth = true;
        auth_start(ac);
        add_user();
        cfg_.backend = backend;
        cfg_.auth = auth;
        imap_server_config_defaults(&cfg_);
    }
    void TearDown() override
    {
        if (imap_ != nullptr) {
            server_stop(imap_);
        }
        SessionTest::TearDown();
    }
    void serve(const struct conn_proto *proto)
    {
        server_config sc = {};
        sc.backend = IO_BACKEND_EPOLL;
        sc.threads = 1;
        listener_config l = {};
        l.address = "127.0.0.1:0";
        l.proto = proto;
        l.user = &cfg_;
        ASSERT_EQ(OK, server_start(&sc, &l, 1, &imap_, nullptr));
    }
    net_test::Client connect()
    {
        net_test::Client c(server_port(imap_, 0));
        EXPECT_EQ(0u, c.line().find("* OK "));
        return c;
    }
    /* Returns the tagged reply without its tag. Answers continuation requests on the way. */
    static std::string run(net_test::Client &c, const std::string &command)
    {
        c.send("t " + command + "\r\n");
        for (;;) {
            std::string l = c.line();
            if (l.rfind("t ", 0) == 0 || l[0] == '<') {
                return l.substr(l[0] == '<' ? 0 : 2);
            }
            if (l[0] == '+') {
                c.send(command.rfind("IDLE", 0) == 0           ? "DONE\r\n"
                       : command.rfind("AUTHENTICATE", 0) == 0 ? "*\r\n"
                                                               : "hello\r\n");
            }
        }
    }
    /* A logged-in connection serves again, as each login takes long. INBOX has a message then, which the command may
     * use up. */
    void bring(std::unique_ptr<net_test::Client> &c, imap_state state)
    {
        if (c == nullptr || state == IMAP_STATE_NOT_AUTHENTICATED) {
            c = std::make_unique<net_test::Client>(connect());
        }
        if (state == IMAP_STATE_NOT_AUTHENTICATED) {
            return;
        }
        run(*c, "LOGIN alice@example.test pw"); /* refused if the session is logged in already */
        run(*c, "UNSELECT");                    /* refused if no mailbox is selected */
        ASSERT_EQ(0u, run(*c, "APPEND INBOX {5}").find("OK "));
        if (state == IMAP_STATE_SELECTED) {
            ASSERT_EQ(0u, run(*c, "SELECT INBOX").find("OK "));
        }
    }
    imap_server_config cfg_ = {};

  private:
    void add_user()
    {
        Account a = make_account("alice", 1);
        arena mem;
        arena_init(&mem, 1 << 20);
        Pb__Credentials made = PB__CREDENTIALS__INIT;
        ASSERT_EQ(OK, credentials_make(slice_str("pw"), rng_system(), &mem, &made));
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        op.account = a.id;
        op.credentials = &made;
        EXPECT_EQ(OK, call(a.shard, a.id, METHOD_CREDENTIALS_SET, &op.base).e());
        arena_fini(&mem);
    }
    struct server *imap_ = nullptr;
};

TEST_F(ImapEvery, EsearchEndsAtItsLimitOfMailboxes)
{
    cfg_.limits.search_mailboxes_max = 1;
    serve(&imap_proto);
    std::unique_ptr<net_test::Client> c;
    bring(c, IMAP_STATE_AUTHENTICATED);
    ASSERT_EQ(0u, run(*c, "CREATE more").find("OK "));
    EXPECT_EQ(0u, run(*c, "ESEARCH IN (personal mailboxes INBOX) ALL").find("OK "));
    ASSERT_EQ(0u, run(*c, "APPEND more {5}").find("OK "));
    EXPECT_EQ(0u, run(*c, "ESEARCH IN (personal) ALL").find("NO [LIMIT] "));
}

TEST_F(ImapEvery, KeepalivesOfIdleDoNotExtendTheAutologout)
{
    cfg_.keepalive_ms = 20;
    cfg_.idle_ms = 3000;
    serve(&imap_proto);
    net_test::Client c = connect();
    c.send("a LOGIN alice@example.test pw\r\nb IDLE\r\n");
    ASSERT_EQ(0u, c.line().find("a OK "));
    ASSERT_EQ("+ idling", c.line());
    uint64_t keepalives = 0;
    std::string line = c.line();
    for (; line == "* OK Still idling" && keepalives < cfg_.idle_ms / cfg_.keepalive_ms; line = c.line()) {
        keepalives++;
    }
    EXPECT_GT(keepalives, 0u);
    EXPECT_EQ("* BYE Autologout; idle for too long", line);
}

TEST_F(ImapEvery, KeepalivesEndWithIdle)
{
    cfg_.keepalive_ms = 1;
    serve(&imap_proto);
    std::unique_ptr<net_test::Client> c;
    bring(c, IMAP_STATE_SELECTED);
    for (int i = 0; i < 100; i++) { /* DONE often arrives together with the timer */
        ASSERT_EQ("OK IDLE completed", run(*c, "IDLE"));
        net_test::sleep_ms(3);
        c->send("n NOOP\r\n");
        ASSERT_EQ("n OK NOOP completed", c->line());
    }
}

TEST_F(ImapEvery, CommandRunsInEveryState)
{
    serve(&imap_proto);
    std::unique_ptr<net_test::Client> c;
    for (imap_state state : {IMAP_STATE_NOT_AUTHENTICATED, IMAP_STATE_AUTHENTICATED, IMAP_STATE_SELECTED}) {
        for (size_t i = 0; imap_cmd_table[i] != nullptr; i++) {
            const imap_cmd *d = imap_cmd_table[i];
            std::string args = samples.at(d->name).good;
            std::string command = d->name + args.substr(0, args.find("\r\n"));
            SCOPED_TRACE(command + " in " + std::to_string(state));
            bring(c, state);
            std::string reply = run(*c, command);
            if (strcmp(d->name, "AUTHENTICATE") == 0) {
                EXPECT_EQ(0u, reply.find("BAD ")); /* cancelled, or refused */
            } else {
                EXPECT_EQ((d->states & state) == 0, reply.find("BAD ") == 0) << reply;
            }
            if (strcmp(d->name, "COMPRESS") == 0 && reply.find("OK ") == 0) {
                c = nullptr; /* this client cannot compress */
                continue;
            }
            bool ends = strcmp(d->name, "LOGOUT") == 0;
            EXPECT_EQ(ends ? "<eof>" : "OK NOOP completed", run(*c, "NOOP"));
            if (ends) {
                c = nullptr;
            }
        }
    }
}

TEST_F(ImapEvery, CommandThatEntersAWrongStateEndsItsSessionOnly)
{
    struct conn_proto faulty = imap_proto;
    faulty.input = enter_wrong_state;
    serve(&faulty);
    net_test::Client other = connect();
    net_test::Client c = connect();
    c.send("a NOOP\r\n");
    EXPECT_EQ("* BYE [SERVERBUG] Internal error", c.line());
    EXPECT_EQ("<eof>", c.line());
    other.send("a NOOP\r\n");
    EXPECT_EQ(0u, other.line().find("* BYE ")) << "the process lives";
}

} // namespace
