/* The frontends that deliver, and the operator who changes quotas. */
#include "scripted.h"

#include "../storage/wire.h"

namespace scripted
{

using namespace outcome_requests;

constexpr uint32_t DAY_S = 24 * 3600;
constexpr uint64_t LIFT_STEP_MS = 1000;

Options on_cluster(const post::PostOptions &cluster)
{
    Options o;
    static_cast<post::PostOptions &>(o) = cluster;
    o.shards = std::max(o.shards, 3u);
    o.devices = 2;
    o.pause_ms = 1200;
    o.converge_ms = 240000;
    o.handoffs = true;
    o.full_mailboxes = o.refusals = true;
    o.packed_from_ms = 0;
    return o;
}

Scripted::Scripted(uint64_t seed, const Options &o) : Post(seed, o), script_(o)
{
}

Scripted::~Scripted()
{
    close();
}

/* --- quotas --- */

void Scripted::set_quota(post::Device *d, uint64_t messages)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = d->account->id;
    op.quota_messages = messages;
    start(call(d, METHOD_QUOTA_SET, &op.base));
}

void Scripted::clients()
{
    Post::clients();
    if (!quiet() && per_min(script_.quota_per_min)) {
        post::Device *d = devices_[below(devices_.size())].get();
        limited_.insert(d->account->id);
        set_quota(d, chance(50) ? 0 : 1 + below(40));
    }
    /* Again while handoffs are left, since an older request may arrive late. */
    if (quiet() && !limited_.empty() && moving_ && now() % LIFT_STEP_MS == 0) {
        for (auto &d : devices_) {
            set_quota(d.get(), 0);
        }
    }
}

/* --- a message --- */

static Verdict filing(uint64_t number, unsigned topic, uint32_t redirects_max)
{
    const std::vector<Mark> seen = {{topic_key(topic), DAY_S}};
    Verdict v = {{{"INBOX"}, {"Lists/all", true}}, {"redirect@" + std::to_string(number)}, seen, number};
    v.unless = {topic_key(topic)};
    v.otherwise = {{{{"Duplicates", true}}}};
    v.count = {{REDIRECTS_KEY, redirects_max, 1, DAY_S}};
    v.beyond = {{{{"Over", true}}, {}, seen, number}};
    return v;
}

static Verdict vacation(uint64_t number, unsigned sender)
{
    const std::string answered = key_of("sender " + std::to_string(sender));
    return {{}, {"reply@" + std::to_string(number)}, {{answered, DAY_S}}, number, {answered}};
}

/* Chooses the recipients. The frontend knows where each lives now, or only where it was made. */
void Scripted::address(Message *m)
{
    m->accounts = {m->device->account->id};
    for (const auto &[id, a] : accounts_) {
        if (a->shard != 0 && id != m->accounts[0] && chance(30)) {
            m->accounts.push_back(id);
        }
    }
    for (uint64_t id : m->accounts) {
        uint32_t shard = chance(50) ? where(*accounts_[id], nullptr) : 0;
        shard = shard == 0 ? accounts_[id]->shard : shard;
        m->shard = id == m->accounts[0] ? shard : m->shard;
        Verdict verdict = filing(m->number, m->topic, script_.redirects_max);
        if (id != m->accounts[0] && chance(script_.discard_percent)) {
            m->discarding.insert(id);
            verdict = {};
        }
        m->entry.to.push_back(
            {id, outcome(verdict), {}, shard == m->shard ? 0 : shard, address_of("own", m->number, id)});
    }
    if (chance(script_.stranger_percent)) {
        m->entry.to.push_back({STRANGER, {}, {}, 0, address_of("own", m->number, STRANGER)});
    }
    m->entry.origin_flags = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN;
    m->entry.method = chance(30) ? METHOD_SEND : METHOD_DELIVER;
}

void Scripted::use(post::Device *d)
{
    if (d->account->shard == 0) { /* the directory has no queue */
        d->next_at = UINT64_MAX;
        return;
    }
    d->next_at = now() + 1 + below(post.pause_ms);
    messages_.push_back({messages_.size(),
                         static_cast<unsigned>(below(script_.topics)),
                         static_cast<unsigned>(below(script_.senders)),
                         d,
                         0,
                         {},
                         {},
                         {}});
    address(&messages_.back());
    send_part(&messages_.back(), 0);
}

void Scripted::request(Message *m, const Delivery &d, std::function<void(const post::Answer &)> then)
{
    const std::string body = "Subject: " + std::to_string(m->number) + "\r\n\r\nHello.\r\n";
    Pb__OpPurge empty = PB__OP_PURGE__INIT;
    post::CallRef c = call(m->device, d.method, &empty.base);
    c->op = delivery_op(d, body.size(), post::record_of(body));
    c->body = body;
    c->shard = m->shard;
    c->stays = true;
    c->done = [m, then](const post::Answer &a, post::Span) {
        m->device->busy = false;
        then(a);
    };
    m->device->busy = true;
    start(c);
}

/* The first pending delivery has the edited copies of all real recipients. Then each recipient has a pending delivery
 * of his own. */
void Scripted::send_part(Message *m, size_t part)
{
    if (part > m->entry.to.size()) {
        send_message(m);
        return;
    }
    Delivery d = {{}, METHOD_DELIVER, true};
    std::vector<To *> naming;
    for (size_t i = 0; i < m->entry.to.size(); i++) {
        To &to = m->entry.to[i];
        uint32_t shard = to.shard == 0 ? m->shard : to.shard;
        if (m->discarding.count(to.account) > 0) {
            continue;
        }
        if (to.account == STRANGER && part == i + 1) {
            d.to.push_back({m->accounts[0], outcome({{{"Never", true}}}), {}, shard});
        } else if (part == i + 1) {
            d.to.push_back({to.account, outcome(vacation(m->number, m->sender)), {}, shard});
        } else if (to.account != STRANGER && part == 0) {
            d.to.push_back(
                {to.account, outcome({{{"Edited", true}}}), {}, shard, address_of("edited", m->number, to.account)});
        } else {
            continue;
        }
        naming.push_back(&to);
    }
    if (naming.empty()) {
        send_part(m, part + 1);
        return;
    }
    request(m, d, [this, m, part, naming](const post::Answer &a) {
        if (a.status != OK) {
            return;
        }
        for (To *to : naming) {
            to->parts.push_back(mail::unpack<Pb__OpDeliverResult>(a.meta)->pending_id);
        }
        send_part(m, part + 1);
    });
}

void Scripted::send_message(Message *m)
{
    if (chance(script_.abandon_percent)) {
        happened["messages abandoned after their parts"]++;
        return;
    }
    request(m, m->entry, [this, m](const post::Answer &a) {
        EXPECT_NE(a.status, ERR_EXPIRED) << "a part of message " << m->number << " is missing";
        m->delivery = a.sure ? Message::REFUSED : Message::UNKNOWN;
        if (a.status != OK) {
            return;
        }
        /* Copies may wait, so either all real recipients take the message or none. OpSendResult begins alike. */
        auto r = mail::unpack<Pb__OpDeliverResult>(a.meta);
        m->delivery = r->recipients[0]->err == OK ? Message::TAKEN : Message::REFUSED;
        happened["outcomes that waited for room"] += r->recipients[0]->waits;
    });
}

} // namespace scripted
