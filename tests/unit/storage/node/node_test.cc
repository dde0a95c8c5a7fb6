#include <thread>

extern "C" {
#include "storage/apply/precheck.h"
#include "storage/node/cluster/node_table.h"
}

#include "tests/unit/storage/node/node_fixture.hh"

TEST_F(NodeTest, AMessageIsDeliveredFetchedAndThereAfterARestart)
{
    up();
    make_domain();
    Account alice = make_account("alice", 1);
    std::string msg = message("hello", 5000);
    Answer a = deliver(msg, alice);
    ASSERT_EQ(OK, a.e());
    uint32_t uid = delivered_uid(a);
    EXPECT_EQ(1u, uid);
    EXPECT_EQ(msg, body(alice, uid));
    down();
    up();
    EXPECT_EQ(1u, inbox(alice).messages);
    EXPECT_EQ(msg, body(alice, uid));
    EXPECT_EQ(2u, delivered_uid(deliver(msg, alice)));
}

TEST_F(NodeTest, ARequestIdIsAppliedOnceAndAnsweredTheSameAlsoAfterARestart)
{
    up();
    make_domain();
    Account alice = make_account("alice", 2);
    std::string msg = message("once");
    std::string meta = deliver_op(msg, alice);
    struct rpc_call c = call_of(alice.shard, alice.id, METHOD_DELIVER, meta, msg);
    Answer first = run(&c);
    ASSERT_EQ(OK, first.e());
    Answer second = run(&c);
    EXPECT_EQ(OK, second.e());
    EXPECT_EQ(first.meta, second.meta);
    down();
    up();
    Answer third = run(&c);
    EXPECT_EQ(OK, third.e());
    EXPECT_EQ(first.meta, third.meta);
    EXPECT_EQ(1u, inbox(alice).messages);
}

TEST_F(NodeTest, AnOldOrFutureRequestIsExpiredAndNotApplied)
{
    up();
    make_domain();
    Account alice = make_account("alice", 1);
    std::string msg = message("late");
    std::string meta = deliver_op(msg, alice);
    struct rpc_call c = call_of(alice.shard, alice.id, METHOD_DELIVER, meta, msg);
    uint64_t now = c.head.issue_ms;
    c.head.issue_ms = now - 6 * 60 * 1000;
    EXPECT_EQ(ERR_EXPIRED, run(&c).e());
    c.head.issue_ms = now + 6 * 60 * 1000;
    EXPECT_EQ(ERR_EXPIRED, run(&c).e());
    c.head.issue_ms = 0;
    EXPECT_EQ(ERR_EXPIRED, run(&c).e());
    c.head.issue_ms = UINT64_MAX;
    EXPECT_EQ(ERR_EXPIRED, run(&c).e());
    EXPECT_EQ(0u, inbox(alice).messages);
    c.head.issue_ms = now - 4 * 60 * 1000;
    EXPECT_EQ(OK, run(&c).e());
}

TEST_F(NodeTest, NonsenseIsRefusedWithItsReason)
{
    up();
    make_domain();
    Account alice = make_account("alice", 1);
    EXPECT_EQ(ERR_UNSUPPORTED, call(1, alice.id, 4711, nullptr).e());
    EXPECT_EQ(ERR_NOTFOUND, call(5, alice.id, METHOD_SELECT, nullptr).e());
    EXPECT_EQ(ERR_NOTFOUND, call(UINT32_MAX, alice.id, METHOD_DELIVER, nullptr).e());
    for (unsigned m = 1; m <= METHOD_MAX; m++) {
        if (method_info(m) == nullptr) {
            continue;
        }
        struct rpc_call c = call_of(1, alice.id, m, "\xff\xff\xff\xff\xff", "");
        EXPECT_EQ(ERR_INVAL, run(&c).e()) << method_info(m)->name;
    }
    EXPECT_EQ(0u, inbox(alice).messages);
}

