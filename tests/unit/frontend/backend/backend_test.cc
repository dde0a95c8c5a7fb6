#include "tests/unit/frontend/backend/backend_fixture.hh"

extern "C" {
#include "frontend/backend/watch_mute.h"
#include "proto/base/mem.h"
#include "proto/cluster/level.h"
}

TEST_F(SessionTest, ACallReturnsTheUnpackedReply)
{
    Account a = make_account("a", 1);
    Session s(port());
    s.run([&](struct conn *) {
        struct arena arena;
        struct backend_reply reply;
        struct account_ref ref = ref_of(a);
        Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
        req.account = a.id;
        arena_init(&arena, 65536);
        const Pb__ReadAccountResult *r = nullptr;
        EXPECT_EQ(OK, backend_account_call(backend, &ref, rpc_account(&req, &r), slice_str(""), &arena, &reply));
        EXPECT_STREQ("a@example.test", r->name);
        backend_reply_fini(&reply);
        arena_fini(&arena);
    });
}

TEST_F_ALSO_TIMED(SessionTest, TheMethodsOwnRefusalComesAtOnce)
{
    Account a = make_account("a", 1);
    Session s(port());
    Pb__ReadSelect sel = PB__READ_SELECT__INIT;
    sel.account = a.id;
    sel.name = (char *)"No such folder";
    uint64_t before = clock_mono_ms(clock_system());
    EXPECT_EQ(ERR_NOTFOUND, call_on(s, a, METHOD_SELECT, &sel.base));
    EXPECT_LT(clock_mono_ms(clock_system()) - before, time_limit_ms(5000));
    EXPECT_EQ(ERR_LIMIT, call_on(s, a, METHOD_APPEND, nullptr, 0, std::string(RPC_FRAME_BYTES_MAX, 'x')));
}

TEST_F(SessionTest, ACallWaitsForANodeThatComesBackAndIsAppliedOnce)
{
    Account a = make_account("a", 1);
    std::string msg = message("timeouts");
    std::string packed = deliver_op(msg, a);
    down();
    Session s(port());
    enum err e = ERR_CORRUPT;
    s.start([&](struct conn *) {
        struct arena arena;
        struct backend_reply reply;
        struct account_ref ref = ref_of(a);
        arena_init(&arena, 1 << 20);
        Pb__OpDeliver *op = pb__op_deliver__unpack(nullptr, packed.size(), (const uint8_t *)packed.data());
        e = backend_account_call(backend, &ref, rpc_deliver(op, nullptr), slice_make(msg.data(), msg.size()), &arena,
                                 &reply);
        pb__op_deliver__free_unpacked(op, nullptr);
        backend_reply_fini(&reply);
        arena_fini(&arena);
    });
    std::this_thread::sleep_for(std::chrono::milliseconds(700));
    up();
    s.finish();
    EXPECT_EQ(OK, e);
    EXPECT_EQ(1u, inbox(a).messages);
}

TEST_F_ALSO_TIMED(SessionTest, WithoutANodeACallEndsAtItsDeadline)
{
    Account a = make_account("a", 1);
    down();
    Session s(port());
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = a.id;
    uint64_t before = clock_mono_ms(clock_system());
    const enum err e = call_on(s, a, METHOD_ACCOUNT, &req.base, 600);
    EXPECT_TRUE(e == ERR_UNAVAILABLE || e == ERR_TIMEOUT) << e; /* the second if a pause ends after the deadline */
    uint64_t took = clock_mono_ms(clock_system()) - before;
    EXPECT_LT(took, time_limit_ms(3000));
    EXPECT_FALSE(backend_ready(backend));
}

