#include <fstream>

extern "C" {
#include "frontend/auth/credentials.h"
#include "proto/base/verified.h"
}

#include "tests/unit/frontend/backend/backend_fixture.hh"

namespace
{

enum err password_login(struct auth *auth, struct conn *c, slice user, slice password, struct account_ref *out)
{
    auth_request request = {};
    request.protocol = LOGIN_IMAP;
    request.user = user;
    request.password = password;
    return auth_login(auth, c, &request, out);
}

class AuthTest : public SessionTest
{
  protected:
    void open(struct auth_config cfg = {})
    {
        cfg.cache_entries = 1000;
        cfg.cache_ms = 3600 * 1000;
        auth_start(cfg);
    }

    /* An account with the credentials that `fill` makes. */
    Account user(const std::string &name, const std::function<enum err(struct arena *, Pb__Credentials *)> &fill,
                 uint32_t shard = 1)
    {
        Account a = make_account(name, shard);
        credentials_set(a, fill);
        return a;
    }

    void credentials_set(const Account &a, const std::function<enum err(struct arena *, Pb__Credentials *)> &fill)
    {
        struct arena arena;
        Pb__Credentials c = PB__CREDENTIALS__INIT;
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        arena_init(&arena, 1 << 20);
        EXPECT_EQ(OK, fill(&arena, &c));
        op.account = a.id;
        op.credentials = &c;
        EXPECT_EQ(OK, call(a.shard, a.id, METHOD_CREDENTIALS_SET, &op.base).e());
        arena_fini(&arena);
    }

    void disable(const Account &a, bool disabled)
    {
        Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
        op.account = a.id;
        op.disabled = disabled;
        EXPECT_EQ(OK, call(a.shard, a.id, METHOD_ACCOUNT_DISABLE, &op.base).e());
    }

    static std::function<enum err(struct arena *, Pb__Credentials *)> password(const std::string &text)
    {
        return [text](struct arena *arena, Pb__Credentials *out) {
            return credentials_make(slice_make(text.data(), text.size()), rng_system(), arena, out);
        };
    }

    static std::function<enum err(struct arena *, Pb__Credentials *)> imported(const std::string &hash)
    {
        return [hash](struct arena *arena, Pb__Credentials *out) {
            return credentials_import(slice_make(hash.data(), hash.size()), nullptr, arena, out);
        };
    }

    enum err login(Session &s, const std::string &name, const std::string &pw, struct account_ref *out = nullptr,
                   const std::string &origin = "")
    {
        enum err e = ERR_CORRUPT;
        s.run([&](struct conn *c) {
            struct account_ref ref = {};
            auth_request request = {};
            request.protocol = LOGIN_IMAP;
            request.user = slice_make(name.data(), name.size());
            request.password = slice_make(pw.data(), pw.size());
            request.origin = slice_make(origin.data(), origin.size());
            e = auth_login(auth, c, &request, &ref);
            if (out != nullptr) {
                *out = ref;
            }
        });
        return e;
    }

    static long hashes()
    {
        return metric("pillarbox_auth_hashes_total");
    }
};

} // namespace

