#include "sending.h"

#include "scheduler.h"
#include "relay.h"

namespace sending
{

constexpr uint64_t WIND_UP_STEP_MS = 500;

static Options with_refusals(Options o)
{
    o.refusals = o.full_mailboxes = o.delivery_percent > 0;
    return o;
}

Sending::Sending(uint64_t seed, const Options &o) : Post(seed, with_refusals(o)), queue(o), schedulers_(o.nodes)
{
}

Sending::~Sending()
{
    close();
}

void Sending::trace(const std::string &what) const
{
    if (options.trace) {
        printf("%llu %s\n", static_cast<unsigned long long>(now()), what.c_str());
    }
}

/* --- nodes --- */

void Sending::opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix)
{
    Post::opened(n, shard, prefix);
    if (shard == 0) {
        schedulers_[n->id - 1] = std::make_shared<Scheduler>(this, n);
    }
}

void Sending::stopped(cluster::Node *n)
{
    schedulers_[n->id - 1] = nullptr;
    Post::stopped(n);
}

void Sending::turned(cluster::Node *n)
{
    Post::turned(n);
    schedulers_[n->id - 1]->turned();
}

/* --- calls --- */

/* A frontend without a user: a relay, or the operator's ctl. */
post::Device *Sending::add_caller()
{
    auto d = std::make_unique<post::Device>();
    d->number = devices_.size();
    d->account = &no_account_;
    d->busy = true;
    devices_.push_back(std::move(d));
    return devices_.back().get();
}

post::CallRef Sending::call_at(post::Device *d, uint32_t shard, uint64_t account, enum method m,
                               const ProtobufCMessage *op)
{
    post::CallRef c = call(d, m, op);
    c->shard = shard;
    c->account = account;
    return c;
}

/* One way between a caller and a node. */
void Sending::travel(size_t caller, uint64_t node, std::function<void()> arrive)
{
    if (is_cut(caller, node) || (!quiet() && chance(queue.call_loss_percent))) {
        return;
    }
    bool late = !quiet() && chance(queue.call_late_percent);
    later(1 + below(late ? queue.lease_ms : queue.call_delay_ms), std::move(arrive));
}

void Sending::take(size_t caller, uint64_t node, const std::string &request, const Reply &reply)
{
    travel(caller, node, [=] {
        if (schedulers_[node - 1] != nullptr) {
            schedulers_[node - 1]->take(request,
                                        [=](const post::Answer &a) { travel(caller, node, [=] { reply(a); }); });
        }
    });
}

/* One outside the directory, which has no queue. */
post::Account *Sending::some_account()
{
    uint64_t shard = 1 + below(options.shards - 1);
    return accounts_.at(1 + shard + options.shards * below(queue.accounts)).get();
}

/* --- time --- */

void Sending::make_full_account()
{
    std::string name = address_of(FULL_ACCOUNT);
    Pb__OpAccountCreate op = PB__OP_ACCOUNT_CREATE__INIT;
    op.account = FULL_ACCOUNT;
    op.name = name.data();
    op.quota_messages = 1;
    post::CallRef c = call_at(operator_, 1, FULL_ACCOUNT, METHOD_ACCOUNT_CREATE, &op.base);
    c->deadline = UINT64_MAX;
    c->done = [this](const post::Answer &a, post::Span) {
        EXPECT_EQ(a.status, OK);
        full_account_.id = FULL_ACCOUNT;
        full_account_.shard = 1;
        full_account_.named = accounts_.at(2)->named;
    };
    start(c);
}

void Sending::prepare()
{
    Post::prepare();
    operator_ = add_caller();
    if (queue.delivery_percent > 0) {
        make_full_account();
    }
    for (unsigned i = 0; i < queue.relays; i++) {
        relays_.push_back(std::make_unique<Relay>(this, add_caller()));
    }
}

void Sending::storage_faults()
{
    if (per_min(queue.hang_per_min) && now() >= hang_until_) {
        hang_until_ = now() + queue.lease_ms + below(3 * queue.lease_ms);
        trace("all disks hang until " + std::to_string(hang_until_));
        overloaded_until_ = chance(50) ? hang_until_ : 0; /* else renewals wait in line, ahead of the lease watch */
        for (auto &n : nodes) {
            n->busy_until = hang_until_;
        }
    }
    if (per_min(queue.drain_per_min)) {
        if (const auto &d = schedulers_[below(nodes.size())]) {
            d->drain();
        }
    }
    for (auto &n : nodes) {
        latest_wall_ms_ = std::max(latest_wall_ms_, n->clock.wall_ms);
    }
}

void Sending::relay_faults(std::unique_ptr<Relay> *relay)
{
    if (per_min(queue.relay_death_per_min)) {
        happened["relays killed"]++;
        *relay = (*relay)->die();
    }
    if (queue.relay_misnamed_per_min > 0 && per_min(queue.relay_misnamed_per_min)) {
        relays_[below(relays_.size())]->misname(**relay);
    }
    if (per_min(queue.relay_stall_per_min)) {
        (*relay)->stall(now() + below(2 * queue.lease_ms));
    }
    if (per_min(queue.relay_cut_per_min)) {
        uint64_t until = now() + below(2 * queue.lease_ms);
        for (auto &n : nodes) {
            if (chance(70)) {
                (*relay)->cut(n->id, until);
            }
        }
    }
}

void Sending::clients()
{
    Post::clients();
    for (auto &d : schedulers_) {
        if (d != nullptr) {
            d->tick();
        }
    }
    for (auto &relay : relays_) {
        if (!quiet()) {
            relay_faults(&relay);
        }
        if (now() % RELAY_TICK_MS == 0) {
            relay->tick();
        }
    }
    if (!quiet()) {
        storage_faults();
        if (per_min(queue.command_per_min)) {
            command();
        }
    } else if (operator_ != nullptr && now() % WIND_UP_STEP_MS == 0) {
        wind_up();
    }
}

/* --- the end --- */

bool Sending::idle()
{
    return Post::idle() && (operator_ == nullptr || (drained_ && is_empty()));
}

post::Answer Sending::read_now(const post::Account &a, enum method m, const ProtobufCMessage *op)
{
    post::CallRef c = call_at(operator_, where(a, nullptr), a.id, m, op);
    post::Answer answer;
    answer.status = read(leader_of(c->shard), *c, &answer);
    return answer;
}

/* Nothing leaves an INBOX. */
void Sending::read_inbox(const post::Account &a)
{
    Pb__ReadBody body = PB__READ_BODY__INIT;
    body.account = a.id;
    body.mailbox = a.named.at("INBOX");
    body.length = UINT32_MAX;
    for (body.uid = 1; !testing::Test::HasFailure(); body.uid++) {
        post::Answer r = read_now(a, METHOD_BODY, &body.base);
        if (r.status == ERR_EXPUNGED) {
            return;
        }
        ASSERT_EQ(r.status, OK);
        checker.found(a.id, r.attach);
    }
}

void Sending::check_end()
{
    for (const auto &[id, a] : accounts_) {
        read_inbox(*a);
    }
    if (messages_to_full_ > 0) {
        read_inbox(full_account_);
    }
    checker.check_end(&happened);
    for (const auto &[address, f] : checker.recipients) {
        happened["first copies half a lease late"] += f.first_copy_at > f.submission->sent_at + queue.lease_ms / 2;
    }
    happened["nodes killed"] = counts.crashes;
    happened["elections"] = counts.elections;
    happened["backups restored"] = counts.backups;
}

} // namespace sending
