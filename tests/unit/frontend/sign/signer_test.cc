/* The signer, SRS and the settings that they read, over a real storage node. */
extern "C" {
#include "frontend/backend/reply_cache.h"
#include "frontend/backend/settings.h"
#include "frontend/sign/dkim.h"
#include "frontend/sign/dkim_pool.h"
#include "frontend/sign/srs.h"
#include "frontend/sign/srs_senders.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
}

#include "tests/unit/frontend/backend/backend_fixture.hh"

namespace
{

class Signer : public SessionTest
{
  protected:
    void SetUp() override
    {
        SessionTest::SetUp();
        ASSERT_TRUE(eventually([&] { return backend_has(backend, FEATURE_QUEUE); }));
        ASSERT_EQ(OK, dkim_signer_open(backend, &signer));
        arena_init(&arena, 1 << 20);
        key.algorithm = PB__DKIM_KEY__ALGORITHM__ED25519;
        key.selector = const_cast<char *>("one");
        key.sign_from_s = 1;
        ASSERT_EQ(OK, dkim_key_generate(&arena, &key));
        ring.keys = keys;
        ring.n_keys = 1;
        setting.kind = PB__SETTING_KIND__SETTING_DKIM;
        setting.name = const_cast<char *>("example.test");
        setting.dkim = &ring;
        op.setting = &setting;
    }
    void TearDown() override
    {
        SessionTest::TearDown();
        dkim_signer_close(signer);
        arena_fini(&arena);
    }

    enum err feed(struct dkim_message **m, const char *message, struct buf *out)
    {
        TRY(dkim_message_new(signer, m));
        TRY(dkim_message_write(*m, slice_str(message)));
        TRY(dkim_message_set_domain(*m, "Example.Test"));
        return dkim_message_sign(*m, out);
    }
    /* The first field's name, or the error's. */
    std::string sign(const char *message = "From: a@example.test\r\n\r\n")
    {
        struct dkim_message *m = nullptr;
        SCOPED_BUF(out, 8192);
        enum err e = feed(&m, message, &out);
        dkim_message_free(m);
        struct slice s = buf_slice(&out);
        return e == OK ? std::string(s.p, s.p + slice_find(s, ':')) : err_name(e);
    }

