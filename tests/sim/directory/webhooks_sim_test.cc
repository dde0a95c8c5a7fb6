/* Users are added in the directory, and an account in shard 1 gets mail and is held. A collector empties the outboxes,
 * and two senders post to a receiver that sometimes refuses. Nodes crash and leaders change at any time, and the
 * collector and the senders forget their work between any two steps. What is checked:
 *
 *     - the receiver takes exactly one event id for each change that was answered
 *     - the tenant's usage records count each message once
 *     - on every replica the counts and the index are those of the rows */
extern "C" {
#include "proto/cluster/level.h"
#include "replication/log/log.h"
#include "storage/apply/context/entry.h"
#include "storage/check/check.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/webhooks/status.h"
}

#include "names.h"
#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/operate/webhook_requests.hh"

using namespace tenant_requests;
using namespace webhook_requests;

namespace
{

class Billing : public cluster::World
{
  public:
    Billing(uint64_t seed, const cluster::Options &o) : World(seed, o)
    {
        arena_init(&arena_, WEBHOOKS_ARENA_BYTES);
    }
    ~Billing() override
    {
        close();
        arena_fini(&arena_);
    }

    std::multiset<std::string> changed;
    std::map<std::string, std::string> taken; /* names, by event */
    uint64_t repeats = 0, delivered = 0, counted = 0;

  private:
    /* It repeats its entry until that is answered. */
    struct Actor {
        uint32_t shard = 0;
        std::string entry;
        std::function<void()> then;
        bool busy = false;
    };

    struct repl_fsm open(cluster::Node *n, uint32_t shard) override
    {
        struct storage_fsm_config cfg = {};
        struct repl_fsm fsm = {};
        cfg.shard.v = shard;
        EXPECT_EQ(storage_fsm_new(&cfg, &machines_[n->id][shard]), OK);
        storage_fsm_bind(machines_[n->id][shard], &fsm);
        fsm.moved = [](void *ctx, const uint8_t *prefix) {
            storage_fsm_set_prefix(static_cast<struct storage_fsm *>(ctx), prefix);
        };
        return fsm;
    }

    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override
    {
        storage_fsm_set_prefix(machines_[n->id][shard], prefix);
    }

    void stopped(cluster::Node *n) override
    {
        for (const auto &machine : machines_[n->id]) {
            storage_fsm_free(machine.second);
        }
        machines_.erase(n->id);
    }

    void write(
        Actor *a, uint32_t shard, const Request &r, std::function<void()> then = [] {})
    {
        struct entry_head h = {};
        uint8_t head[ENTRY_HEAD_BYTES];
        h.method = static_cast<uint16_t>(r.method);
        h.level = LEVEL_NOW;
        h.shard.v = shard;
        h.account.v = a == &holder_ || a == &frontend_;
        h.entry_ms = h.issue_ms = wall_ms();
        h.request_id = rng_u128(rng());
        rng_fill(rng(), h.random, sizeof(h.random));
        entry_head_encode(&h, head);
        *a = {shard, std::string(reinterpret_cast<char *>(head), sizeof(head)) + r.op, std::move(then)};
    }

    void submit(Actor *a)
    {
        cluster::Node *n = a->busy || a->entry.empty() ? nullptr : leader_of(a->shard);
        if (n == nullptr) {
            return;
        }
        cluster::Proposal p;
        p.shard = a->shard;
        p.data = a->entry;
        p.body = a == &frontend_ ? mail_.raw : "";
        p.done = [a](enum err status, const std::string &result) {
            a->busy = false;
            if (status == OK) {
                const enum err e = err_from_wire(get_le32(reinterpret_cast<const uint8_t *>(result.data())));
                const Actor answered = std::exchange(*a, {});
                EXPECT_TRUE(e == OK || e == ERR_LOCKED) << err_text(e);
                if (e == OK) {
                    answered.then();
                }
            }
        };
        a->busy = true;
        n->submit(p);
    }

