/* A scheduler over two real shards without Raft, with a clock that the test moves. */
#pragma once

#include <algorithm>
#include <set>

extern "C" {
#include "proto/cluster/level.h"
#include "storage/scheduler/queue_stats.h"
#include "storage/mailbox/moving.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace scheduler_test
{

using namespace shard_test;

constexpr uint32_t kLease = 300000;
constexpr uint64_t kDay = 86400000;
constexpr uint64_t kSite = 100;
constexpr uint64_t kCarol = 21; /* in shard 2 */

struct TestMail {
    uint64_t account = kAlice;
    std::string id = "message";
    uint32_t parcels = 1;
    uint64_t site = kSite;
    uint64_t site_step = 0; /* from one parcel to the next */
    int priority = 0;
    uint32_t flags = 0;
    uint64_t warn_ms = 0;
    size_t bytes = 10;
    uint32_t packed = 0;  /* needs entries of LEVEL_PACKED */
    bool damaged = false; /* its last byte */
};

struct Work {
    Pb__QueueRef ref;
    std::string id;
    uint64_t site;
    std::string body;
    uint32_t age_ms;
    uint64_t batch;
};

struct Relay {
    uint64_t id = 1;
    uint32_t credit = QUEUE_BATCH_MAX;
    std::map<uint64_t, uint32_t> credit_by_site;
    std::map<uint64_t, uint64_t> dead; /* in_doubt, by relay */
    uint32_t known_flags = 0;
    bool leaving = false;
    bool local_only = false;
    std::string host, pod_uid; /* without a host it is a relay of an older release */
    uint64_t last_batch = 0;
    int open_calls = 0;
    enum err status = OK;
    std::vector<Work> work;
    std::vector<std::vector<Pb__QueueRef>> questioned; /* by batch */
    uint32_t orphans_shard = 1;
    std::vector<Pb__QueueRef> orphans;

    size_t count(const std::string &message) const
    {
        return std::count_if(work.begin(), work.end(), [&](const Work &w) { return w.id == message; });
    }
};

class Host : public ::testing::Test
{
  protected:
    struct Proposal {
        uint32_t shard;
        enum method method;
        std::string op;
        uint32_t ticket;
    };

    void SetUp() override
    {
        one.level = two.level = LEVEL_QUEUE;
        for (uint64_t account : {kAlice, kBob, kCarol}) {
            ASSERT_EQ(OK, shard_of(account).create_account(account));
        }
        restart();
    }

    void TearDown() override
    {
        scheduler_free(d);
        EXPECT_EQ(0u, failures);
    }

    void restart(uint32_t backlogs_max = 0)
    {
        struct scheduler_host host = {this,    on_snapshot, on_propose,   on_answer,
                                      nullptr, nullptr,     backlogs_max, nullptr};
        if (watches_pods) {
            host.ask_pod = [](void *ctx, const Pb__QueueRelayHost *pod) {
                of(ctx).pods_asked.push_back(pod->pod_uid);
                return OK;
            };
        }
        host.suspect = [](void *ctx, const struct scheduler_suspect *s) { of(ctx).suspects.push_back(s->id); };
        host.failed = [](void *ctx, struct shard_id, enum err) { of(ctx).failures++; };
        scheduler_free(d);
        ASSERT_EQ(OK, scheduler_new(&host, 3, &d));
        scheduler_lead(d, {1}, 1);
        scheduler_lead(d, {2}, 1);
    }

    /* --- entries --- */

    Shard &shard(uint32_t n)
    {
        return n == 1 ? one : two;
    }

    Shard &shard_of(uint64_t account)
    {
        return account == kCarol ? two : one;
    }

    Result commit(Shard &s, enum method m, uint64_t account, const std::string &op, const std::string &body = "")
    {
        s.now_ms = now.wall_ms;
        Result r = s.apply_head(s.head_of(m, account, {}), op, body);
        EXPECT_EQ(OK, r.error);
        EXPECT_EQ(OK, r.status);
        size_t n = 0;
        const struct queue_event *events = storage_fsm_queue_events(s.fsm, &n);
        for (size_t i = 0; i < n; i++) {
            scheduler_event(d, s.shard, &events[i], now);
        }
        return r;
    }

    static Mail mail_of(const TestMail &l)
    {
        return simple_mail(1, std::string(l.bytes, 'x') + "\r\n");
    }

    void send(TestMail l = {})
    {
        Mail text = mail_of(l);
        std::string address = "somebody@example.test";
        std::string domain = "site" + std::to_string(l.site) + ".test";
        Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT, *rcpts = &rcpt;
        Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
        Pb__QueueMail mail = PB__QUEUE_MAIL__INIT, *mails = &mail;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpSend op = PB__OP_SEND__INIT;
        std::vector<Pb__QueueParcel> parcels(l.parcels, PB__QUEUE_PARCEL__INIT);
        std::vector<Pb__QueueParcel *> pointers;
        for (Pb__QueueParcel &p : parcels) {
            p.site = l.site + pointers.size() * l.site_step;
            p.domain = domain.data();
            p.rcpts = &rcpts;
            p.n_rcpts = 1;
            pointers.push_back(&p);
        }
        rcpt.address = message.reverse_path = address.data();
        message.id = l.id.data();
        message.priority = l.priority;
        message.flags = l.flags;
        mail.account = l.account;
        mail.message = &message;
        mail.parcels = pointers.data();
        mail.n_parcels = pointers.size();
        mail.lifetime_ms = kDay;
        mail.warn_ms = l.warn_ms;
        body.size = static_cast<uint32_t>(text.raw.size());
        op.body = &body;
        packed_mail::Form form(text.raw, text.record, l.packed);
        form.attachment.back() ^= l.damaged;
        form.fill(&op);
        op.mails = &mails;
        op.n_mails = 1;
        commit(shard_of(l.account), METHOD_SEND, l.account, packed(&op.base), form.attachment);
    }

    void report(Work w, Pb__QueueResult__What what, uint32_t retry_ms)
    {
        Pb__QueueResult result = PB__QUEUE_RESULT__INIT, *results = &result;
        Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
        result.ref = &w.ref;
        result.what = what;
        result.retry_ms = retry_ms;
        op.holder = relay.id;
        op.results = &results;
        op.n_results = 1;
        commit(shard_of(w.ref.account), METHOD_QUEUE_REPORT, 0, packed(&op.base));
    }

    void defer_all(uint32_t retry_ms)
    {
        for (const Work &w : relay.work) {
            report(w, PB__QUEUE_RESULT__WHAT__TRIED, retry_ms);
        }
        relay.work.clear();
    }

    /* Account 0 is the switch of shard 1. */
    void hold(uint64_t account, bool on)
    {
        Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
        op.account = account;
        op.stop = on;
        commit(one, METHOD_QUEUE_SWITCH, account, packed(&op.base));
    }

    /* --- calls and time --- */

    static std::string request_of(const Relay &r)
    {
        Pb__ReadQueueTake q = PB__READ_QUEUE_TAKE__INIT;
        std::vector<Pb__QueueCredit> credit_by_site(r.credit_by_site.size(), PB__QUEUE_CREDIT__INIT);
        std::vector<Pb__QueueCredit *> pointers;
        for (auto [site, credit] : r.credit_by_site) {
            pointers.push_back(&credit_by_site[pointers.size()]);
            pointers.back()->site = site;
            pointers.back()->credit = credit;
        }
        std::vector<Pb__QueueDeadRelay> dead(r.dead.size(), PB__QUEUE_DEAD_RELAY__INIT);
        std::vector<Pb__QueueDeadRelay *> named;
        for (auto [id, in_doubt] : r.dead) {
            named.push_back(&dead[named.size()]);
            named.back()->relay = id;
            named.back()->in_doubt = in_doubt;
        }
        std::vector<Pb__QueueRef> orphaned = r.orphans;
        std::vector<Pb__QueueRef *> refs(orphaned.size());
        std::transform(orphaned.begin(), orphaned.end(), refs.begin(), [](Pb__QueueRef &ref) { return &ref; });
        Pb__QueueLeases orphans = PB__QUEUE_LEASES__INIT;
        orphans.shard = r.orphans_shard;
        orphans.refs = refs.data();
        orphans.n_refs = refs.size();
        Pb__QueueRelayHost host = PB__QUEUE_RELAY_HOST__INIT;
        host.name = const_cast<char *>(r.host.c_str());
        host.pod_uid = const_cast<char *>(r.pod_uid.c_str());
        q.host = r.host.empty() ? nullptr : &host;
        q.orphans = &orphans;
        q.dead = named.data();
        q.n_dead = named.size();
        q.relay = r.id;
        q.last_batch = r.last_batch;
        q.credit = r.credit;
        q.sites = pointers.data();
        q.n_sites = pointers.size();
        q.leaving = r.leaving;
        q.known_flags = r.known_flags;
        q.local_only = r.local_only;
        q.lease_ms = kLease;
        q.wait_ms = 20000;
        return packed(&q.base);
    }

    void call(Relay &r)
    {
        std::string request = request_of(r);
        r.open_calls++;
        scheduler_take(d, &r, slice_make(request.data(), request.size()), now);
    }

    uint64_t run()
    {
        uint64_t before = kv_mem_operations(one.kv);
        uint64_t wait_ms = scheduler_run(d, now);
        reads += kv_mem_operations(one.kv) - before;
        for (struct kv_txn *t : open) {
            kv_abort(t);
        }
        open.clear();
        return wait_ms;
    }

    bool commit_one()
    {
        auto it = std::find_if(proposals.begin(), proposals.end(), [&](const Proposal &p) { return p.shard != hung; });
        if (it == proposals.end()) {
            return false;
        }
        Proposal p = *it;
        proposals.erase(it);
        Result r = commit(shard(p.shard), p.method, 0, p.op);
        scheduler_done(d, p.ticket, r.status, slice_make(r.bytes.data(), r.bytes.size()), now);
        return true;
    }

    /* The scheduler runs only when it has asked for that, or something has happened. These relays keep a call open. */
    void pass(uint64_t ms, const std::vector<Relay *> &calling = {})
    {
        for (int steps = 0; steps < 100000; steps++) {
            uint64_t wait_ms = run();
            for (Relay *r : calling) {
                if (r->open_calls == 0) {
                    call(*r);
                    wait_ms = 0;
                }
            }
            if (commit_one() || wait_ms == 0) {
                continue;
            }
            if (ms == 0) {
                return;
            }
            now.mono_ms += std::min(ms, wait_ms);
            now.wall_ms += std::min(ms, wait_ms);
            if (wait_ms > ms) {
                return;
            }
            ms -= wait_ms;
        }
        FAIL() << "the scheduler does not become idle";
    }

    /* Returns how much the relay has got in all. */
    size_t serve(uint64_t ms)
    {
        pass(ms, {&relay});
        return relay.work.size();
    }

    /* One call for each. */
    void take_singly(size_t parcels)
    {
        relay.credit = 1;
        for (size_t i = 0; i < parcels; i++) {
            call(relay);
            pass(10);
        }
    }

    struct queue_stats counted()
    {
        struct queue_stats c = {};
        pass(1000);
        EXPECT_EQ(OK, queue_stats_get(d, &c));
        return c;
    }

    Shard one{1};
    Shard two{2};
    struct scheduler *d = nullptr;
    struct scheduler_time now = {1000, one.now_ms};
    Relay relay;
    Relay other;
    uint32_t hung = 0; /* this shard commits no proposal */
    std::vector<Proposal> proposals;
    std::vector<std::string> suspects;
    bool watches_pods = false;
    std::vector<std::string> pods_asked; /* their uids */
    size_t failures = 0;
    size_t snapshots = 0;
    uint64_t reads = 0; /* of shard 1 */

  private:
    static Host &of(void *ctx)
    {
        return *static_cast<Host *>(ctx);
    }

    static enum err on_snapshot(void *ctx, struct shard_id id, struct store *out)
    {
        Shard &s = of(ctx).shard(id.v);
        TRY(kv_begin(s.kv, false, &out->t));
        memcpy(out->prefix, s.prefix, sizeof(s.prefix));
        of(ctx).open.push_back(out->t);
        of(ctx).snapshots++;
        return OK;
    }

    static enum err on_propose(void *ctx, const struct scheduler_proposal *p)
    {
        of(ctx).proposals.push_back({p->shard.v, p->method, std::string(p->op.p, p->op.p + p->op.n), p->ticket});
        return OK;
    }

    static void on_answer(void *, void *call, enum err status, struct slice result)
    {
        Relay &r = *static_cast<Relay *>(call);
        r.open_calls--;
        r.status = status;
        if (status != OK) {
            return;
        }
        EXPECT_LE(result.n, size_t{RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES});
        Message<Pb__ReadQueueTakeResult> m(pb__read_queue_take_result__unpack(nullptr, result.n, result.p));
        r.last_batch = m->batch;
        if (m->questioned != nullptr) {
            r.questioned.emplace_back();
            for (size_t i = 0; i < m->questioned->n_refs; i++) {
                r.questioned.back().push_back(*m->questioned->refs[i]);
            }
        }
        for (size_t i = 0; i < m->n_work; i++) {
            const Pb__QueueWork *w = m->work[i];
            r.work.push_back({*w->ref, w->message->id, w->parcel->site, str(w->body), w->age_ms, m->batch});
        }
    }

    std::vector<struct kv_txn *> open;
};

} // namespace scheduler_test