TEST_F(SessionTest, ManyFibersCallAtOnce)
{
    Account a = make_account("a", 1);
    std::vector<std::unique_ptr<Session>> sessions;
    std::atomic<int> good{0};
    for (int i = 0; i < 40; i++) {
        sessions.push_back(std::make_unique<Session>(port()));
    }
    for (auto &s : sessions) {
        s->start([&](struct conn *) {
            for (int k = 0; k < 20; k++) {
                struct arena arena;
                struct backend_reply reply;
                struct account_ref ref = ref_of(a);
                Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
                req.account = a.id;
                arena_init(&arena, 65536);
                good += backend_account_call(backend, &ref, rpc_account(&req, nullptr), slice_str(""), &arena,
                                             &reply) == OK;
                backend_reply_fini(&reply);
                arena_fini(&arena);
            }
        });
    }
    sessions.clear();
    EXPECT_EQ(800, good);
}

/* --- directory look-ups --- */

namespace
{

int resolve_kind(struct backend *b, const char *name)
{
    struct arena arena;
    const Pb__ReadResolveResult *r = nullptr;
    arena_init(&arena, 65536);
    enum err e = backend_resolve(b, slice_str(name), &arena, &r);
    int kind = e == OK ? (int)r->kind : -(int)e;
    arena_fini(&arena);
    return kind;
}

} // namespace

TEST_F(SessionTest, LookUpsAreCachedForSecondsOnly)
{
    Session s(port());
    int first = -1, cached = -1, later = -1;
    s.run([&](struct conn *) { first = resolve_kind(backend, "new@example.test"); });
    EXPECT_EQ(PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER, first);
    make_account("new", 2);
    long calls = metric("pillarbox_backend_calls_total");
    s.run([&](struct conn *) { cached = resolve_kind(backend, "new@example.test"); });
    EXPECT_EQ(PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER, cached);
    EXPECT_EQ(calls, metric("pillarbox_backend_calls_total"));
    EXPECT_TRUE(eventually([&] {
        s.run([&](struct conn *) { later = resolve_kind(backend, "new@example.test"); });
        return later == PB__READ_RESOLVE_RESULT__KIND__LOCAL;
    }));
}

TEST_F(SessionTest, TheDetailOfAnAddressKeepsItsLetters)
{
    Session s(port());
    make_account("detail", 2);
    for (const char *detail : {"Plans", "plans", "PLANS", "Plans"}) {
        std::string got;
        s.run([&](struct conn *) {
            struct arena arena;
            const Pb__ReadResolveResult *r = nullptr;
            arena_init(&arena, 65536);
            std::string address = std::string("Detail+") + detail + "@EXAMPLE.test";
            if (backend_resolve(backend, slice_str(address.c_str()), &arena, &r) == OK && r->n_targets == 1) {
                got = std::string(r->targets[0]->name) + " " + r->targets[0]->detail;
            }
            arena_fini(&arena);
        });
        EXPECT_EQ(got, std::string("detail@example.test ") + detail);
    }
}

TEST_F(SessionTest, TheLevelOfTheClusterIsKnown)
{
    EXPECT_TRUE(eventually([&] { return backend_level(backend) == LEVEL_NOW; }));
}

/* --- change hints --- */

namespace
{

struct Watching {
    Session s;
    struct backend_watch *w = nullptr;
    struct backend *b;

    Watching(uint16_t port, struct backend *bk, struct account_ref ref) : s(port), b(bk)
    {
        s.run([&](struct conn *c) { EXPECT_EQ(OK, backend_watch_add(b, &ref, c, &w)); });
    }

    /* Until it has heard of this MODSEQ, and has been woken for it. A later check then has no news for it. */
    void await(uint64_t modseq)
    {
        EXPECT_TRUE(eventually([&] { return backend_watch_modseq(w) == modseq && s.notified > 0; }));
        backend_watch_mute(w, false); /* waits for the lock under which the hint wakes */
        s.run([](struct conn *) {});
        s.run([](struct conn *) {});
    }

    ~Watching()
    {
        s.run([&](struct conn *) { backend_watch_remove(w); });
    }
};

} // namespace