TEST_F(AuthTest, TheRightPasswordOpensTheAccountAndNoOtherDoes)
{
    open();
    Account a = user("alice", password("s3cret"), 3);
    Session s(port());
    struct account_ref ref;
    EXPECT_EQ(OK, login(s, "alice@example.test", "s3cret", &ref));
    EXPECT_EQ(a.id, ref.id.v);
    EXPECT_EQ(a.shard, ref.shard.v);
    EXPECT_STREQ("alice@example.test", ref.name);
    EXPECT_EQ(OK, login(s, "Alice@EXAMPLE.test", "s3cret", &ref));
    EXPECT_STREQ("alice@example.test", ref.name);
    for (const char *wrong : {"s3cre", "s3cret ", "S3CRET", "x"}) {
        EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", wrong)) << wrong;
    }
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", std::string("s3cret\0", 7)));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", ""));
    EXPECT_EQ(ERR_AUTH, login(s, "", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "nobody@example.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@elsewhere.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice+x@example.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, std::string(10000, 'a'), "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", std::string(10000, 'a')));
}

TEST_F(AuthTest, ASecondLoginCostsNoHash)
{
    open();
    user("alice", password("s3cret"));
    Session s(port()), t(port());
    EXPECT_EQ(OK, login(s, "alice@example.test", "s3cret"));
    long before = hashes();
    for (int i = 0; i < 10; i++) {
        EXPECT_EQ(OK, login(i % 2 == 0 ? s : t, "alice@example.test", "s3cret"));
    }
    EXPECT_EQ(before, hashes());
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", "wrong"));
    EXPECT_EQ(before + 1, hashes()) << "a wrong password must cost what it always costs";
}

TEST_F(AuthTest, AChangedPasswordIsNotLetInFromTheCache)
{
    open();
    Account a = user("alice", password("old"));
    Session s(port());
    EXPECT_EQ(OK, login(s, "alice@example.test", "old"));
    credentials_set(a, password("new"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", "old"));
    EXPECT_EQ(OK, login(s, "alice@example.test", "new"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", "old"));
}

TEST_F(AuthTest, ADisabledUserHearsSoWithTheRightPasswordOnly)
{
    open();
    Account a = user("alice", password("s3cret"));
    Session s(port());
    EXPECT_EQ(OK, login(s, "alice@example.test", "s3cret"));
    disable(a, true);
    for (int i = 0; i < 2; i++) { /* hashed, then cached */
        EXPECT_EQ(ERR_PERM, login(s, "alice@example.test", "s3cret"));
        EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", "wrong"));
    }
    disable(a, false);
    EXPECT_EQ(OK, login(s, "alice@example.test", "s3cret"));
}

TEST_F(AuthTest, AnUnknownUserCostsAHashToo)
{
    open();
    user("alice", password("s3cret"));
    Session s(port());
    long before = hashes();
    EXPECT_EQ(ERR_AUTH, login(s, "nobody@example.test", "x"));
    EXPECT_EQ(before + 1, hashes());
    EXPECT_EQ(ERR_AUTH, login(s, "who@elsewhere.test", "x"));
    EXPECT_EQ(before + 2, hashes());
}

TEST_F(AuthTest, TooManyFailuresOfAUserCloseTheDoorBeforeAnyHash)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_user = 3;
    open(cfg);
    user("alice", password("s3cret"));
    user("bob", password("s3cret"), 2);
    Session s(port());
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(ERR_AUTH, login(s, "alice@example.test", "wrong"));
    }
    long before = hashes();
    uint64_t start = clock_mono_ms(clock_system());
    EXPECT_EQ(ERR_THROTTLED, login(s, "ALICE@example.test", "s3cret")) << "whatever the password is";
    EXPECT_EQ(ERR_THROTTLED, login(s, "alice@example.test", "wrong"));
    EXPECT_GE(clock_mono_ms(clock_system()) - start, 500u);
    EXPECT_EQ(before, hashes());
    EXPECT_EQ(OK, login(s, "bob@example.test", "s3cret"));
}

TEST_F(AuthTest, GuessingDoesNotLockAUserOutFromWhereTheUserIsKnown)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_user = 3;
    open(cfg);
    user("alice", password("s3cret"));
    Session commit_shard(port()), elsewhere(port(), "127.0.0.2");
    EXPECT_EQ(OK, login(commit_shard, "alice@example.test", "s3cret"));
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(ERR_AUTH, login(elsewhere, "alice@example.test", "guess"));
    }
    EXPECT_EQ(ERR_THROTTLED, login(elsewhere, "alice@example.test", "s3cret"));
    EXPECT_EQ(OK, login(commit_shard, "Alice@example.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(commit_shard, "alice@example.test", "guess"));
}

TEST_F(AuthTest, FailuresThatWereSentTogetherDoNotPassTheThrottleTogether)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_ip = 3;
    open(cfg);
    user("alice", password("s3cret"));
    std::vector<std::unique_ptr<Session>> sessions;
    for (int i = 0; i < 20; i++) {
        sessions.push_back(std::make_unique<Session>(port()));
    }
    long before = hashes();
    for (auto &s : sessions) {
        s->start([&](struct conn *c) {
            struct account_ref ref;
            enum err e = password_login(auth, c, slice_str("alice@example.test"), slice_str("wrong"), &ref);
            EXPECT_TRUE(e == ERR_AUTH || e == ERR_THROTTLED) << e;
        });
    }
    for (auto &s : sessions) {
        s->finish();
    }
    EXPECT_GE(hashes(), before + 3);
    EXPECT_LE(hashes(), before + 8) << "a few more may be under way when the third has failed";
}

/* On one loop answers come in the order of the questions, except that a reader may delay one. */
class OneLoopAuthTest : public AuthTest
{
  protected:
    OneLoopAuthTest()
    {
        loops = 1;
    }

    static constexpr int guesses = VERIFIED_WRONG_MAX - 4; /* with more guesses the login would be forgotten */

    /* Sends the right password and wrong ones from elsewhere, all at once. Returns how many wrong ones came before the
     * right one. */
    int guess_together(const std::string &name, bool *out_in)
    {
        std::vector<std::unique_ptr<Session>> sessions;
        std::atomic<int> begun{0};
        std::atomic<int> place{0};
        std::atomic<bool> in{false};
        for (int i = 0; i < guesses; i++) {
            sessions.push_back(std::make_unique<Session>(port(), "127.0.0.2"));
        }
        for (int i = 0; i < guesses; i++) {
            sessions[i]->start([&, i](struct conn *c) {
                struct account_ref ref;
                int n = begun++;
                if (i < guesses - 1) {
                    EXPECT_NE(OK, password_login(auth, c, slice_str(name.c_str()), slice_str("wrong"), &ref));
                    return;
                }
                place = n;
                in = password_login(auth, c, slice_str(name.c_str()), slice_str("s3cret"), &ref) == OK;
            });
        }
        for (auto &s : sessions) {
            s->finish();
        }
        *out_in = in;
        return place;
    }
};

TEST_F(OneLoopAuthTest, GuessesThatAreSentTogetherDoNotFindTheOneThatIsRemembered)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_user = 3;
    open(cfg);
    Session commit_shard(port());
    int before = 0;
    for (int i = 0; before < 6 && i < 30; i++) { /* the kernel says whose turn it is */
        std::string name = "u" + std::to_string(i);
        bool in;
        user(name, password("s3cret"));
        EXPECT_EQ(OK, login(commit_shard, name + "@example.test", "s3cret"));
        before = guess_together(name + "@example.test", &in);
        EXPECT_FALSE(in && before >= 6) << before;
    }
    EXPECT_GE(before, 6);
}

TEST_F(AuthTest, TooManyFailuresFromAnAddressCloseTheDoorForWhoIsNewThere)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_ip = 3;
    open(cfg);
    user("alice", password("s3cret"));
    user("bob", password("s3cret"), 2);
    Session s(port());
    EXPECT_EQ(OK, login(s, "bob@example.test", "s3cret"));
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(ERR_AUTH, login(s, "u" + std::to_string(i) + "@example.test", "x"));
    }
    long before = hashes();
    EXPECT_EQ(ERR_THROTTLED, login(s, "alice@example.test", "s3cret"));
    EXPECT_EQ(OK, login(s, "bob@example.test", "s3cret"));
    EXPECT_EQ(before, hashes());
}