    /* At a node that believes it leads, if there is one. */
    void read(uint32_t shard, const std::function<void(const struct store &)> &use)
    {
        struct store s = {};
        cluster::Node *n = leader_of(shard);
        if (n != nullptr && volume_state_prefix(n->volume, shard_id{shard}, s.prefix) == OK &&
            kv_begin(n->kv, false, &s.t) == OK) {
            use(s);
            kv_abort(s.t);
            arena_reset(&arena_);
        }
    }

    void prepare() override
    {
        Pb__OpAccountCreate create = PB__OP_ACCOUNT_CREATE__INIT;
        Pb__Credentials credentials = PB__CREDENTIALS__INIT;
        create.account = 1;
        create.name = const_cast<char *>("held@a.test");
        create.credentials = &credentials;
        write(&holder_, 1, request_of(METHOD_ACCOUNT_CREATE, create.base), [this] { order(0); });
    }

    void order(size_t step)
    {
        const std::vector<Request> steps = {tenant_set("a"), domain_give("a.test", 1), hook_set("billing")};
        prepared_ = step == steps.size();
        if (!prepared_) {
            write(&adder_, 0, steps[step], [this, step] { order(step + 1); });
        }
    }

    void deliver()
    {
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__Recipient to = PB__RECIPIENT__INIT, *recipients = &to;
        to.account = op.n_recipients = 1;
        body.size = static_cast<uint32_t>(mail_.raw.size());
        op.recipients = &recipients;
        op.body = &body;
        op.record = shard_test::bin(mail_.record);
        write(&frontend_, 1, request_of(METHOD_DELIVER, op.base), [this] { delivered++; });
    }

    void records_sum(const struct store &s)
    {
        Pb__ReadUsageRecords all = PB__READ_USAGE_RECORDS__INIT;
        Pb__ReadUsageRecordsResult page;
        all.last_day = UINT32_MAX;
        ASSERT_EQ(OK, dir_usage_read(&s, &all, &arena_, &page));
        counted = 0;
        for (size_t i = 0; i < page.n_records; i++) {
            counted += page.records[i]->mail_in;
        }
    }

    bool forgets()
    {
        return !quiet() && chance(15);
    }

    void change()
    {
        if (adder_.entry.empty() && per_min(200)) {
            const std::string name = std::to_string(now()) + "@a.test";
            write(&adder_, 0, user_add(name), [this, name] { changed.insert(name); });
        }
        if (frontend_.entry.empty() && per_min(400)) {
            deliver();
        }
        if (holder_.entry.empty() && per_min(200)) {
            write(&holder_, 1, account_hold(1), [this] {
                changed.insert("held@a.test");
                write(&holder_, 1, account_hold(1, false));
            });
        }
    }

    void collect(const struct store &s)
    {
        uint64_t end;
        uint64_t counts = 0;
        const enum outbox_kind kind = chance(50) ? OUTBOX_EVENTS : OUTBOX_MAIL_COUNTS;
        const Request add = outbox_events(s, &end, kind);
        EXPECT_EQ(OK, mail_counts_waiting(&s, &counts));
        if (counts > 0 && chance(30)) {
            write(&collector_, 1, {METHOD_MAIL_COUNTS_CLOSE, ""});
        } else if (end != 0) {
            write(&collector_, 0, add, [this, end, kind] {
                if (!forgets()) {
                    write(&collector_, 1, events_drop(0, end, kind));
                }
            });
        }
    }

    void post(uint64_t sender, uint64_t hook, const Delivered &d)
    {
        const bool takes = chance(80);
        if (takes) {
            repeats += !taken.emplace(d.id, d.name).second;
        }
        Request report = hook_attempt(hook, d.id, d.version, takes ? 200 : 500, 300);
        report.op += hook_lease(hook, sender, 0).op;
        if (!forgets()) {
            write(&senders_[sender], 0, report);
        }
    }

