/* Mail for remote accounts, on the cluster of tests/sim/mail. Each account has a sender, an operator who freezes and
 * switches it, and two relays that do as frontend/relay/local/relay_source.c. A relay dies or stalls at any step, and
 * ends the other's lease as the leader would. Accounts move meanwhile. What is checked:
 *
 *     - each acknowledged message is still queued, or is where its user reads mail: at the source, or after the switch
 *       in what the switch has imported or here
 *     - it is there once, unless a relay has sent it after its lease was ended
 *     - one that is both there and queued is in doubt or leased
 *
 * PB_SIM_SEED and the other variables are those of sim_mail. */
extern "C" {
#include "proto/schema/queue_admin.pb-c.h"
}

#include "../mail/swarm.h"
#include "../storage/wire.h"
#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/queue/source_mail_requests.h"

namespace
{

using import_requests::Request;
using import_requests::Run;
using post::Answer;
using post::Device;
using post::env;
using queue_requests::Deferral;
using queue_requests::Ref;

#ifdef PB_SANITIZE_address
constexpr uint64_t SOURCE_MAIL_SEEDS = 2;
#else
constexpr uint64_t SOURCE_MAIL_SEEDS = 20;
#endif

enum Role { SENDER, OPERATOR, FIRST_RELAY, SECOND_RELAY, ROLES };

/* What has become of one account's messages, by their markers. */
struct Mailbox {
    std::set<uint64_t> sent, acknowledged;
    std::multiset<uint64_t> at_source, imported;
    std::set<std::pair<uint64_t, uint32_t>> ended; /* leases that may have lapsed, with their attempt */
    std::set<uint64_t> sent_late;
};

struct Attempt {
    Device *relay;
    Mailbox *mailbox;
    Ref ref;
    uint64_t marker;
    bool in_doubt;
};

Request account_request(uint64_t account)
{
    Pb__ReadAccount op = PB__READ_ACCOUNT__INIT;
    op.account = account;
    return {METHOD_ACCOUNT, mail::pack(&op.base)};
}

Request queue_request(uint64_t account)
{
    Pb__ReadQueueList op = PB__READ_QUEUE_LIST__INIT;
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    filter.account = account;
    op.filter = &filter;
    return {METHOD_QUEUE_LIST, mail::pack(&op.base)};
}

uint64_t marker_of(const Pb__QueueParcel &p)
{
    return std::stoull(p.rcpts[0]->address);
}

class Passing : public post::Post
{
  public:
    using Post::Post;
    ~Passing() override
    {
        close();
    }

  private:
    std::map<uint64_t, Mailbox> mailboxes_;

    /* After a failure the device rests. */
    void ask(Device *d, const Request &r, std::function<void(const Answer &)> then)
    {
        const Pb__ReadMoves empty = PB__READ_MOVES__INIT;
        post::CallRef c = call(d, r.method, &empty.base);
        c->op = r.op;
        c->body = r.body;
        c->stays = r.method == METHOD_DELIVER || r.method == METHOD_SEND;
        c->done = [this, d, then = std::move(then)](const Answer &a, post::Span) {
            a.status == OK ? then(a) : rest(d);
        };
        start(c);
    }

    void finish_with(Device *d, const Request &r)
    {
        ask(d, r, [this, d](const Answer &) { rest(d); });
    }

    void rest(Device *d)
    {
        d->busy = false;
        d->next_at = now() + below(d->number % ROLES >= FIRST_RELAY ? 50 : post.pause_ms);
    }

    const post::Mail &content(uint64_t marker)
    {
        return ledger.mail(marker, 200 + marker * 37 % 900);
    }

    void prepare() override
    {
        Post::prepare();
        for (auto &[id, a] : accounts_) {
            finish_with(devices_[(id - 1) * ROLES].get(), Run(id).set_source("old"));
        }
        for (int i = 0; i < 600 && !calls_.empty(); i++) {
            step_ms(100);
        }
    }

    /* --- the sender --- */

    void send(Device *d)
    {
        const uint64_t marker = next_marker_++;
        const post::Mail &m = content(marker);
        outcome_requests::Delivery delivery;
        delivery.outcomes = false;
        for (auto &[id, a] : accounts_) {
            const uint32_t shard = believed(*d, *a);
            if (a.get() == d->account || chance(20)) {
                delivery.to.push_back(
                    {id, {}, {}, shard == believed(*d, *d->account) ? 0 : shard, std::to_string(marker) + "@sim.test"});
                mailboxes_[id].sent.insert(marker);
            }
        }
        const Request r = {METHOD_DELIVER, outcome_requests::delivery_op(delivery, m.body.size(), m.record), m.body};
        ask(d, r, [this, d, marker, to = delivery.to](const Answer &) {
            for (const auto &recipient : to) {
                mailboxes_[recipient.account].acknowledged.insert(marker);
            }
            rest(d);
        });
    }

    /* --- the operator --- */