/* The descriptors of the operations say which of them grow the store. The simulator has a test of the same name. */
TEST_F(NodeTest, OnANearlyFullDiskOnlyWhatGrowsIsRefused)
{
    up();
    make_domain();
    Account alice = make_account("alice", 1);
    uint64_t staged = stage(alice, "body");
    down();
    reserve_bytes = UINT64_MAX;
    up();
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = alice.id;
    begin.size = 4;
    EXPECT_EQ(ERR_FULL, call(1, alice.id, METHOD_STAGE_BEGIN, &begin.base).e());
    EXPECT_EQ(ERR_FULL, stage_chunk(alice, staged, "body", 0).e());
    for (unsigned m = 1; m <= METHOD_MAX; m++) {
        if (!method_is_write(m) || m == METHOD_STAGE_BEGIN || m == METHOD_STAGE_CHUNK) {
            continue;
        }
        bool mail = m == METHOD_DELIVER || m == METHOD_APPEND || m == METHOD_SEND; /* nonsense is refused sooner */
        std::string request = mail ? "" : "\15abcd\25abcd\35abcd"; /* fields 1 to 3 with a type that apply refuses */
        if (m == METHOD_CLUSTER_SET) {
            request = "\25abcd"; /* no caller may set field 1 */
        }
        if (m == METHOD_RESTORE) {
            request = "\x2a\x01x"; /* only a step with data grows */
        }
        if (m == METHOD_IMPORT_MESSAGE) {
            request = std::string("\x2a\0", 2); /* it must have a body */
        }
        if (m == METHOD_LATE_MAIL) {
            request = std::string("\x1a\0", 2); /* likewise */
        }
        struct rpc_call c = call_of(1, alice.id, m, request, "");
        enum err e = run(&c).e();
        EXPECT_EQ(storage_op_grows(m) ? ERR_FULL : ERR_INVAL, e) << method_info(m)->name << " " << err_name(e);
    }
    EXPECT_EQ(ERR_FULL, deliver(message("no room"), alice).e());
}

TEST_F(NodeTest, AMessageForSeveralShardsIsVisibleInAllWhenTheReplyComes)
{
    up();
    make_domain();
    Account a = make_account("a", 1), b = make_account("b", 2), c = make_account("c", 3), d = make_account("d", 4);
    std::string msg = message("for all", 3000);
    ASSERT_EQ(OK, deliver(msg, a, {b, c, d}).e());
    for (const Account &x : {a, b, c, d}) {
        EXPECT_EQ(1u, inbox(x).messages) << x.name;
        EXPECT_EQ(msg, body(x, 1)) << x.name;
    }
}

TEST_F(NodeTest, AHandoffThatWaitsIsNotForgottenForNewOnes)
{
    up();
    make_domain();
    Account a = make_account("a", 1), full = make_account("full", 2), c = make_account("c", 3);
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = full.id;
    quota.quota_bytes = 1;
    ASSERT_EQ(OK, deliver(message("first"), full).e());
    ASSERT_EQ(OK, call(full.shard, full.id, METHOD_QUOTA_SET, &quota.base).e());
    ASSERT_EQ(OK, deliver(message("later"), a, {full}).e());
    for (int i = 0; i < 20; i++) {
        ASSERT_EQ(OK, deliver(message("at once"), a, {c}).e());
    }
    EXPECT_EQ(1u, inbox(full).messages);
    quota.quota_bytes = 0;
    ASSERT_EQ(OK, call(full.shard, full.id, METHOD_QUOTA_SET, &quota.base).e());
    EXPECT_TRUE(eventually([&] { return inbox(full).messages == 2; }));
}