TEST_F(AuthTest, AWebmailIsNotHeldToAccountForItsUsersAndNamesThem)
{
    struct auth_config cfg = {};
    cfg.failures_per_minute_ip = 3;
    cfg.trusted_networks = "127.0.0.2, 10.0.0.0/8";
    open(cfg);
    user("alice", password("s3cret"));
    Session webmail(port(), "127.0.0.2"), other(port(), "127.0.0.3");
    for (int i = 0; i < 4; i++) {
        EXPECT_EQ(ERR_AUTH, login(webmail, "u" + std::to_string(i) + "@example.test", "x"));
    }
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(ERR_AUTH, login(webmail, "v" + std::to_string(i) + "@example.test", "x", nullptr, "192.0.2.66"));
    }
    EXPECT_EQ(ERR_THROTTLED, login(webmail, "alice@example.test", "s3cret", nullptr, "192.0.2.66"));
    EXPECT_EQ(OK, login(webmail, "alice@example.test", "s3cret", nullptr, "192.0.2.67"));
    for (int i = 0; i < 3; i++) {
        std::string origin = "192.0.2." + std::to_string(i);
        EXPECT_EQ(ERR_AUTH, login(other, "w" + std::to_string(i) + "@example.test", "x", nullptr, origin));
    }
    EXPECT_EQ(ERR_THROTTLED, login(other, "alice@example.test", "s3cret", nullptr, "192.0.2.99")) << "not believed";
}

