#include "sending.h"

#include "scheduler.h"
#include "relay.h"

namespace sending
{

constexpr uint64_t WIND_UP_STEP_MS = 500;

Options with_refusals(Options o)
{
    o.refusals = o.full_mailboxes = o.delivery_percent > 0;
    return o;
}

Sending::Sending(uint64_t seed, const Options &o) : Post(seed, with_refusals(o)), queue(o), schedulers_(o.nodes)
{
    checker.notices_may_expire = has_long_time();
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
    travel(caller, node, [=, this] {
        if (schedulers_[node - 1] != nullptr) {
            schedulers_[node - 1]->take(request,
                                        [=, this](const post::Answer &a) { travel(caller, node, [=] { reply(a); }); });
        }
    });
}

/* One outside the directory, which has no queue. */
post::Account *Sending::some_account()
{
    uint64_t shard = 1 + below(first_shards - 1);
    return accounts_.at(1 + shard + first_shards * below(queue.accounts)).get();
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
        full_account_.boxes = accounts_.at(2)->boxes;
    };
    start(c);
}

void Sending::prepare()
{
    Post::prepare();
    start_relays();
}

void Sending::start_relays()
{
    operator_ = add_caller();
    if (queue.delivery_percent > 0 && queue.grow_per_min == 0) { /* a split would move it */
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
    (void)latest_wall_ms(); /* before a clock jumps back */
}

uint64_t Sending::latest_wall_ms()
{
    for (auto &n : nodes) {
        latest_wall_ms_ = std::max(latest_wall_ms_, n->clock.wall_ms);
    }
    return latest_wall_ms_;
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

void Sending::kill_relays()
{
    relays_run_ = false;
    for (auto &relay : relays_) {
        relay = relay->die();
    }
}

void Sending::start_queue()
{
    relays_run_ = true;
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        set_switch(shard, 0, false);
    }
}

void Sending::clients()
{
    Post::clients();
    run_queue();
}

void Sending::run_queue()
{
    for (auto &d : schedulers_) {
        if (d != nullptr) {
            d->tick();
        }
    }
    for (auto &relay : relays_) {
        if (!relays_run_) {
            break;
        }
        if (!quiet()) {
            relay_faults(&relay);
        }
        if (now() % RELAY_TICK_MS == 0) {
            relay->tick();
        }
    }
    if (!quiet()) {
        drained_ = false;
        storage_faults();
        if (per_min(queue.command_per_min)) {
            command();
        }
        if (has_long_time() && now() % WIND_UP_STEP_MS == 0) {
            see_undeliverable();
        }
    } else if (operator_ != nullptr && now() % WIND_UP_STEP_MS == 0) {
        wind_up();
    }
}

/* --- long time --- */

void Sending::check_not_early()
{
    const uint64_t latest_ms = latest_wall_ms();
    for (const auto &[id, a] : accounts_) {
        if (queue.scheduled_percent == 0 || where(*a, nullptr) == 0) {
            continue;
        }
        read_inbox(*a, last_uids_[id], [&, account = id](uint32_t uid, const std::string &text) {
            checker.check_not_early(text, latest_ms);
            last_uids_[account] = uid;
        });
    }
}

void Sending::before_leap()
{
    check_not_early();
    see_undeliverable();
}

void Sending::after_leap(uint64_t ms)
{
    Post::after_leap(ms);
    for (auto &relay : relays_) {
        relay->leap(ms);
    }
    checker.allow_expiry(latest_wall_ms() + post::HOUR_MS - LIFETIME_MS); /* clocks also jump before the next leap */
    faults_ended_at_ = now();
    drained_ = false;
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

void Sending::read_inbox(const post::Account &a, uint32_t after_uid,
                         const std::function<void(uint32_t, const std::string &)> &see)
{
    const Pb__ReadFetch fetch = post::fetch_of_dates(a, "INBOX");
    const post::Answer listed = read_now(a, METHOD_FETCH, &fetch.base);
    ASSERT_EQ(listed.status, OK);
    const post::Listing all = post::listing_of(listed);
    for (auto it = all.upper_bound(after_uid); it != all.end() && !testing::Test::HasFailure(); ++it) {
        Pb__ReadBody body = PB__READ_BODY__INIT;
        body.account = a.id;
        body.mailbox = fetch.mailbox;
        body.uid = it->first;
        body.length = UINT32_MAX;
        const post::Answer r = read_now(a, METHOD_BODY, &body.base);
        ASSERT_EQ(r.status, OK);
        see(body.uid, r.attach);
    }
}

/* Nothing leaves an INBOX. */
void Sending::check_end()
{
    auto count = [this](const post::Account &a) {
        read_inbox(a, 0, [&](uint32_t, const std::string &text) { checker.found(a.id, text); });
    };
    for (const auto &[id, a] : accounts_) {
        count(*a);
    }
    if (messages_to_full_ > 0) {
        count(full_account_);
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