    void await_deliveries(Device *d, const Run &run, const Request &r, unsigned polls)
    {
        ask(d, r, [=, this](const Answer &a) {
            const mail::Msg<Pb__OpRemoteSetResult> frozen(&pb__op_remote_set_result__descriptor, a.meta);
            happened["holds during a delivery"] += frozen->deliveries > 0;
            if (!frozen->remote->remote || polls == 0 || now() < post.ms / 2 || quiet()) {
                return later(below(300), [=, this] { finish_with(d, run.release()); });
            }
            if (frozen->deliveries > 0) {
                return later(100, [=, this] { await_deliveries(d, run, run.renew(), polls - 1); });
            }
            Mailbox &m = mailboxes_[run.account];
            m.imported = m.at_source;
            later(below(1000), [=, this] { finish_with(d, run.make_local()); });
        });
    }

    void operate(Device *d)
    {
        const Run run(d->account->id, stamp());
        if (!chance(15)) {
            return rest(d);
        }
        await_deliveries(d, run, run.freeze(), 30);
    }

    /* --- a relay --- */

    void report(const Attempt &t, const queue_requests::Report &r)
    {
        finish_with(t.relay, {METHOD_QUEUE_REPORT, queue_requests::report_op(r)});
    }

    void defer(const Attempt &t, Deferral kind)
    {
        finish_with(t.relay, {METHOD_QUEUE_REPORT, queue_requests::deferral_op(t.ref, kind, 100)});
    }

    void report_delivered(const Attempt &t)
    {
        report(t, {t.ref, {{queue_requests::kDelivered, {0}}}});
    }

    void send_dot(const Attempt &t)
    {
        t.mailbox->at_source.insert(t.marker);
        happened["deliveries to the source"]++;
        if (t.mailbox->ended.count({t.marker, t.ref.attempt}) > 0) {
            t.mailbox->sent_late.insert(t.marker);
            happened["dots after the lease"]++;
        }
        if (chance(10)) {
            return rest(t.relay);
        }
        chance(10) ? defer(t, Deferral::kInDoubt) : report_delivered(t);
    }

    void deliver(const Attempt &t, const Pb__Remote &account)
    {
        if (account.frozen) {
            return report(t, {t.ref, {}, PB__QUEUE_RESULT__WHAT__RELEASE, 100});
        }
        if (t.in_doubt && (account.remote ? t.mailbox->at_source : t.mailbox->imported).count(t.marker) > 0) {
            happened["messages that were found"]++;
            return report_delivered(t);
        }
        if (!account.remote) {
            const post::Mail &m = content(t.marker);
            const queue_requests::Send here = {{}, {{t.ref.account, std::to_string(t.marker) + "@sim.test"}}, {t.ref}};
            happened["deliveries after the switch"]++;
            return finish_with(t.relay, {METHOD_SEND, queue_requests::send_op(here, m.body, m.record), m.body});
        }
        if (chance(15)) {
            return defer(t, chance(50) ? Deferral::kPassable : Deferral::kAll);
        }
        later(chance(20) ? below(2000) : below(20), [this, t] { chance(5) ? rest(t.relay) : send_dot(t); });
    }

    void lease(Attempt t)
    {
        ask(t.relay, {METHOD_QUEUE_BEGIN, queue_requests::begin_op({t.ref})}, [this, t](const Answer &a) mutable {
            if (mail::Msg<Pb__OpQueueBeginResult>(&pb__op_queue_begin_result__descriptor, a.meta)->taken.data[0] == 0) {
                return rest(t.relay);
            }
            t.ref.attempt++;
            ask(t.relay, account_request(t.ref.account),
                [this, t](const Answer &r) { deliver(t, *mail::unpack<Pb__ReadAccountResult>(r.meta)->remote); });
        });
    }

    void take_work(Device *d, const Answer &listed)
    {
        const mail::Msg<Pb__ReadQueueListResult> queue(&pb__read_queue_list_result__descriptor, listed.meta);
        for (size_t i = 0; i < queue->n_items; i++) {
            const Pb__QueueItem &item = *queue->items[i];
            const Ref ref = {item.ref->account, item.ref->email, item.ref->parcel, item.ref->attempt};
            const Attempt t = {d, &mailboxes_[ref.account], ref, marker_of(*item.parcel), item.parcel->in_doubt != 0};
            if (item.state == PB__QUEUE_ITEM__STATE__SENDING && chance(10)) {
                t.mailbox->ended.insert({t.marker, ref.attempt});
                return report(t, {ref, {}, PB__QUEUE_RESULT__WHAT__LAPSED, 0, item.due_ms});
            }
            if (item.state != PB__QUEUE_ITEM__STATE__SENDING && item.held[0] == '\0') {
                return lease(t);
            }
        }
        rest(d);
    }

