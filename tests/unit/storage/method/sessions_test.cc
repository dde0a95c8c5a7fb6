#include "tests/unit/storage/apply/shard.h"

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/login.h"
#include "storage/method/node_info.h"
}

namespace
{

using namespace shard_test;

struct Running {
    uint64_t account;
    uint64_t version;
    uint64_t age_ms;
    const char *master = "";
    uint64_t app_password = 0;
    const char *protocol = "imap";
};

class Sessions : public ::testing::Test
{
  protected:
    Sessions()
    {
        s.level = 3;
        s.mono_ms = 1000000;
        EXPECT_EQ(OK, s.create_account(kAlice));
        EXPECT_EQ(OK, s.create_account(kBob));
    }

    /* The answer to a frontend for each session: the version of its credentials, or 0 if the session must end. */
    std::vector<uint64_t> tell(const std::vector<Running> &list, uint64_t frontend = 1, uint32_t page = 0,
                               bool last = true)
    {
        std::vector<Pb__SessionRow> rows(list.size());
        std::vector<Pb__SessionRow *> pointers;
        Pb__ReadSessions q = PB__READ_SESSIONS__INIT;
        std::string name = "front-" + std::to_string(frontend);
        for (size_t i = 0; i < list.size(); i++) {
            pb__session_row__init(&rows[i]);
            rows[i].account = list[i].account;
            rows[i].version = list[i].version;
            rows[i].age_ms = list[i].age_ms;
            rows[i].master = const_cast<char *>(list[i].master);
            rows[i].app_password = list[i].app_password;
            rows[i].protocol = const_cast<char *>(list[i].protocol);
            rows[i].user = const_cast<char *>(list[i].account == kAlice ? "alice" : "bob");
            pointers.push_back(&rows[i]);
        }
        q.frontend = frontend;
        q.name = const_cast<char *>(name.c_str());
        q.page = page;
        q.last = last;
        q.sessions = pointers.data();
        q.n_sessions = pointers.size();
        Result r = s.read(METHOD_SESSIONS, &q.base);
        EXPECT_EQ(OK, r.status);
        return column<uint64_t>(UNPACK(Pb__ReadSessionsResult, pb__read_sessions_result, r)->versions);
    }

    /* "alice@front-1 5000" */
    std::vector<std::string> list(uint64_t account = 0)
    {
        std::vector<std::string> out;
        Pb__ReadSessionList q = PB__READ_SESSION_LIST__INIT;
        q.account = account;
        for (bool more = true; more;) {
            Result r = s.read(METHOD_SESSION_LIST, &q.base);
            EXPECT_EQ(OK, r.status);
            auto a = UNPACK(Pb__ReadSessionListResult, pb__read_session_list_result, r);
            for (size_t i = 0; i < a->n_sessions; i++) {
                out.push_back(std::string(a->sessions[i]->user) + "@" + a->sessions[i]->frontend + " " +
                              std::to_string(a->sessions[i]->age_ms));
            }
            more = a->more;
            q.frontend = a->frontend;
            q.page = a->page;
        }
        return out;
    }

    uint32_t kick(uint64_t account, uint64_t ago_ms = 0)
    {
        Pb__ReadSessionKick q = PB__READ_SESSION_KICK__INIT;
        q.account = account;
        q.ago_ms = ago_ms;
        Result r = s.read(METHOD_SESSION_KICK, &q.base);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__ReadSessionKickResult, pb__read_session_kick_result, r)->sessions;
    }

    void password(uint64_t if_version)
    {
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        op.account = kAlice;
        op.if_version = if_version;
        EXPECT_EQ(OK, s.apply(METHOD_CREDENTIALS_SET, &op.base, kAlice).status);
    }