TEST_F_ALSO_TIMED(SessionTest, EverySessionOfAnAccountIsWokenByItsChangesAndNoOther)
{
    Account a = make_account("a", 1), b = make_account("b", 1);
    Watching one(port(), backend, ref_of(a)), other(port(), backend, ref_of(b));
    ASSERT_EQ(OK, deliver(message("first"), b).e());
    other.await(inbox(b).modseq);
    Watching two(port(), backend, ref_of(a));
    int before_one = one.s.notified, before_two = two.s.notified, before_other = other.s.notified;
    ASSERT_EQ(OK, deliver(message("wake up"), a).e());
    EXPECT_TRUE(
        eventually([&] { return one.s.notified > before_one && two.s.notified > before_two; }, time_limit_ms(2000)));
    uint64_t modseq = inbox(a).modseq;
    EXPECT_TRUE(eventually([&] { return backend_watch_modseq(one.w) == modseq; }));
    EXPECT_EQ(before_other, other.s.notified);
}

TEST_F(SessionTest, AMutedWatchKeepsTrackButWakesNobody)
{
    Account a = make_account("a", 1);
    Watching heard(port(), backend, ref_of(a));
    ASSERT_EQ(OK, deliver(message("first"), a).e());
    heard.await(inbox(a).modseq);
    Watching muted(port(), backend, ref_of(a));
    backend_watch_mute(muted.w, true);
    muted.s.run([](struct conn *) {});
    const int before = muted.s.notified;
    ASSERT_EQ(OK, deliver(message("unheard"), a).e());
    const uint64_t modseq = inbox(a).modseq;
    EXPECT_TRUE(eventually([&] { return backend_watch_modseq(muted.w) == modseq; }));
    backend_watch_mute(muted.w, false); /* waits for the lock under which the hint wakes */
    muted.s.run([](struct conn *) {});
    muted.s.run([](struct conn *) {});
    EXPECT_EQ(before, muted.s.notified);
    ASSERT_EQ(OK, deliver(message("heard"), a).e());
    EXPECT_TRUE(eventually([&] { return muted.s.notified > before; }));
}

TEST_F(SessionTest, AWatchWithoutMemoryIsRefusedWholly)
{
    Account a = make_account("a", 1);
    Session s(port());
    struct backend_watch *w = nullptr;
    s.run([&](struct conn *c) {
        struct account_ref ref = ref_of(a);
        int refused = 0;
        enum err e = ERR_NOMEM;
        for (uint64_t nth = 1; e != OK && nth < 100; nth++) {
            mem_fail_nth(nth);
            e = backend_watch_add(backend, &ref, c, &w);
            mem_fail_nth(0);
            refused += e == ERR_NOMEM;
        }
        EXPECT_EQ(OK, e);
        EXPECT_GE(refused, 3);
    });
    ASSERT_EQ(OK, deliver(message("wake up"), a).e());
    EXPECT_TRUE(eventually([&] { return s.notified > 0; }));
    s.run([&](struct conn *) { backend_watch_remove(w); });
}

TEST_F_ALSO_TIMED(SessionTest, AChangeWhileTheLinkIsDownIsNoticedWithinSeconds)
{
    Account a = make_account("a", 1);
    Watching one(port(), backend, ref_of(a));
    ASSERT_TRUE(eventually([&] { return backend_watch_modseq(one.w) > 0; }));
    down();
    /* The node comes back under other addresses first, where only this test sees it. */
    std::string rpc = rpc_url, pub = pub_url;
    rpc_url += "-hidden";
    pub_url += "-hidden";
    rpc_client_close(client);
    client = nullptr;
    up();
    ASSERT_EQ(OK, deliver(message("unseen"), a).e());
    uint64_t modseq = inbox(a).modseq;
    EXPECT_LT(backend_watch_modseq(one.w), modseq);
    down();
    rpc_client_close(client);
    client = nullptr;
    rpc_url = rpc;
    pub_url = pub;
    int before = one.s.notified;
    up();
    EXPECT_TRUE(eventually([&] { return backend_watch_modseq(one.w) == modseq && one.s.notified > before; },
                           time_limit_ms(5000)));
}
