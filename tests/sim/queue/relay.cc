#include "relay.h"

#include <algorithm>
#include <utility>

extern "C" {
#include "proto/base/minmax.h"
}

namespace sending
{

constexpr size_t CREDIT = 200;
constexpr uint32_t SITE_CREDIT = 40;
constexpr uint64_t CALL_MS = 2000;
constexpr uint64_t PAUSE_MS = 100; /* after a call that did not get through */
constexpr uint64_t REMOTE_MS = 40;
constexpr uint64_t RETRY_MS = 3000;

Relay::Relay(Sending *world, post::Device *caller)
    : device(caller), w_(world), id_(rng_u64(world->rng()) | 1), polls_(world->nodes.size()),
      report_at_(world->holders.size()), reports_(world->holders.size())
{
    queue_orphans_init(&orphans_);
}

Relay::~Relay()
{
    queue_orphans_fini(&orphans_);
}

void Relay::tick()
{
    count_time_away();
    if (w_->now() < stalled_until_) {
        return;
    }
    for (const auto &answered : std::exchange(*inbox_, {})) {
        answered();
    }
    attempts_.remove_if([](const AttemptRef &a) { return a->stage == Stage::DONE; });
    for (const AttemptRef &a : attempts_) {
        advance(a);
    }
    for (uint32_t shard = 1; shard < report_at_.size() && !attempts_.empty(); shard++) {
        if (w_->now() >= report_at_[shard]) {
            report(shard);
        }
    }
    for (uint64_t node = 1; node <= polls_.size() && !w_->drained_; node++) {
        if (w_->now() >= polls_[node - 1].next_at) {
            poll(node);
        }
    }
}

/* `then` runs in a later tick, and never once the relay is dead. */
Sending::Reply Relay::through_inbox(const Sending::Reply &then)
{
    return [inbox = inbox_, then](const post::Answer &a) { inbox->push_back([then, a] { then(a); }); };
}

void Relay::start(const post::CallRef &c, const Sending::Reply &then)
{
    c->deadline = w_->now() + CALL_MS;
    c->done = [reply = through_inbox(then)](const post::Answer &a, post::Span) { reply(a); };
    w_->start(c);
}

/* --- faults --- */

std::unique_ptr<Relay> Relay::die()
{
    for (const AttemptRef &a : attempts_) {
        a->faults->relay_died = true;
        for (size_t i = 0; i < a->work->parcel->n_rcpts && a->verdicts.empty(); i++) {
            RecipientStatus &f = w_->checker.recipients.at(a->work->parcel->rcpts[i]->address);
            f.relay_died_at = w_->now();
            f.last_attempt = a->work->ref->attempt;
        }
    }
    for (const post::CallRef &c : w_->calls_) {
        c->finished |= c->device == device->number;
    }
    auto next = std::make_unique<Relay>(w_, device);
    bool proven = static_cast<int>(id_ / 2 % 100) < w_->queue.proof_percent && dead_.size() < QUEUE_DEAD_RELAYS_MAX;
    next->dead_ = dead_;
    if (proven) {
        next->dead_.push_back(id_);
    }
    for (const AttemptRef &a : attempts_) {
        bool delivered = std::count(a->verdicts.begin(), a->verdicts.end(), PB__QUEUE_OUTCOME__RESULT__DELIVERED) > 0;
        if (a->stage != Stage::REPORTING || !delivered) {
            continue;
        }
        if (!a->inherited) { /* a leader's clock may run fast */
            a->faults->no_copy_until = u64_minus(a->lease.asked_ms + a->lease.lease_ms * 9 / 10, a->lease.age_ms);
        }
        if (a->inherited || (proven && a->holder == id_)) {
            next->inherit(*a);
        }
    }
    return next;
}

void Relay::inherit(const Attempt &a)
{
    w_->happened["deliveries in lock files"]++;
    attempts_.push_back(std::make_shared<Attempt>(a));
    attempts_.back()->inherited = attempts_.back()->unconfirmed = true;
}

void Relay::misname(const Relay &other)
{
    if (dead_.size() < QUEUE_DEAD_RELAYS_MAX) {
        dead_.push_back(other.id_);
    }
}

void Relay::stall(uint64_t until)
{
    stalled_until_ = std::max(stalled_until_, until);
    for (uint64_t node = 1; node <= polls_.size(); node++) {
        cut(node, stalled_until_); /* or its calls would go on with their attempts */
    }
}

void Relay::leap(uint64_t ms)
{
    for (const AttemptRef &a : attempts_) {
        set_away(a.get(), a->away_ms + ms);
    }
}

void Relay::cut(uint64_t node, uint64_t until)
{
    w_->cut_[{device->number, node}] = until;
}

/* A shard without a leader counts only once the account has left it: else nobody can end the lease either. */
void Relay::count_time_away()
{
    for (uint32_t shard = 1; shard < report_at_.size() && !attempts_.empty(); shard++) {
        const cluster::Node *leader = w_->leader_of(shard);
        bool away = w_->now() < stalled_until_ || (leader != nullptr && w_->is_cut(device->number, leader->id));
        if (!away && leader != nullptr) {
            continue;
        }
        for (const AttemptRef &a : attempts_) {
            if (a->shard == shard && (away || has_moved(*a))) {
                a->faults->old_shard_down |= !away;
                set_away(a.get(), a->away_ms + RELAY_TICK_MS);
            }
        }
    }
}

bool Relay::has_moved(const Attempt &a) const
{
    uint64_t account = a.work->ref->account;
    uint32_t home = account == 0 || w_->queue.move_per_min == 0 ? 0 : w_->where(*w_->accounts_.at(account), nullptr);
    return home != 0 && home != a.shard;
}

void Relay::set_away(Attempt *a, uint64_t ms) const
{
    a->away_ms = ms;
    a->faults->relay_away = ms >= (w_->queue.pods ? QUEUE_POD_LEASE_MS - QUEUE_POD_DOT_MS : w_->queue.lease_ms * 2 / 5);
}

/* --- taking work --- */

std::string Relay::take_request(const Poll &poll) const
{
    std::map<uint64_t, uint32_t> used;
    for (const AttemptRef &a : attempts_) {
        used[a->work->parcel->site]++;
    }
    if (!w_->quiet()) {
        used[site_of(BLOCKED_DOMAIN)] = SITE_CREDIT;
    }
    Parts parts;
    std::vector<Pb__QueueCredit *> credits;
    for (const auto &[site, n] : used) {
        credits.push_back(parts.keep<Pb__QueueCredit>(PB__QUEUE_CREDIT__INIT));
        credits.back()->site = site;
        credits.back()->credit = SITE_CREDIT - std::min(n, SITE_CREDIT);
    }
    std::vector<Pb__QueueDeadRelay *> dead;
    for (uint64_t id : dead_) {
        if (std::any_of(attempts_.begin(), attempts_.end(),
                        [id](const AttemptRef &a) { return a->inherited && a->holder == id; })) {
            continue;
        }
        dead.push_back(parts.keep<Pb__QueueDeadRelay>(PB__QUEUE_DEAD_RELAY__INIT));
        dead.back()->relay = id;
    }
    std::vector<Pb__QueueRef *> refs;
    refs.reserve(poll.orphans.size());
    for (const Pb__QueueRef &ref : poll.orphans) {
        refs.push_back(parts.keep<Pb__QueueRef>(ref));
    }
    Pb__QueueLeases orphans = PB__QUEUE_LEASES__INIT;
    orphans.shard = poll.orphans_shard;
    parts.list(&orphans.refs, &orphans.n_refs, refs);
    Pb__ReadQueueTake take = PB__READ_QUEUE_TAKE__INIT;
    Pb__QueueRelayHost host = PB__QUEUE_RELAY_HOST__INIT;
    std::string pod = std::to_string(id_);
    host.name = host.pod_uid = pod.data();
    take.host = w_->queue.pods ? &host : nullptr;
    take.orphans = &orphans;
    take.relay = id_;
    take.last_batch = poll.last_batch;
    take.known_flags = QUEUE_FLAG_FOR_OWNER | QUEUE_FLAG_LOCAL | QUEUE_FLAG_LIST;
    take.credit = static_cast<uint32_t>(CREDIT - std::min(attempts_.size(), CREDIT));
    take.lease_ms = w_->queue.lease_ms;
    take.wait_ms = queue_lease_wait_ms(take.lease_ms);
    parts.list(&take.sites, &take.n_sites, credits);
    parts.list(&take.dead, &take.n_dead, dead);
    return mail::pack(&take.base);
}

void Relay::poll(uint64_t node)
{
    Poll *p = &polls_[node - 1];
    p->asked_at = w_->now();
    p->next_at = w_->now() + queue_lease_wait_ms(w_->queue.lease_ms) + w_->queue.silence_ms;
    w_->take(device->number, node, take_request(*p),
             through_inbox([this, p, holder = id_, asked_at = p->asked_at](const post::Answer &a) {
                 if (p->asked_at == asked_at) { /* else the call has timed out */
                     took(p, holder, a);
                 }
             }));
}

void Relay::change_id()
{
    w_->happened["ids changed"]++;
    id_ = rng_u64(w_->rng()) | 1;
    for (const AttemptRef &a : attempts_) {
        a->faults->relay_misnamed |= !a->verdicts.empty();
        queue_lease_lost(&a->lease);
    }
}

void Relay::answer_questions(Poll *poll, const Pb__QueueLeases &questioned)
{
    poll->orphans_shard = questioned.shard;
    for (size_t i = 0; i < questioned.n_refs; i++) {
        const Pb__QueueRef *ref = questioned.refs[i];
        bool held = std::any_of(attempts_.begin(), attempts_.end(),
                                [ref](const AttemptRef &a) { return queue_ref_eq(a->work->ref, ref); });
        w_->happened[held ? "questioned leases held" : "questioned leases not held"]++;
        if (!held && queue_orphans_add(&orphans_, ref, w_->now(), w_->queue.lease_ms) == OK) {
            poll->orphans.push_back(*ref);
        }
    }
}

void Relay::took(Poll *poll, uint64_t holder, const post::Answer &answer)
{
    if (answer.status == ERR_STALE && holder == id_) {
        change_id();
    }
    if (answer.status != OK) {
        EXPECT_TRUE(answer.status == ERR_UNAVAILABLE ||
                    (answer.status == ERR_STALE && w_->queue.relay_misnamed_per_min > 0))
            << err_name(answer.status);
        poll->next_at = w_->now() + PAUSE_MS;
        return;
    }
    poll->next_at = w_->now();
    poll->orphans.clear();
    auto batch = std::make_shared<const Batch>(&pb__read_queue_take_result__descriptor, answer.meta);
    if (std::exchange(poll->last_batch, (*batch)->batch) == (*batch)->batch) {
        return;
    }
    if ((*batch)->questioned != nullptr) {
        answer_questions(poll, *(*batch)->questioned);
    }
    for (size_t i = 0; i < (*batch)->n_work; i++) {
        auto a = std::make_shared<Attempt>();
        a->batch = batch;
        a->work = (*batch)->work[i];
        a->shard = a->work->shard;
        a->lease = queue_lease_begin(poll->asked_at, a->work->age_ms, w_->queue.lease_ms);
        a->holder = holder;
        bool orphaned = queue_orphans_have(&orphans_, a->work->ref);
        w_->happened["orphaned leases that came after all"] += orphaned;
        if (holder != id_ || orphaned) {
            queue_lease_lost(&a->lease);
        }
        attempts_.push_back(a);
        begin(a);
    }
}

static bool is_notice(const Pb__QueueWork &work)
{
    return work.parcel->site == QUEUE_SITE_NOTICES;
}

void Relay::begin(const AttemptRef &a)
{
    const Pb__QueueWork &work = *a->work;
    a->faults->name = (testing::Message() << work.message->id << " parcel " << work.ref->parcel << " attempt "
                                          << work.ref->attempt << " (account " << work.ref->account << ", shard "
                                          << work.shard << ", caller " << device->number << ", at " << w_->now() << ")")
                          .GetString();
    w_->trace(a->faults->name + " taken");
    a->stage_at = w_->now() + remote_pause();
    if (!is_notice(work) && work.parcel->site != site_of(work.parcel->domain) && !work.rerouted) {
        finish(a.get()); /* the report names the right site */
    } else if (work.body.len == 0) {
        read_body(a);
    } else {
        EXPECT_TRUE(mail::string_of(work.body) == w_->checker.submissions.at(work.message->id).body) << a->faults->name;
    }
}

void Relay::read_body(const AttemptRef &a)
{
    Pb__ReadQueueBody read = PB__READ_QUEUE_BODY__INIT;
    read.account = a->work->ref->account;
    read.email = a->work->ref->email;
    read.length = a->work->size;
    a->stage = Stage::CALLING;
    start(w_->call_at(device, a->shard, read.account, METHOD_QUEUE_BODY, &read.base), [this, a](const post::Answer &r) {
        if (r.status != OK) {
            return finish(a.get());
        }
        EXPECT_TRUE(r.attach == w_->checker.submissions.at(a->work->message->id).body) << a->faults->name;
        a->stage = Stage::TALKING;
    });
}

/* --- sending --- */

uint64_t Relay::remote_pause()
{
    return w_->below(!w_->quiet() && w_->chance(w_->queue.slow_percent) ? 2 * w_->queue.lease_ms : REMOTE_MS);
}

void Relay::advance(const AttemptRef &a)
{
    if (w_->now() < a->stage_at || a->stage == Stage::CALLING || a->stage == Stage::REPORTING) {
        return;
    }
    a->lease.at_dot_in_pod = w_->queue.pods;
    if (is_notice(*a->work)) {
        send_dsn(a); /* also when the lease is over: `settles` must guard it */
    } else if (is_list(*a->work)) {
        expand(a); /* Storage must refuse the steps if the lease is over. */
    } else if (a->stage == Stage::AWAITING_REPLY || queue_lease_is_over(&a->lease, w_->now())) {
        finish(a.get());
    } else if (may_send_dot(*a)) {
        send_dot(a.get());
    } else {
        a->stage_at = w_->now() + PAUSE_MS;
    }
}

bool Relay::may_send_dot(const Attempt &a) const
{
    size_t unreported = 0;
    uint64_t oldest = w_->now();
    for (const AttemptRef &other : attempts_) {
        if (other->stage == Stage::REPORTING && other->shard == a.shard && !other->inherited) {
            unreported++;
            oldest = std::min(oldest, other->stage_at);
        }
    }
    return queue_lease_allows_dot(&a.lease, w_->now()) && queue_reports_allow_dot(unreported, oldest, w_->now());
}

/* The remote server decides anew in each attempt. It has its copy at once, and the relay learns of it later or never.
 */
void Relay::send_dot(Attempt *a)
{
    w_->trace(a->faults->name + " dot");
    a->faults->reply_lost = w_->chance(w_->queue.lost_reply_percent);
    for (size_t i = 0; i < a->work->parcel->n_rcpts; i++) {
        const char *address = a->work->parcel->rcpts[i]->address;
        Pb__QueueOutcome__Result verdict = PB__QUEUE_OUTCOME__RESULT__DEFERRED;
        if (w_->chance(w_->queue.refuse_percent)) {
            w_->checker.recipients.at(address).refused = true;
            verdict = PB__QUEUE_OUTCOME__RESULT__FAILED;
        } else if (w_->quiet() || !w_->chance(w_->queue.defer_percent)) {
            w_->checker.arrived(address, a->faults, w_->now());
            w_->checker.check_not_early(w_->checker.submissions.at(a->work->message->id), w_->latest_wall_ms());
            verdict = a->faults->reply_lost ? verdict : PB__QUEUE_OUTCOME__RESULT__DELIVERED;
        }
        a->verdicts.push_back(verdict);
    }
    a->stage = Stage::AWAITING_REPLY;
    a->stage_at = w_->now() + remote_pause();
}

void Relay::send_dsn(const AttemptRef &a)
{
    uint64_t id = w_->checker.submissions.at(a->work->message->id).sender;
    if (a->work->parcel->for_owner) {
        id = a->work->parcel->owner != 0 ? a->work->parcel->owner : a->work->ref->account;
    }
    Parts parts;
    Pb__Recipient to = PB__RECIPIENT__INIT;
    Pb__Handoff handoff = PB__HANDOFF__INIT;
    Pb__OpSend op = PB__OP_SEND__INIT;
    to.account = id;
    to.address = parts.text(address_of(id));
    to.notice = true;
    handoff.shard = a->shard;
    if (id != a->work->ref->account) {
        handoff.shard = id == FULL_ACCOUNT ? w_->full_account_.shard : w_->believed(*device, *w_->accounts_.at(id));
    }
    if (handoff.shard == a->shard) {
        parts.list(&op.recipients, &op.n_recipients, {&to});
    } else {
        parts.list(&handoff.recipients, &handoff.n_recipients, {&to});
        parts.list(&op.handoffs, &op.n_handoffs, {&handoff});
    }
    parts.list(&op.settles, &op.n_settles, {a->work->ref});
    post::CallRef c = w_->send_call(device, a->shard, a->work->ref->account, op, Checker::dsn_text(*a->work->parcel));
    c->stays = true;
    a->stage = Stage::CALLING;
    start(c, [this, a](const post::Answer &r) {
        if (r.status == OK || r.status == ERR_STALE) {
            a->stage = Stage::DONE;
        } else {
            finish(a.get());
        }
    });
}

void Relay::finish(Attempt *a)
{
    a->stage = Stage::REPORTING;
    a->stage_at = w_->now();
}

/* --- reporting --- */

static Pb__QueueOutcome *outcome_of(Parts *parts, uint32_t recipient, Pb__QueueOutcome__Result verdict)
{
    static const char *const statuses[] = {"4.2.0", "2.0.0", "5.1.1"};
    auto *outcome = parts->keep<Pb__QueueOutcome>(PB__QUEUE_OUTCOME__INIT);
    parts->list(&outcome->rcpts, &outcome->n_rcpts, {recipient});
    outcome->result = verdict;
    outcome->reply = parts->keep<Pb__QueueReply>(PB__QUEUE_REPLY__INIT);
    outcome->reply->status = outcome->reply->text = parts->text(statuses[verdict]);
    return outcome;
}

bool Relay::sends_renewal(const Attempt &a)
{
    return a.stage != Stage::REPORTING || a.unconfirmed;
}

Pb__QueueResult *Relay::result_of(Parts *parts, const Attempt &a)
{
    auto *result = parts->keep<Pb__QueueResult>(PB__QUEUE_RESULT__INIT);
    result->ref = a.work->ref;
    if (sends_renewal(a)) {
        result->what = PB__QUEUE_RESULT__WHAT__RENEW;
        result->retry_ms = w_->queue.lease_ms;
    } else if (a.verdicts.empty()) {
        result->what = PB__QUEUE_RESULT__WHAT__RELEASE;
        result->site = is_notice(*a.work) ? 0 : site_of(a.work->parcel->domain);
    } else {
        std::vector<Pb__QueueOutcome *> outcomes;
        for (size_t i = 0; i < a.verdicts.size(); i++) {
            if (!a.inherited || a.verdicts[i] == PB__QUEUE_OUTCOME__RESULT__DELIVERED) {
                outcomes.push_back(outcome_of(parts, a.work->parcel->rcpts[i]->n, a.verdicts[i]));
            }
        }
        parts->list(&result->outcomes, &result->n_outcomes, outcomes);
        result->retry_ms = static_cast<uint32_t>(1 + w_->below(RETRY_MS));
    }
    return result;
}

void Relay::report(uint32_t shard)
{
    Parts parts;
    std::vector<Pb__QueueResult *> results;
    std::vector<std::pair<AttemptRef, bool>> sent;   /* true: a renewal */
    std::map<uint64_t, std::vector<AttemptRef>> due; /* by holder */
    for (const AttemptRef &a : attempts_) {
        if (a->shard == shard && (a->stage == Stage::REPORTING || queue_lease_wants_renewal(&a->lease, w_->now()))) {
            due[a->holder].push_back(a);
        }
    }
    if (due.empty()) {
        return;
    }
    /* Results of a dead relay that storage puts off must not hold back the relay's own. */
    const auto &[holder, chosen] = *std::next(due.begin(), static_cast<ptrdiff_t>(reports_[shard]++ % due.size()));
    for (size_t i = 0; i < chosen.size() && i < QUEUE_BATCH_MAX; i++) {
        results.push_back(result_of(&parts, *chosen[i]));
        sent.emplace_back(chosen[i], sends_renewal(*chosen[i]));
    }
    Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
    op.holder = holder;
    parts.list(&op.results, &op.n_results, results);
    report_at_[shard] = UINT64_MAX;
    start(w_->call_at(device, shard, 0, METHOD_QUEUE_REPORT, &op.base),
          [this, shard, sent, asked_at = w_->now()](const post::Answer &r) {
              report_at_[shard] = w_->now();
              if (r.status == ERR_TIMEOUT) {
                  return;
              }
              ASSERT_EQ(r.status, OK);
              mail::Msg<Pb__OpQueueReportResult> result(&pb__op_queue_report_result__descriptor, r.meta);
              ASSERT_EQ(result->n_receipts, sent.size());
              for (size_t i = 0; i < sent.size(); i++) {
                  take_receipt(sent[i].first.get(), sent[i].second, asked_at, *result->receipts[i]);
              }
          });
}

void Relay::take_receipt(Attempt *a, bool renewal, uint64_t asked_at, const Pb__QueueReceipt &receipt)
{
    std::string what = std::string(renewal ? "renewal " : "result ") +
                       pb__queue_receipt__status__descriptor.values[receipt.status].name;
    w_->happened[what]++;
    w_->trace(a->faults->name + " " + what);
    if (receipt.status == PB__QUEUE_RECEIPT__STATUS__MOVED) {
        a->shard = receipt.shard;
    } else if (receipt.status == PB__QUEUE_RECEIPT__STATUS__LATER) {
        report_at_[a->shard] = w_->now() + PAUSE_MS;
    } else if (!renewal || (a->inherited && receipt.status == PB__QUEUE_RECEIPT__STATUS__STALE)) {
        a->stage = Stage::DONE;
    } else if (a->inherited) {
        a->unconfirmed = false;
    } else if (receipt.status == PB__QUEUE_RECEIPT__STATUS__STALE) {
        queue_lease_lost(&a->lease);
    } else {
        queue_lease_renewed(&a->lease, asked_at);
        set_away(a, std::min(a->away_ms, w_->now() - asked_at));
    }
}

} // namespace sending