    /* The digest, and so the id, is the name's first letter over and over. */
    enum err app_password(const std::string &name, bool remove = false)
    {
        const std::string digest(APP_PASSWORD_DIGEST_BYTES, name[0]);
        Pb__AppPassword p = PB__APP_PASSWORD__INIT;
        Pb__OpAppPasswordSet op = PB__OP_APP_PASSWORD_SET__INIT;
        p.name = const_cast<char *>(name.c_str());
        p.digest = bin(digest);
        p.protocols = LOGIN_PROTOCOLS_ALL;
        p.expires_s = INT64_C(1) << 33;
        op.account = kAlice;
        op.password = &p;
        op.remove = remove;
        return s.apply(METHOD_APP_PASSWORD_SET, &op.base, kAlice).status;
    }

    Shard s;
};

using Versions = std::vector<uint64_t>;

TEST_F(Sessions, go_on_until_another_password_is_set)
{
    EXPECT_EQ((Versions{1, 1}), tell({{kAlice, 1, 0}, {kBob, 1, 0}}));
    password(1); /* the same in another form: the version follows */
    EXPECT_EQ((Versions{2, 1}), tell({{kAlice, 1, 0}, {kBob, 1, 0}}));
    password(0);
    EXPECT_EQ((Versions{0, 0, 3, 1}), tell({{kAlice, 1, 0}, {kAlice, 2, 0}, {kAlice, 3, 0}, {kBob, 1, 0}}));
    EXPECT_EQ((Versions{3}), tell({{kAlice, 0, 0}})) << "0 is a version that was not said";
}

TEST_F(Sessions, end_with_a_disabled_or_removed_account)
{
    Pb__OpAccountDisable off = PB__OP_ACCOUNT_DISABLE__INIT;
    off.account = kAlice;
    off.disabled = true;
    EXPECT_EQ(OK, s.apply(METHOD_ACCOUNT_DISABLE, &off.base, kAlice).status);
    EXPECT_EQ((Versions{0, 1}), tell({{kAlice, 1, 0}, {kBob, 1, 0}}));
    Pb__OpAccountRemove gone = PB__OP_ACCOUNT_REMOVE__INIT;
    gone.account = kBob;
    EXPECT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &gone.base, kBob).status);
    EXPECT_EQ((Versions{0}), tell({{kBob, 1, 0}}));
}

TEST_F(Sessions, of_masters_and_application_passwords_have_their_own_ends)
{
    s.level = LEVEL_APP_PASSWORDS;
    ASSERT_EQ(OK, app_password("a"));
    ASSERT_EQ(OK, app_password("c"));
    const std::vector<Running> all = {{kAlice, 3, 0},
                                      {kAlice, 3, 0, "", 0x6161616161616161},
                                      {kAlice, 3, 0, "", 0x6363636363636363},
                                      {kAlice, 3, 0, "support"},
                                      {kAlice, 3, 0, "support", 0, "submission"}};
    ASSERT_EQ(OK, app_password("a", true));
    EXPECT_EQ((Versions{4, 0, 4, 4, 4}), tell(all));
    password(0);
    password(5);
    EXPECT_EQ((Versions{0, 0, 6, 6, 6}), tell(all));
    Pb__OpAccountDisable off = PB__OP_ACCOUNT_DISABLE__INIT;
    off.account = kAlice;
    off.disabled = true;
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_DISABLE, &off.base, kAlice).status);
    EXPECT_EQ((Versions{0, 0, 0, 7, 0}), tell(all));
    Pb__OpAccountRename rename = PB__OP_ACCOUNT_RENAME__INIT;
    rename.account = kAlice;
    rename.name = const_cast<char *>("alice@other.test");
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_RENAME, &rename.base, kAlice).status);
    EXPECT_EQ((Versions{0, 0, 0, 0, 0}), tell(all));
}