    void poll(uint64_t sender, const struct store &s)
    {
        struct webhooks all;
        Pb__WebhookDelivery *first;
        ASSERT_EQ(OK, webhooks_status(&s, wall_ms(), &arena_, &all));
        if (all.n == 0 || !all.at[0]->due) {
            return;
        }
        const uint64_t hook = all.at[0]->id;
        ASSERT_EQ(OK, webhook_delivery_first(&s, hook, WEBHOOK_WAITING, &arena_, &first));
        write(&senders_[sender], 0, hook_lease(hook, sender, 200), [this, sender, hook, d = Delivered(*first)] {
            if (!forgets()) {
                post(sender, hook, d);
            }
        });
    }

    void clients() override
    {
        if (prepared_ && !quiet()) {
            change();
        }
        if (prepared_ && collector_.entry.empty() && chance(3)) {
            read(1, [this](const struct store &s) { collect(s); });
        }
        for (uint64_t sender : {0, 1}) {
            if (prepared_ && senders_[sender].entry.empty() && chance(3)) {
                read(0, [this, sender](const struct store &s) { poll(sender, s); });
            }
        }
        for (Actor *a : actors_) {
            submit(a);
        }
    }

    bool idle() override
    {
        uint64_t end = 1, counts_end = 1, counts = 1;
        struct webhooks all;
        bool sent = false;
        read(1, [&](const struct store &s) {
            outbox_events(s, &end);
            outbox_events(s, &counts_end, OUTBOX_MAIL_COUNTS);
            EXPECT_EQ(OK, mail_counts_waiting(&s, &counts));
        });
        read(0, [&](const struct store &s) {
            sent = webhooks_get(&s, &arena_, &all) == OK && all.n == 1 && all.at[0]->waiting == 0;
            records_sum(s);
        });
        return end + counts_end + counts == 0 && sent &&
               std::all_of(actors_.begin(), actors_.end(), [](Actor *a) { return a->entry.empty(); });
    }

    void check_rows(cluster::Node *n, struct kv_txn *t, bool) override
    {
        struct check_config cfg = {};
        cfg.finding = [](void *, const struct check_finding *f) { ADD_FAILURE() << f->what; };
        for (uint32_t shard : {0, 1}) {
            struct check_totals totals = {};
            uint8_t prefix[STORE_PREFIX_BYTES];
            struct repl_meta meta;
            if (volume_state_prefix(n->volume, shard_id{shard}, prefix) == OK &&
                log_meta_get(t, get_be32(prefix), &meta) == OK && meta.applied > 0) {
                cfg.applied_index = meta.applied;
                EXPECT_EQ(OK, storage_check(t, prefix, &cfg, &totals));
            }
        }
    }

    std::map<uint64_t, std::map<uint32_t, struct storage_fsm *>> machines_; /* by node and shard */
    const shard_test::Mail mail_ = shard_test::simple_mail(1);
    Actor adder_, frontend_, holder_, collector_, senders_[2];
    const std::vector<Actor *> actors_ = {&adder_, &frontend_, &holder_, &collector_, &senders_[0], &senders_[1]};
    struct arena arena_;
    bool prepared_ = false;
};

TEST(DirectorySim, EachChangeReachesTheWebhookUnderOneIdAndEachMessageIsCountedOnce)
{
    const char *asked = getenv("PB_SIM_SEEDS");
    const uint64_t seeds = asked != nullptr ? std::stoull(asked) : 2;
    uint64_t events = 0, messages = 0, repeats = 0, elections = 0;
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        cluster::Options o = names::faults(seed);
        o.shards = 2;
        o.transfer_per_min = 60;
        Billing w(seed, o);
        w.run();
        std::multiset<std::string> told;
        for (const auto &event : w.taken) {
            told.insert(event.second);
        }
        EXPECT_EQ(w.changed, told);
        EXPECT_EQ(w.delivered, w.counted);
        messages += w.counted;
        events += told.size();
        repeats += w.repeats;
        elections += w.counts.elections;
    }
    std::cout << events << " events, " << repeats << " repeats, " << elections << " elections\n";
    EXPECT_GT(events, 20 * seeds);
    EXPECT_GT(messages, 20 * seeds);
    EXPECT_GT(repeats, 0u);
    EXPECT_GT(elections, 4 * seeds);
}

} // namespace