TEST_F(AuthTest, AUserWithoutADomainIsInTheDefaultOne)
{
    struct auth_config cfg = {};
    cfg.default_domain = "Example.test";
    open(cfg);
    user("alice", password("s3cret"));
    Session s(port());
    struct account_ref ref;
    EXPECT_EQ(OK, login(s, "Alice", "s3cret", &ref));
    EXPECT_STREQ("alice@example.test", ref.name);
    EXPECT_EQ(OK, login(s, "alice@example.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "alice@elsewhere.test", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, "bob", "s3cret"));
    EXPECT_EQ(ERR_AUTH, login(s, std::string(250, 'a'), "s3cret"));
}

TEST_F(AuthTest, ARefusalNamesUsersAndNoPasswordsThatWereTypedAsOne)
{
    struct auth_config cfg = {};
    cfg.default_domain = "example.test";
    open(cfg);
    user("alice", password("s3cret"));
    Session s(port());
    struct {
        const char *typed, *named;
    } cases[] = {{"alice", "alice@example.test"},
                 {"Alice@example.test", "alice@example.test"},
                 {"nobody@elsewhere.test", "nobody@elsewhere.test"},
                 {"hunter2", ""},
                 {"p@ssw0rd", ""}};
    for (const auto &c : cases) {
        struct account_ref ref;
        EXPECT_EQ(ERR_AUTH, login(s, c.typed, "wrong", &ref));
        EXPECT_STREQ(c.named, ref.name);
        EXPECT_EQ(0u, ref.id.v);
    }
}

TEST_F(AuthTest, AFullQueueIsATemporaryFailureAndCountsAgainstNobody)
{
    struct auth_config cfg = {};
    cfg.threads = 1;
    cfg.queue_max = 2;
    cfg.failures_per_minute_ip = 5;
    open(cfg);
    user("alice", password("s3cret"));
    std::vector<std::unique_ptr<Session>> sessions;
    std::atomic<int> good{0}, busy{0}, other{0};
    for (int i = 0; i < 20; i++) {
        sessions.push_back(std::make_unique<Session>(port()));
    }
    for (auto &s : sessions) {
        s->start([&](struct conn *c) {
            struct account_ref ref;
            enum err e = password_login(auth, c, slice_str("alice@example.test"), slice_str("s3cret"), &ref);
            (e == OK ? good : e == ERR_OVERLOAD ? busy : other)++;
        });
    }
    for (auto &s : sessions) {
        s->finish();
    }
    EXPECT_GT(good, 0);
    EXPECT_GT(busy, 0);
    EXPECT_EQ(0, other);
    EXPECT_EQ(OK, login(*sessions[0], "alice@example.test", "s3cret"));
}

TEST_F(AuthTest, ImportedHashesOpenOnceAndAreReplaced)
{
    open();
    struct {
        const char *name, *hash;
    } cases[] = {
        {"bcrypt", "{BLF-CRYPT}$2b$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"},
        {"sha512", "{SHA512-CRYPT}$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/"
                   "O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1"},
    };
    const char *passwords[] = {"U*U", "Hello world!"};
    Session s(port());
    for (int i = 0; i < 2; i++) {
        Account a = user(cases[i].name, imported(cases[i].hash));
        long before = hashes();
        EXPECT_EQ(ERR_AUTH, login(s, a.name, "wrong"));
        EXPECT_EQ(OK, login(s, a.name, passwords[i])) << cases[i].name;
        EXPECT_EQ(before + 3, hashes()) << "a check, another, and the new hash";
        Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
        req.account = a.id;
        Answer r = call(a.shard, a.id, METHOD_ACCOUNT, &req.base);
        Pb__ReadAccountResult *res =
            pb__read_account_result__unpack(nullptr, r.meta.size(), (const uint8_t *)r.meta.data());
        ASSERT_NE(nullptr, res->credentials);
        EXPECT_EQ(0u, res->credentials->crypt.len);
        EXPECT_GT(res->credentials->argon2id.len, 0u);
        EXPECT_EQ(0u, res->credentials->scram_sha256_stored.len);
        pb__read_account_result__free_unpacked(res, nullptr);
        before = hashes();
        EXPECT_EQ(OK, login(s, a.name, passwords[i]));
        EXPECT_EQ(before, hashes()) << "the new hash is known, too";
        EXPECT_EQ(ERR_AUTH, login(s, a.name, "wrong"));
    }
}

TEST_F(AuthTest, WithoutANodeALoginIsAnErrorAndNotARefusal)
{
    backend_close(backend);
    backend = nullptr;
    backend_start(500);
    open();
    user("alice", password("s3cret"));
    down();
    Session s(port());
    enum err e = login(s, "alice@example.test", "s3cret");
    EXPECT_TRUE(e == ERR_UNAVAILABLE || e == ERR_TIMEOUT) << e;
}

TEST_F(AuthTest, PasswordsNeedTlsUnlessToldOtherwise)
{
    struct auth_config cfg = {};
    auth_start(cfg);
    Session s(port());
    s.run([&](struct conn *c) { EXPECT_FALSE(auth_allowed(auth, c)); });
    auth_close(auth);
    cfg.insecure_auth = true;
    auth_start(cfg);
    s.run([&](struct conn *c) { EXPECT_TRUE(auth_allowed(auth, c)); });
}

TEST_F(AuthTest, ConnectionsThatAClientOpensTogetherNeedOneHash)
{
    struct auth_config cfg = {};
    cfg.threads = 1;
    open(cfg);
    user("alice", password("s3cret"));
    std::vector<std::unique_ptr<Session>> sessions;
    for (int i = 0; i < 10; i++) {
        sessions.push_back(std::make_unique<Session>(port()));
    }
    long before = hashes();
    for (auto &s : sessions) {
        s->start([&](struct conn *c) {
            struct account_ref ref;
            EXPECT_EQ(OK, password_login(auth, c, slice_str("alice@example.test"), slice_str("s3cret"), &ref));
        });
    }
    for (auto &s : sessions) {
        s->finish();
    }
    EXPECT_LE(hashes(), before + 2) << "the second may have begun when the first is known";
}

/* A second frontend: `other` has the same key, or another one. */
class SharedAuthTest : public AuthTest
{
  protected:
    struct auth *first = nullptr;
    std::string secret = "0123456789abcdef0123456789abcdef";
    uint32_t per_ip = 0; /* failures a minute; 0: the default */

    std::string key_file(const std::string &text)
    {
        std::string path = parent + "/key-" + std::to_string(files++);
        std::ofstream(path) << text;
        return path;
    }

    /* The frontend that `login` uses from now on. */
    void another(const std::string &text, uint32_t cache_ms = 3600 * 1000)
    {
        std::string path = key_file(text);
        struct auth_config cfg = {};
        cfg.cache_entries = 1000;
        cfg.cache_ms = cache_ms;
        cfg.key_file = path.c_str();
        cfg.failures_per_minute_ip = per_ip;
        olds.push_back(auth);
        auth_start(cfg);
    }

    void TearDown() override
    {
        server_stop(server);
        server = nullptr;
        for (struct auth *a : olds) {
            if (a != nullptr) {
                auth_close(a);
            }
        }
        AuthTest::TearDown();
    }

  private:
    std::vector<struct auth *> olds;
    int files = 0;
};

TEST_F(SharedAuthTest, WhatOneFrontendHasVerifiedNeedsNoHashAtAnother)
{
    another(secret);
    Account a = user("alice", password("s3cret"));
    Session s(port());
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    long before = hashes();
    another(secret + "\n");
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    EXPECT_EQ(before, hashes());
    another(secret);
    EXPECT_EQ(ERR_AUTH, login(s, a.name, "wrong"));
    EXPECT_EQ(before + 1, hashes());
    credentials_set(a, password("new"));
    another(secret);
    EXPECT_EQ(ERR_AUTH, login(s, a.name, "s3cret")) << "a changed password never passes";
    EXPECT_EQ(OK, login(s, a.name, "new"));
    another(secret);
    EXPECT_EQ(ERR_AUTH, login(s, a.name, "s3cret"));
}

TEST_F(SharedAuthTest, WhoIsKnownAtAnAddressIsKnownThereAtEveryFrontend)
{
    per_ip = 3;
    another(secret);
    Account alice = user("alice", password("s3cret"));
    Account bob = user("bob", password("s3cret"));
    Session s(port());
    EXPECT_EQ(OK, login(s, alice.name, "s3cret"));
    auto use_up_the_address = [&] { /* a new frontend may have heard already that it is */
                                    for (int i = 0; i < 3; i++) {
                                        EXPECT_NE(OK, login(s, "u" + std::to_string(i) + "@example.test", "wrong"));
                                    }
    };
    for (int restarts = 0; restarts < 2; restarts++) {
        another(secret);
        use_up_the_address();
        EXPECT_EQ(ERR_THROTTLED, login(s, bob.name, "s3cret")) << "new here";
        EXPECT_EQ(ERR_AUTH, login(s, alice.name, "wrong"));
        EXPECT_EQ(OK, login(s, alice.name, "s3cret"));
    }
    another("another key, as long as the first one is");
    use_up_the_address();
    EXPECT_EQ(ERR_THROTTLED, login(s, alice.name, "s3cret"));
}

TEST_F(SharedAuthTest, AnotherKeyKnowsNothingAndRefusesNobody)
{
    another(secret);
    Account a = user("alice", password("s3cret"));
    Session s(port());
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    long before = hashes();
    another("another key, as long as the first one is");
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    EXPECT_EQ(before + 1, hashes());
}

TEST_F(SharedAuthTest, TheLifetimeOfAVerifiedLoginHoldsForAll)
{
    another(secret);
    Account a = user("alice", password("s3cret"));
    Session s(port());
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    long before = hashes();
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    another(secret, 1);
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    EXPECT_EQ(before + 1, hashes());
}

TEST_F(SharedAuthTest, AWrongDigestCountsAlsoWhenNoHashCanBeMade)
{
    struct auth_config cfg = {};
    std::string path = key_file(secret);
    cfg.key_file = path.c_str();
    cfg.cache_entries = 1000;
    cfg.cache_ms = 3600 * 1000;
    cfg.failures_per_minute_user = 3;
    cfg.loop_waiting_max = 1;
    cfg.threads = 1;
    auth_start(cfg);
    std::atomic<int> busy{0};
    for (int n = 0; n < 8 && busy == 0; n++) { /* on a slow machine the guesses may come one after the other */
        Account a = user("user" + std::to_string(n), password("s3cret"));
        Session commit_shard(port());
        EXPECT_EQ(OK, login(commit_shard, a.name, "s3cret"));
        std::vector<std::unique_ptr<Session>> sessions;
        for (int i = 0; i < 20; i++) {
            sessions.push_back(std::make_unique<Session>(port(), ("127.0.1." + std::to_string(n + 1)).c_str()));
        }
        for (auto &s : sessions) {
            s->start([&](struct conn *c) {
                struct account_ref ref;
                busy += password_login(auth, c, slice_str(a.name.c_str()), slice_str("wrong"), &ref) == ERR_OVERLOAD;
            });
        }
        for (auto &s : sessions) {
            s->finish();
        }
        Session elsewhere(port(), "127.0.0.3");
        EXPECT_EQ(ERR_THROTTLED, login(elsewhere, a.name, "s3cret"));
    }
    EXPECT_GT(busy, 0);
}

TEST_F(SharedAuthTest, ANewLeaderIsToldWhatWasVerifiedBefore)
{
    another(secret);
    Account a = user("alice", password("s3cret"), 3);
    Session s(port());
    EXPECT_EQ(OK, login(s, a.name, "s3cret"));
    down();
    up();
    uint8_t key[CREDENTIALS_KEY_BYTES], id[32], digest[32];
    credentials_key(slice_make(secret.data(), secret.size()), key);
    credentials_fingerprint(key, {0}, slice_make(nullptr, 0), id);
    credentials_fingerprint(key, {a.id}, slice_str("s3cret"), digest);
    Pb__Login l = PB__LOGIN__INIT;
    Pb__ReadLogin req = PB__READ_LOGIN__INIT;
    l.account = a.id;
    l.digest = {sizeof(digest), digest};
    memcpy(&l.key, id, sizeof(l.key));
    req.login = &l;
    EXPECT_TRUE(eventually([&] {
        Answer r = call(a.shard, a.id, METHOD_LOGIN, &req.base);
        Pb__ReadLoginResult *res =
            pb__read_login_result__unpack(nullptr, r.meta.size(), (const uint8_t *)r.meta.data());
        bool known = res != nullptr && res->match == PB__READ_LOGIN_RESULT__MATCH__SAME;
        pb__read_login_result__free_unpacked(res, nullptr);
        return known;
    }));
}

TEST_F(SharedAuthTest, AKeyThatIsNoSecretIsRefusedAndOneThatIsNotThereIsNot)
{
    struct auth_config cfg = {};
    struct auth *a;
    struct buf why;
    buf_init(&why, 1000);
    cfg.backend = backend;
    std::string path = key_file("short");
    cfg.key_file = path.c_str();
    EXPECT_EQ(ERR_INVAL, auth_open(&cfg, &a, &why));
    EXPECT_NE(std::string::npos, std::string((const char *)buf_slice(&why).p, why.len).find(path));
    buf_fini(&why);
    cfg.key_file = "/nonexistent/key";
    auth_start(cfg);
}