TEST_F(Sessions, an_account_holds_twenty_application_passwords_beside_the_longest_hash)
{
    s.level = LEVEL_APP_PASSWORDS;
    EXPECT_EQ(ERR_INVAL, app_password("Phone"));
    EXPECT_EQ(ERR_NOTFOUND, app_password("phone", true));
    for (char c = 'a'; c < 'a' + APP_PASSWORDS_MAX; c++) {
        ASSERT_EQ(OK, app_password(std::string(LOGIN_LABEL_BYTES_MAX, c)));
    }
    EXPECT_EQ(ERR_EXISTS, app_password(std::string(LOGIN_LABEL_BYTES_MAX, 'a')));
    EXPECT_EQ(ERR_LIMIT, app_password("z"));
    const std::string hash(512, 'h');
    Pb__Credentials c = PB__CREDENTIALS__INIT;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    c.crypt = bin(hash);
    op.account = kAlice;
    op.credentials = &c;
    EXPECT_EQ(OK, s.apply(METHOD_CREDENTIALS_SET, &op.base, kAlice).status);
    EXPECT_EQ(ERR_LIMIT, app_password("z")) << "a new password keeps them";
    EXPECT_EQ("", s.check());
}

TEST_F(Sessions, are_listed_as_frontends_told_last)
{
    tell({{kAlice, 1, 5000}, {kBob, 1, 0}}, 1, 0, false);
    tell({{kBob, 1, 70}}, 1, 1);
    tell({{kAlice, 1, 30}}, 2);
    s.mono_ms += 1000;
    EXPECT_EQ(
        (std::vector<std::string>{"alice@front-1 6000", "bob@front-1 1000", "bob@front-1 1070", "alice@front-2 1030"}),
        list());
    EXPECT_EQ((std::vector<std::string>{"alice@front-1 6000", "alice@front-2 1030"}), list(kAlice));
    tell({{kBob, 1, 1000}}, 1); /* its second page is gone */
    EXPECT_EQ((std::vector<std::string>{"bob@front-1 1000", "alice@front-2 1030"}), list());
    tell({}, 1);
    EXPECT_EQ((std::vector<std::string>{"alice@front-2 1030"}), list());
    s.mono_ms += SESSION_LIST_MS;
    EXPECT_TRUE(list().empty()) << "a frontend that says nothing any more has no sessions";
}

TEST_F(Sessions, of_another_term_are_not_shown)
{
    tell({{kAlice, 1, 0}});
    s.term++;
    EXPECT_TRUE(list().empty());
}

TEST_F(Sessions, a_long_list_comes_in_pieces)
{
    std::vector<Running> many(500, {kAlice, 1, 0});
    for (uint32_t page = 0; page < 20; page++) {
        tell(many, 1, page, page == 19);
    }
    EXPECT_EQ(10000u, list().size());
}

TEST_F(Sessions, that_were_kicked_end_and_later_ones_go_on)
{
    tell({{kAlice, 1, 5000}, {kAlice, 1, 100}, {kBob, 1, 100}});
    EXPECT_EQ(1u, kick(kAlice, 1000));
    EXPECT_EQ((Versions{0, 1, 1}), tell({{kAlice, 1, 5000}, {kAlice, 1, 100}, {kBob, 1, 100}}));
    EXPECT_EQ(0u, kick(kAlice, 1000));
    EXPECT_EQ(1u, kick(kAlice));
    s.mono_ms += 10;
    EXPECT_EQ((Versions{0, 1}), tell({{kAlice, 1, 110}, {kAlice, 1, 5}}));
    Pb__ReadSessionKick q = PB__READ_SESSION_KICK__INIT;
    q.account = 999;
    EXPECT_EQ(ERR_NOTFOUND, s.read(METHOD_SESSION_KICK, &q.base).status);
}

/* --- changes --- */

class SessionChanges : public Sessions
{
  protected:
    SessionChanges()
    {
        node.ctx = this;
        node.shard = [](void *ctx, struct shard_id shard, struct node_shard_info *i) {
            const SessionChanges *t = static_cast<SessionChanges *>(ctx);
            i->leads = i->here = t->leads && shard.v == t->s.shard.v;
            i->term = t->s.term;
            i->applied = t->applied;
            memcpy(i->prefix, t->s.prefix, sizeof(i->prefix));
        };
        s.node = &node;
    }