    struct dkim_signer *signer = nullptr;
    struct arena arena = {};
    Pb__DkimKey key = PB__DKIM_KEY__INIT;
    Pb__DkimKey *keys[1] = {&key};
    Pb__DkimKeys ring = PB__DKIM_KEYS__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
};

TEST_F(Signer, it_signs_when_there_is_a_good_key_and_an_author)
{
    Session(port()).run([&](struct conn *) {
        EXPECT_EQ("", sign());
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ("DKIM-Signature", sign());
        EXPECT_EQ("", sign("Subject: nobody\r\n\r\nFrom: a@example.test\r\n"));
        key.private_key.len--;
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ("ERR_CORRUPT", sign());
        key.private_key.len++;
        key.selector = const_cast<char *>("one\r\nBcc: x");
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ("ERR_CORRUPT", sign());
    });
}

TEST_F(Signer, without_memory_no_message_leaves_unsigned)
{
    Session(port()).run([&](struct conn *) {
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ("DKIM-Signature", sign());
        bool fired = true;
        for (uint64_t nth = 1; fired && nth < 200; nth++) {
            mem_fail_nth(nth);
            EXPECT_NE("", sign()) << nth;
            fired = mem_fail_fired();
            mem_fail_nth(0);
        }
        EXPECT_FALSE(fired);
    });
}

TEST_F(Signer, it_seals_with_an_rsa_key_unless_a_filter_has_added_a_set)
{
    auto seal = [&](const std::string &message) {
        const struct arc_result none = {};
        struct dkim_message *m = nullptr;
        struct slice set = {};
        EXPECT_EQ(OK, dkim_message_new_forward(signer, &m));
        EXPECT_EQ(OK, dkim_message_write(m, slice_str(message.c_str())));
        enum err e = dkim_message_seal(m, "example.test", &none, slice_str("mx.test; none"), &set);
        std::string said = e == OK ? std::string(set.p, set.p + set.n) : err_name(e);
        dkim_message_free(m);
        return said;
    };
    Pb__DkimKey rsa = key;
    rsa.algorithm = PB__DKIM_KEY__ALGORITHM__RSA;
    ASSERT_EQ(OK, dkim_key_generate(&arena, &rsa));
    Session(port()).run([&](struct conn *) {
        const char *const hash_of_x_crlf = "bh=s14J+iztnrytnRYzb7lhFG/jS/vrxWJnnahfijFMnco=";
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ("", seal("From: a\r\n"));
        key = rsa;
        EXPECT_EQ(OK, settings_set(backend, &op));
        EXPECT_EQ(0u, seal("From: a\r\n").find("ARC-Seal: i=1; a=rsa-sha256; cv=none; d=example.test; s=one;"));
        EXPECT_NE(std::string::npos, seal("\r\nx\n").find(hash_of_x_crlf));
        EXPECT_EQ("", seal("ARC-Seal: i=1\r\nFrom: a\r\n"));
        EXPECT_EQ("ERR_LIMIT", seal("To: " + std::string(DKIM_FIELDS_BYTES_MAX, 'x')));
    });
}

TEST_F(Signer, a_full_queue_refuses_at_once)
{
    struct dkim_pool *pool;
    struct dkim_field field = {};
    ASSERT_EQ(OK, dkim_pool_open(1, 0, &pool));
    Session(port()).run([&](struct conn *) { EXPECT_EQ(ERR_OVERLOAD, dkim_pool_sign(pool, &field, &ring, nullptr)); });
    dkim_pool_close(pool);
}

TEST_F(Signer, a_frontend_that_knew_of_no_srs_key_takes_the_one_that_another_made)
{
    struct backend *other = backend;
    backend_start();
    ASSERT_TRUE(eventually([&] { return backend_has(backend, FEATURE_QUEUE); }));
    Session(port()).run([&](struct conn *) {
        const Pb__Setting *none = &setting;
        const char *address = "";
        EXPECT_EQ(OK, settings_get(backend, PB__SETTING_KIND__SETTING_SRS, "*", &arena, &none));
        EXPECT_EQ(nullptr, none);
        EXPECT_EQ(OK, srs_forward(other, "alice@a.test", "köln.test", &arena, &address));
        EXPECT_STREQ("@xn--kln-sna.test", strchr(address, '@'));
        EXPECT_EQ(OK, srs_reverse(backend, address, &arena, &address));
        EXPECT_STREQ("alice@a.test", address);
    });
    backend_close(other);
}

TEST_F(Signer, a_domain_that_has_used_its_share_keeps_no_more_senders_and_others_still_do)
{
    ASSERT_TRUE(eventually([&] { return backend_has(backend, FEATURE_SRS_SENDERS); }));
    Session(port()).run([&](struct conn *) {
        const char *sender = "";
        struct srs today = {nullptr, 30000, false, {}};
        const struct slice flooded = slice_str("flooded.test");
        EXPECT_EQ(OK, srs_senders_put(backend, &today, flooded, "first", "jörg@a.test"));
        for (int i = 1; i < SRS_SENDERS_DOMAIN_DAY_MAX; i++) {
            EXPECT_TRUE(srs_senders_share_take(flooded, today.day));
        }
        EXPECT_EQ(ERR_LIMIT, srs_senders_put(backend, &today, flooded, "second", "jürgen@a.test"));
        EXPECT_EQ(OK, srs_senders_put(backend, &today, flooded, "first", "jörg@a.test")) << "it needs no write";
        /* Two domains have the same share once in some thousand runs. */
        EXPECT_TRUE(srs_senders_share_take(slice_str("b.test"), today.day) ||
                    srs_senders_share_take(slice_str("c.test"), today.day));
        today.day += 8;
        EXPECT_EQ(OK, srs_senders_put(backend, &today, flooded, "first", "jörg@a.test"));
        today.day += SRS_DAYS_MAX;
        EXPECT_EQ(OK, srs_senders_get(backend, &today, "first", &arena, &sender)) << "the later address prolonged it";
        EXPECT_STREQ("jörg@a.test", sender);
        today.day += 8;
        EXPECT_EQ(ERR_EXPIRED, srs_senders_get(backend, &today, "first", &arena, &sender));
    });
}

TEST_F(Signer, a_frontend_neither_changes_nor_lists_keys)
{
    Pb__SrsKeys srs = PB__SRS_KEYS__INIT;
    Pb__ReadSettings read = PB__READ_SETTINGS__INIT;
    auto set = [&] { return call(0, 0, METHOD_SETTING_SET, &op.base).e(); };
    down();
    frontend_here = true;
    up();
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(client); }));
    EXPECT_EQ(ERR_PERM, set());
    read.kind = setting.kind;
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_SETTINGS, &read.base).e());
    read.name = setting.name;
    EXPECT_EQ(OK, call(0, 0, METHOD_SETTINGS, &read.base).e());
    pb__setting__init(&setting);
    setting.kind = PB__SETTING_KIND__SETTING_SRS;
    setting.name = const_cast<char *>("*");
    setting.srs = &srs;
    EXPECT_EQ(ERR_PERM, set());
    op.compare = true;
    EXPECT_EQ(OK, set());
    op.remove = true;
    EXPECT_EQ(ERR_STALE, set());
    setting.version = 5;
    EXPECT_EQ(ERR_PERM, set());
}

TEST(ReplyCache, it_keeps_empty_replies_too_until_they_are_old_or_in_the_way)
{
    SCOPED_ARENA(arena, 65536);
    const std::string large(600, 'x');
    struct reply_cache *c;
    struct slice got;
    ASSERT_EQ(OK, reply_cache_open(1000, &c));
    reply_cache_put(c, slice_str("first"), slice_str(large.c_str()), 600000);
    reply_cache_put(c, slice_str("empty"), slice_str(nullptr), 600000);
    reply_cache_put(c, slice_str("old"), slice_str("x"), 0);
    EXPECT_TRUE(reply_cache_get(c, slice_str("first"), &arena, &got) && slice_eq_str(got, large.c_str()));
    EXPECT_FALSE(reply_cache_get(c, slice_str("old"), &arena, &got));
    reply_cache_put(c, slice_str("last"), slice_str(large.c_str()), 600000);
    EXPECT_FALSE(reply_cache_get(c, slice_str("first"), &arena, &got));
    EXPECT_TRUE(reply_cache_get(c, slice_str("empty"), &arena, &got) && got.n == 0);
    reply_cache_close(c);
}

} // namespace