TEST_F(NodeTest, AStagedBodyIsDeliveredAndHandedOff)
{
    up();
    make_domain();
    Account a = make_account("a", 1), b = make_account("b", 2);
    std::string msg = message("large", 700000);
    uint64_t index = stage(a, msg);
    ASSERT_NE(0u, index);
    std::string meta = deliver_op(msg, a, {b}, index);
    struct rpc_call early = call_of(a.shard, a.id, METHOD_DELIVER, meta, "");
    for (size_t off = 0; off < msg.size(); off += STAGE_CHUNK_BYTES) {
        EXPECT_NE(OK, run(&early).e()) << "a body with holes was used";
        ASSERT_EQ(OK, stage_chunk(a, index, msg, off).e());
        ASSERT_EQ(OK, stage_chunk(a, index, msg, off).e()) << "a chunk sent again";
    }
    EXPECT_EQ(ERR_INVAL, run(&early).e()) << "what was refused was done after all";
    struct rpc_call c = call_of(a.shard, a.id, METHOD_DELIVER, meta, "");
    ASSERT_EQ(OK, run(&c).e());
    EXPECT_EQ(msg, body(a, 1));
    EXPECT_EQ(msg, body(b, 1));
}

/* --- many at once --- */

namespace
{

struct Load {
    std::mutex mutex;
    std::vector<std::unique_ptr<struct rpc_call>> calls;
    std::vector<std::string> texts;
    std::atomic<int> done{0};
    std::map<int, int> by_status;
    std::vector<uint32_t> uids;

    static void on_done(struct rpc_call *c)
    {
        Load *l = (Load *)c->user;
        std::lock_guard<std::mutex> g(l->mutex);
        enum err e = c->status != OK ? c->status : c->reply.head.status;
        l->by_status[e]++;
        if (e == OK) {
            Pb__OpDeliverResult *r = pb__op_deliver_result__unpack(nullptr, c->reply.meta.n, c->reply.meta.p);
            l->uids.push_back(r != nullptr && r->n_recipients == 1 ? r->recipients[0]->uid : 0);
            if (r != nullptr) {
                pb__op_deliver_result__free_unpacked(r, nullptr);
            }
        }
        rpc_reply_fini(&c->reply);
        l->done++;
    }
};

} // namespace

TEST_F(NodeTest, ManyOutstandingWritesGetOneUidEach)
{
    up();
    make_domain();
    Account a = make_account("a", 1), b = make_account("b", 2);
    std::string msg = message("many");
    Load load;
    std::string to_a = deliver_op(msg, a), to_b = deliver_op(msg, b);
    for (int i = 0; i < 600; i++) {
        const Account &to = i % 3 == 0 ? b : a;
        auto c =
            std::make_unique<struct rpc_call>(call_of(to.shard, to.id, METHOD_DELIVER, i % 3 == 0 ? to_b : to_a, msg));
        c->done = Load::on_done;
        c->user = &load;
        load.calls.push_back(std::move(c));
    }
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(client); }));
    for (auto &c : load.calls) {
        ASSERT_EQ(OK, rpc_client_send(client, c.get()));
    }
    ASSERT_TRUE(eventually([&] { return load.done == 600; }));
    EXPECT_EQ(600, load.by_status[OK]);
    EXPECT_EQ(400u, inbox(a).messages);
    EXPECT_EQ(200u, inbox(b).messages);
    std::map<uint32_t, int> seen;
    for (uint32_t uid : load.uids) {
        seen[uid]++;
    }
    EXPECT_EQ(400u, seen.size());
    for (auto &s : seen) {
        EXPECT_EQ(s.first <= 200 ? 2 : 1, s.second);
    }
}