    /* False: the node has a doubt. */
    bool change(const std::vector<Running> &begun, std::vector<uint32_t> ended = {}, bool anew = false)
    {
        std::vector<Pb__SessionRow> rows(begun.size());
        std::vector<Pb__SessionRow *> pointers;
        Pb__SessionChanges c = PB__SESSION_CHANGES__INIT;
        Pb__SessionChanges *changed = &c;
        Pb__ReadSessionChanges q = PB__READ_SESSION_CHANGES__INIT;
        for (size_t i = 0; i < begun.size(); i++) {
            pb__session_row__init(&rows[i]);
            rows[i].account = begun[i].account;
            rows[i].version = begun[i].version;
            rows[i].age_ms = begun[i].age_ms;
            rows[i].user = const_cast<char *>(begun[i].account == kAlice ? "alice" : "bob");
            pointers.push_back(&rows[i]);
        }
        c.shard = s.shard.v;
        c.anew = anew;
        c.begun = pointers.data();
        c.n_begun = pointers.size();
        c.ended = ended.data();
        c.n_ended = ended.size();
        q.frontend = 1;
        q.name = const_cast<char *>("front-1");
        q.update = ++update;
        q.changed = &changed;
        q.unchanged = &c.shard;
        (anew || c.n_begun + c.n_ended > 0 ? q.n_changed : q.n_unchanged) = 1;
        Result r = s.read(METHOD_SESSION_CHANGES, &q.base);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__ReadSessionChangesResult, pb__read_session_changes_result, r)->n_doubtful == 0;
    }

    struct node_info node = {};
    bool leads = true;
    uint64_t applied = 1;
    uint64_t update = 0;
};

using Lines = std::vector<std::string>;

TEST_F(SessionChanges, add_up_to_the_list_for_as_long_as_it_is_named)
{
    EXPECT_TRUE(change({{kAlice, 1, 10}, {kBob, 1, 20}}, {}, true));
    EXPECT_TRUE(change({{kAlice, 1, 30}}, {0, 0, 99}));
    for (int i = 0; i < 3; i++) {
        s.mono_ms += SESSION_LIST_MS / 2;
        EXPECT_TRUE(change({}));
    }
    EXPECT_EQ((Lines{"bob@front-1 15020", "alice@front-1 15030"}), list());
    s.mono_ms += SESSION_LIST_MS;
    EXPECT_FALSE(change({}));
}

TEST_F(SessionChanges, are_not_applied_to_another_list_than_their_own)
{
    EXPECT_FALSE(change({{kAlice, 1, 0}}));
    tell({{kAlice, 1, 0}});
    EXPECT_FALSE(change({}, {0})) << "pages have other numbers";
    EXPECT_TRUE(change({{kBob, 1, 0}}, {}, true));
    update -= 2;
    EXPECT_FALSE(change({{kAlice, 1, 0}}, {}, true)) << "a call that comes late";
    EXPECT_EQ((Lines{"bob@front-1 0"}), list());
    update += 2;
    leads = false;
    EXPECT_FALSE(change({}));
    leads = true;
    s.term++;
    EXPECT_FALSE(change({}));
}

TEST_F(SessionChanges, raise_a_doubt_after_a_kick_and_after_a_new_password)
{
    EXPECT_TRUE(change({{kAlice, 1, 10}, {kBob, 1, 10}}, {}, true));
    EXPECT_TRUE(change({}));
    EXPECT_EQ(1u, kick(kBob));
    EXPECT_FALSE(change({}));
    EXPECT_TRUE(change({}, {1}));
    applied++; /* and the snapshot was begun just before that */
    EXPECT_TRUE(change({}));
    password(0);
    EXPECT_FALSE(change({}));
}

TEST_F(SessionChanges, read_no_account_while_the_shard_stands_still)
{
    EXPECT_TRUE(change({{kAlice, 1, 10}}, {}, true));
    EXPECT_TRUE(change({}));
    password(0); /* behind the node's back */
    EXPECT_TRUE(change({}));
    applied++;
    EXPECT_FALSE(change({}));
}

} // namespace