    void use(Device *d) override
    {
        d->busy = true;
        if (d->number % ROLES == SENDER) {
            return send(d);
        }
        if (d->number % ROLES == OPERATOR) {
            return operate(d);
        }
        ask(d, account_request(d->account->id),
            [this, d](const Answer &) { /* it finds an account that has moved */
                                        ask(d, queue_request(d->account->id),
                                            [this, d](const Answer &a) { take_work(d, a); });
            });
    }

    /* --- the end --- */

    Answer read_now(const post::Account &a, const Request &r)
    {
        post::Call c;
        Answer got;
        c.shard = where(a, nullptr);
        c.method = r.method;
        c.account = a.id;
        c.op = r.op;
        EXPECT_EQ(read(leader_of(c.shard), c, &got), OK);
        return got;
    }

    std::multiset<uint64_t> stored_here(const post::Account &a)
    {
        std::multiset<uint64_t> markers;
        Pb__ReadSelect select = PB__READ_SELECT__INIT;
        select.account = a.id;
        select.name = const_cast<char *>("INBOX");
        auto inbox = mail::unpack<Pb__ReadSelectResult>(read_now(a, {METHOD_SELECT, mail::pack(&select.base)}).meta);
        Pb__ReadBody body = PB__READ_BODY__INIT;
        body.account = a.id;
        body.mailbox = inbox->info->mailbox;
        body.length = UINT32_MAX;
        for (body.uid = 1; body.uid < inbox->info->uidnext; body.uid++) {
            const std::string octets = read_now(a, {METHOD_BODY, mail::pack(&body.base)}).attach;
            for (uint64_t marker : mailboxes_[a.id].sent) {
                if (content(marker).body == octets) {
                    markers.insert(marker);
                }
            }
        }
        EXPECT_EQ(markers.size(), inbox->info->messages);
        return markers;
    }

    void check_account(const post::Account &a)
    {
        const Mailbox &m = mailboxes_[a.id];
        auto state = mail::unpack<Pb__ReadAccountResult>(read_now(a, account_request(a.id)).meta);
        ASSERT_NE(state->remote, nullptr);
        std::multiset<uint64_t> visible = stored_here(a), queued;
        EXPECT_TRUE(visible.empty() || !state->remote->remote) << "a remote account has stored mail";
        const std::multiset<uint64_t> &old = state->remote->remote ? m.at_source : m.imported;
        visible.insert(old.begin(), old.end());
        each_parcel(where(a, nullptr), a.id, [&](const struct parcel_row &row, const Pb__QueueParcel &p) {
            const uint64_t marker = marker_of(p);
            queued.insert(marker);
            EXPECT_TRUE(visible.count(marker) == 0 || p.in_doubt || row.state == PARCEL_LEASED)
                << "message " << marker << " would be sent again";
        });
        for (uint64_t marker : m.sent) {
            EXPECT_TRUE(m.acknowledged.count(marker) == 0 || visible.count(marker) + queued.count(marker) > 0)
                << "message " << marker << " is lost";
            EXPECT_TRUE(queued.count(marker) <= 1 && (visible.count(marker) <= 1 || m.sent_late.count(marker) > 0))
                << "message " << marker << " is there twice";
        }
    }

    void check_end() override
    {
        for (auto &[id, a] : accounts_) {
            SCOPED_TRACE("account " + std::to_string(id));
            check_account(*a);
        }
    }
};

/* The first seed has a high load and few faults, so that it shows all that the workload does. */
post::PostOptions source_mail_options(uint64_t seed)
{
    post::PostOptions o = seed % 8 == 1 ? post::fierce(seed) : post::swarm(seed);
    o.shards = 3;
    o.first_shard = 1; /* the directory has no queue */
    o.accounts = 1;
    o.devices = ROLES;
    o.handoffs = true;
    o.pause_ms = 500;
    o.converge_ms = 240000;
    o.packed_from_ms = 0;
    o.move_per_min = seed % 2 == 1 ? 30 : 0;
    o.ms = env("PB_SIM_MS", 16000);
    if (seed % 8 == 1) {
        o.crash_per_min = o.transfer_per_min = 10;
    }
    return o;
}

TEST(SourceMailSim, MailForARemoteAccountArrivesOnceWhenItIsSwitched)
{
    std::map<std::string, uint64_t> happened;
    const uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", SOURCE_MAIL_SEEDS));
    const uint64_t first = env("PB_SIM_SEED", env("PB_SIM_FROM", 1));
    for (uint64_t seed = first; seed <= last && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        Passing w(seed, source_mail_options(seed));
        w.run();
        for (const auto &[what, n] : w.happened) {
            happened[what] += n;
        }
    }
    for (const char *what : {"deliveries to the source", "dots after the lease", "messages that were found",
                             "holds during a delivery", "deliveries after the switch"}) {
        printf("%s: %llu\n", what, static_cast<unsigned long long>(happened[what]));
        EXPECT_TRUE(first != 1 || happened[what] > 0) << what;
    }
}

} // namespace