TEST_F(NodeTest, StoppingUnderLoadAnswersEveryoneAndKeepsWhatItAcknowledged)
{
    up();
    make_domain();
    Account a = make_account("a", 1), b = make_account("b", 2);
    std::string msg = message("in flight", 2000);
    std::string meta = deliver_op(msg, a, {b});
    for (int round = 0; round < 5; round++) {
        uint32_t before = inbox(a).messages;
        Load load;
        for (int i = 0; i < 200; i++) {
            auto c = std::make_unique<struct rpc_call>(call_of(a.shard, a.id, METHOD_DELIVER, meta, msg));
            c->done = Load::on_done;
            c->user = &load;
            load.calls.push_back(std::move(c));
        }
        ASSERT_TRUE(eventually([&] { return rpc_client_connected(client); }));
        int sent = 0;
        for (auto &c : load.calls) {
            sent += rpc_client_send(client, c.get()) == OK ? 1 : 0;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(round * 3));
        down();
        ASSERT_TRUE(eventually([&] { return load.done == sent; }));
        up();
        uint32_t after = inbox(a).messages;
        EXPECT_GE(after - before, (uint32_t)load.by_status[OK]);
        EXPECT_LE(after - before, (uint32_t)sent);
        EXPECT_TRUE(eventually([&] { return inbox(b).messages == after; }))
            << "handoffs go on after a restart: " << inbox(b).messages << " of " << after;
    }
}

TEST_F(NodeTest, RequestsThatComeWhileItStartsAreServedOrPutOff)
{
    up();
    make_domain();
    Account a = make_account("a", 1), b = make_account("b", 2);
    std::string msg = message("early");
    std::string meta = deliver_op(msg, a, {b});
    down();
    struct rpc_client *other = nullptr;
    std::string socket = "ipc://" + dir + "/ctl.sock";
    struct rpc_client_config cc = {};
    cc.url = socket.c_str();
    cc.inflight_max = 16;
    ASSERT_EQ(OK, rpc_client_open(&cc, &other, nullptr));
    std::atomic<bool> stop{false};
    std::atomic<int> ok{0};
    auto knock = [&](struct rpc_client *through) {
        while (!stop) {
            struct rpc_call c = call_of(a.shard, a.id, METHOD_DELIVER, meta, msg);
            ok += rpc_client_call(through, &c) == OK && c.reply.head.status == OK ? 1 : 0;
            rpc_reply_fini(&c.reply);
        }
    };
    std::thread within(knock, client), over_socket(knock, other);
    for (int round = 0; round < 5; round++) {
        up();
        int seen = ok;
        EXPECT_TRUE(eventually([&] { return ok > seen; }));
        down();
    }
    stop = true;
    up();
    within.join();
    over_socket.join();
    rpc_client_close(other);
    EXPECT_GE(inbox(a).messages, (uint32_t)ok);
}

/* --- hints --- */

namespace
{

struct Listener {
    struct rpc_subscriber *s = nullptr;
    std::mutex mutex;
    std::vector<struct rpc_hint> changes;
    std::vector<struct rpc_hint> beats;
    size_t all_beats = 0;
    size_t changes_since_beat = 0; /* the first heartbeat of the node */
    std::atomic<bool> up{false};

    explicit Listener(const std::string &url)
    {
        struct rpc_subscriber_config cfg = {};
        cfg.url = url.c_str();
        cfg.user = this;
        cfg.on_hint = [](void *u, const struct rpc_hint *h) {
            Listener *l = (Listener *)u;
            std::lock_guard<std::mutex> g(l->mutex);
            (h->account.v == 0 ? l->beats : l->changes).push_back(*h);
            l->all_beats += h->account.v == 0 && h->shard.v == RPC_HINT_SHARD_ALL;
            l->changes_since_beat += h->account.v != 0 && l->all_beats > 0;
        };
        cfg.on_link = [](void *u, bool is_up) { ((Listener *)u)->up = is_up; };
        EXPECT_EQ(OK, rpc_subscriber_open(&cfg, &s, nullptr));
    }

    ~Listener()
    {
        rpc_subscriber_close(s);
    }

    size_t count(bool all_shards)
    {
        std::lock_guard<std::mutex> g(mutex);
        size_t n = 0;
        for (auto &b : beats) {
            n += (b.shard.v == RPC_HINT_SHARD_ALL) == all_shards;
        }
        return n;
    }
};

} // namespace

