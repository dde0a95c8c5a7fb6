/* Mail comes into the queue: users submit it, accounts and aliases forward it, and mailboxes refuse it. */
#include <algorithm>

extern "C" {
#include "storage/apply/delivery/short_notice.h"
}

#include "sending.h"

namespace sending
{

constexpr uint64_t DOMAINS = 7;
constexpr uint64_t NEWSLETTER_PARCELS = 100;
constexpr uint64_t SCHEDULED_MS_MAX = 30 * post::DAY_MS;
constexpr uint64_t SHORT_MS = 8000; /* of short lives, and of the time to a warning */
constexpr int UNKNOWN_SITE_PERCENT = 10;
constexpr int LARGE_PERCENT = 3;

void Sending::use(post::Device *d)
{
    if (d->account->shard == 0 || checker.submissions.size() >= queue.messages_max) {
        d->next_at = UINT64_MAX;
        return;
    }
    d->next_at = now() + 1 + below(queue.pause_ms);
    d->busy = true;
    unanswered_++;
    if (sometimes(queue.list_percent) && level() >= LEVEL_LARGE_LISTS) {
        send_to_lists(d);
    } else if (sometimes(queue.delivery_percent)) {
        deliver(d);
    } else if (chance(queue.forward_percent)) {
        forward(d);
    } else {
        submit(d);
    }
}

Pb__QueueParcel *Sending::make_parcel(Parts *parts, const std::string &id, const std::string &domain, bool dsn)
{
    std::vector<Pb__QueueRcpt *> rcpts(1 + below(queue.recipients_max));
    for (Pb__QueueRcpt *&rcpt : rcpts) {
        rcpt = parts->keep<Pb__QueueRcpt>(PB__QUEUE_RCPT__INIT);
        rcpt->address = parts->text(id + "." + std::to_string(checker.recipients.size()) + "@" + domain);
        rcpt->notify = dsn ? QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY : 0;
        RecipientStatus &f = checker.recipients[rcpt->address];
        f.submission = &checker.submissions.at(id);
        f.wants_success = dsn;
        f.remote = true;
    }
    auto *parcel = parts->keep<Pb__QueueParcel>(PB__QUEUE_PARCEL__INIT);
    parcel->domain = parts->text(domain);
    parcel->site = site_of(chance(UNKNOWN_SITE_PERCENT) ? "unresolved." + domain : domain);
    parts->list(&parcel->rcpts, &parcel->n_rcpts, rcpts);
    return parcel;
}

std::string Sending::make_submission(uint64_t sender, bool proven)
{
    std::string id = "L" + std::to_string(checker.submissions.size());
    Submission &submission = checker.submissions[id];
    submission.sender = sender;
    submission.proven = proven;
    submission.sent_at = now();
    submission.due_ms = wall_ms();
    submission.short_lived = chance(queue.short_lived_percent);
    submission.body = "Subject: " + id + "\r\n\r\n" +
                      std::string(chance(LARGE_PERCENT) ? QUEUE_SMALL_BODY_BYTES : below(200), 'x') + "\r\n";
    return id;
}

Pb__QueueMail *Sending::make_mail(Parts *parts, uint64_t sender, bool proven)
{
    std::string id = make_submission(sender, proven);
    const Submission &submission = checker.submissions.at(id);
    bool dsn = chance(queue.dsn_percent) && proven;
    bool newsletter = chance(queue.newsletter_percent);
    std::vector<Pb__QueueParcel *> list(newsletter ? NEWSLETTER_PARCELS : 1 + below(queue.parcels_max));
    for (Pb__QueueParcel *&parcel : list) {
        parcel =
            make_parcel(parts, id, newsletter ? BLOCKED_DOMAIN : "d" + std::to_string(below(DOMAINS)) + ".test", dsn);
    }
    auto *m = parts->keep<Pb__QueueMail>(PB__QUEUE_MAIL__INIT);
    m->message = parts->keep<Pb__QueueMessage>(PB__QUEUE_MESSAGE__INIT);
    m->message->id = parts->text(id);
    m->message->reverse_path = m->message->originator = parts->text(address_of(sender));
    m->message->priority = chance(10) ? static_cast<int32_t>(below(19)) - 9 : 0;
    m->lifetime_ms = submission.short_lived ? 1 + below(SHORT_MS) : LIFETIME_MS;
    m->queued_bytes_max = UINT64_MAX;
    m->warn_ms = dsn ? 1 + below(SHORT_MS) : 0;
    parts->list(&m->parcels, &m->n_parcels, list);
    return m;
}

post::CallRef Sending::send_call(post::Device *d, uint32_t shard, uint64_t account, Pb__OpSend op,
                                 const std::string &body)
{
    const packed_mail::Form form = form_of(body, post::record_of(body));
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    source.size = static_cast<uint32_t>(body.size());
    op.body = &source;
    form.fill(&op);
    post::CallRef c = call_at(d, shard, account, METHOD_SEND, &op.base);
    c->body = form.attachment;
    return c;
}

void Sending::sent(post::Device *d, Submission *submission, const post::Answer &a)
{
    d->busy = false;
    unanswered_--;
    if (a.status == OK) {
        submission->answer = Submission::Answer::TAKEN;
        happened["messages acknowledged"]++;
    } else if (a.sure) {
        submission->answer = Submission::Answer::REFUSED;
    }
    EXPECT_TRUE(a.status == OK || a.status == ERR_TIMEOUT) << "SEND: " << err_name(a.status);
}

/* The call has no deadline, so that every answer is known and the limits can be checked exactly. But no node would take
 * it after a leap. */
void Sending::submit(post::Device *d)
{
    uint64_t account = d->account->id;
    size_t before = checker.recipients.size();
    Parts parts;
    Pb__OpSend op = PB__OP_SEND__INIT;
    Pb__QueueMail *m = make_mail(&parts, account, true);
    m->account = account;
    if (level() >= LEVEL_TRACE_USERS) {
        op.author = parts.keep<Pb__TraceAuthor>(PB__TRACE_AUTHOR__INIT);
        op.author->account = account;
    }
    parts.list(&op.mails, &op.n_mails, {m});
    if (is_limited(account)) {
        m->limits = parts.keep<Pb__QueueLimits>(PB__QUEUE_LIMITS__INIT);
        m->limits->messages_hour = queue.messages_hour;
        submitted_[account].messages++;
        submitted_[account].recipients += static_cast<uint32_t>(checker.recipients.size() - before);
    }
    std::vector<Pb__Recipient *> here;
    std::vector<Pb__Handoff *> handoffs;
    if (chance(queue.sent_copy_percent)) {
        here.push_back(parts.keep<Pb__Recipient>(PB__RECIPIENT__INIT));
        here[0]->account = account;
        here[0]->mailbox = parts.text("Sent");
    }
    const uint32_t shard = believed(*d, *d->account);
    address_locally(&parts, *d, m->message->id, shard, &here, &handoffs);
    parts.list(&op.recipients, &op.n_recipients, here);
    parts.list(&op.handoffs, &op.n_handoffs, handoffs);
    Submission *submission = &checker.submissions.at(m->message->id);
    if (sometimes(queue.scheduled_percent)) {
        submission->scheduled = true;
        submission->due_ms = m->release_ms = wall_ms() + (chance(30) ? SCHEDULED_MS_MAX : below(SCHEDULED_MS_MAX));
    }
    post::CallRef c = send_call(d, shard, account, op, submission->body);
    c->deadline = has_long_time() ? c->deadline : UINT64_MAX;
    submission->counted = is_limited(account);
    c->done = [this, d, submission](const post::Answer &a, post::Span) { sent(d, submission, a); };
    start(c);
}

/* The entry is in any shard. Mail of an alias stays there, and mail of an account goes on to the account's shard. */
void Sending::forward(post::Device *d)
{
    uint32_t shard = some_account()->shard;
    Parts parts;
    Pb__OpSend op = PB__OP_SEND__INIT;
    Pb__QueueMail *m = make_mail(&parts, d->account->id, !sometimes(queue.unproven_percent));
    Submission *submission = &checker.submissions.at(m->message->id);
    m->message->flags = QUEUE_FLAG_FORWARDED | (submission->proven ? 0 : QUEUE_FLAG_NO_DSN);
    if (chance(75)) {
        const post::Account &by = *some_account();
        m->account = by.id;
        m->shard = believed(*d, by) == shard ? 0 : believed(*d, by);
    }
    for (size_t i = 0; i < m->n_parcels; i++) {
        for (size_t k = 0; k < m->parcels[i]->n_rcpts; k++) {
            checker.recipients.at(m->parcels[i]->rcpts[k]->address).owner = m->account;
        }
    }
    parts.list(&op.mails, &op.n_mails, {m});
    post::CallRef c = send_call(d, shard, 0, op, submission->body);
    c->stays = true;
    c->done = [this, d, submission](const post::Answer &a, post::Span) { sent(d, submission, a); };
    start(c);
}

Pb__Recipient *Sending::make_copy(Parts *parts, const std::string &id, uint64_t account)
{
    auto *r = parts->keep<Pb__Recipient>(PB__RECIPIENT__INIT);
    r->account = account;
    r->address = parts->text(Checker::copy_address(id, account));
    RecipientStatus &f = checker.recipients[r->address];
    f.submission = &checker.submissions.at(id);
    f.refused = account == FULL_ACCOUNT || account == GONE_ACCOUNT;
    f.owner = account == GONE_ACCOUNT ? 0 : account;
    return r;
}

/* Adds some of our own users to a request for this shard. */
void Sending::address_locally(Parts *parts, const post::Device &d, const std::string &id, uint32_t shard,
                              std::vector<Pb__Recipient *> *here, std::vector<Pb__Handoff *> *handoffs)
{
    if (!sometimes(queue.local_percent)) {
        return;
    }
    for (const auto &[account, a] : accounts_) {
        if (a->shard == 0 || checker.recipients.count(Checker::copy_address(id, account)) != 0 || chance(60)) {
            continue;
        }
        const uint32_t home = believed(d, *a);
        if (home == shard) {
            here->push_back(make_copy(parts, id, account));
            continue;
        }
        auto it = std::find_if(handoffs->begin(), handoffs->end(), [home](auto *h) { return h->shard == home; });
        Pb__Handoff *h =
            it != handoffs->end() ? *it : handoffs->emplace_back(parts->keep<Pb__Handoff>(PB__HANDOFF__INIT));
        std::vector<Pb__Recipient *> there(h->recipients, h->recipients + h->n_recipients);
        there.push_back(make_copy(parts, id, account));
        h->shard = home;
        parts->list(&h->recipients, &h->n_recipients, there);
    }
}

/* One mailbox takes the message, so the answer cannot refuse the other. That one is in shard 1. */
void Sending::deliver(post::Device *d)
{
    std::string id = make_submission(d->account->id, !sometimes(queue.unproven_percent));
    Submission *submission = &checker.submissions.at(id);
    const post::Account &receiver = *some_account();
    uint32_t shard = believed(*d, receiver);
    bool full = full_account_.id != 0 && messages_to_full_ < SHORT_NOTICES_MAX && chance(50);
    messages_to_full_ += full;
    Parts parts;
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__Handoff handoff = PB__HANDOFF__INIT;
    Pb__Origin origin = PB__ORIGIN__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    Pb__Recipient *taken = make_copy(&parts, id, receiver.id);
    Pb__Recipient *refused = make_copy(&parts, id, full ? FULL_ACCOUNT : GONE_ACCOUNT);
    std::vector<Pb__Recipient *> here = {taken};
    std::vector<Pb__Handoff *> handoffs;
    if (shard == 1) {
        here.push_back(refused);
        parts.list(&op.wait, &op.n_wait, {0u, 1u});
    } else {
        handoff.shard = 1;
        parts.list(&handoff.recipients, &handoff.n_recipients, {refused});
        handoffs.push_back(&handoff);
    }
    address_locally(&parts, *d, id, shard, &here, &handoffs);
    parts.list(&op.recipients, &op.n_recipients, here);
    parts.list(&op.handoffs, &op.n_handoffs, handoffs);
    origin.flags = QUEUE_FLAG_FORWARDED | (submission->proven ? 0 : QUEUE_FLAG_NO_DSN);
    source.size = static_cast<uint32_t>(submission->body.size());
    op.origin = &origin;
    if (level() >= LEVEL_TRACE_USERS) {
        op.author = parts.keep<Pb__TraceAuthor>(PB__TRACE_AUTHOR__INIT);
        op.author->header_from = const_cast<char *>("orders@shop.test");
    }
    op.body = &source;
    op.id = id.data();
    op.reverse_path = parts.text(address_of(submission->sender));
    const packed_mail::Form form = form_of(submission->body, post::record_of(submission->body));
    form.fill(&op);
    post::CallRef c = call_at(d, shard, 0, METHOD_DELIVER, &op.base);
    c->body = form.attachment;
    c->stays = true;
    c->done = [this, d, submission](const post::Answer &a, post::Span) { sent(d, submission, a); };
    start(c);
}

bool Sending::is_limited(uint64_t account) const
{
    return queue.messages_hour != 0 && account % 2 == 1;
}

void Sending::check_limits()
{
    for (const auto &[account, all] : submitted_) {
        SCOPED_TRACE("the limit of account " + std::to_string(account));
        uint32_t allowed = std::min(all.messages, queue.messages_hour);
        EXPECT_LE(checker.counted_messages_delivered(account), allowed);
        Pb__ReadSendCounts op = PB__READ_SEND_COUNTS__INIT;
        op.account = account;
        post::Answer a = read_now(*accounts_.at(account), METHOD_SEND_COUNTS, &op.base);
        ASSERT_EQ(a.status, OK);
        mail::Msg<Pb__ReadSendCountsResult> counted(&pb__read_send_counts_result__descriptor, a.meta);
        EXPECT_EQ(counted->used->messages_hour, allowed);
        EXPECT_EQ(counted->held[0] != '\0', all.messages > allowed);
        EXPECT_EQ(counted->used->recipients_hour == all.recipients, all.messages == allowed);
        happened["messages held by a limit"] += all.messages - allowed;
    }
}

} // namespace sending