TEST_F(NodeTest, ChangesAreHintedAndTheHeartbeatSaysHowManyThereWere)
{
    up();
    make_domain();
    Account a = make_account("a", 3);
    Listener l(pub_url);
    ASSERT_TRUE(eventually([&] { return l.count(true) >= 1; })) << "no heartbeat";
    ASSERT_EQ(OK, deliver(message("hint"), a).e());
    Inbox in = inbox(a);
    ASSERT_TRUE(eventually([&] {
        std::lock_guard<std::mutex> g(l.mutex);
        return !l.changes.empty();
    }));
    size_t beats = l.count(true);
    ASSERT_TRUE(eventually([&] { return l.count(true) > beats + 1 && l.count(false) >= 1; })) << "heartbeats stopped";
    std::lock_guard<std::mutex> g(l.mutex);
    const struct rpc_hint &h = l.changes.back();
    EXPECT_EQ(3u, h.shard.v);
    EXPECT_EQ(a.id, h.account.v);
    EXPECT_EQ(in.mailbox, h.mailbox.v);
    EXPECT_EQ(in.modseq, h.modseq);
    for (auto &b : l.beats) {
        EXPECT_EQ(h.epoch, b.epoch);
    }
    std::vector<struct rpc_hint> all;
    for (auto &b : l.beats) {
        if (b.shard.v == RPC_HINT_SHARD_ALL) {
            all.push_back(b);
        }
    }
    EXPECT_EQ(all.front().seq + l.changes_since_beat, all.back().seq);
}

TEST_F(NodeTest, IdleShardsAreSilent)
{
    up();
    Listener l(pub_url);
    ASSERT_TRUE(eventually([&] { return l.count(true) >= 3; }));
    EXPECT_EQ(0u, l.count(false));
}

/* --- one at a time --- */

TEST_F(NodeTest, ASecondNodeOnTheDirectoryIsRefused)
{
    up();
    struct node *first = node;
    node = nullptr;
    rpc_url += "-second";
    pub_url += "-second";
    EXPECT_EQ(ERR_LOCKED, start());
    EXPECT_FALSE(why_text.empty());
    node = first;
}

TEST_F(NodeTest, TheDirectoryIsForItsOwnerOnlyAndTheSocketToo)
{
    up();
    struct rpc_client *ctl = nullptr;
    std::string url = "ipc://" + dir + "/ctl.sock";
    struct rpc_client_config cc = {url.c_str(), 4, nullptr};
    ASSERT_EQ(OK, rpc_client_open(&cc, &ctl, nullptr));
    struct rpc_call c = call_of(0, 0, METHOD_STATUS, "", "");
    ASSERT_EQ(OK, rpc_client_call(ctl, &c));
    EXPECT_EQ(OK, c.reply.head.status);
    rpc_reply_fini(&c.reply);
    rpc_client_close(ctl);
    EXPECT_EQ(0, system(("test $(stat -c %a " + dir + ") = 700").c_str()));
    EXPECT_EQ(0, system(("test $(stat -c %a " + dir + "/ctl.sock) = 600").c_str()));
}

/* Other threads read the table under the mutexes that the writer takes when the directory has changed. */
TEST_F(NodeTest, TheTableIsReadFromAnotherThreadWhileTheDirectoryChanges)
{
    std::atomic<bool> stop{false};
    up();
    unsigned turns = 0;
    std::thread maintenance([&] {
        while (!stop.load()) {
            (void)node_table_cluster(node_members(node));
            (void)node_table_lock(node_members(node));
            node_table_unlock(node_members(node));
            std::this_thread::sleep_for(std::chrono::microseconds(100 + (turns++ * 977) % 3000));
        }
    });
    for (int i = 0; i < 600; i++) {
        std::string name = "d" + std::to_string(i) + ".test";
        Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
        op.name = const_cast<char *>(name.c_str());
        ASSERT_EQ(OK, call(0, 0, METHOD_DOMAIN_SET, &op.base).e());
    }
    stop = true;
    maintenance.join();
}
