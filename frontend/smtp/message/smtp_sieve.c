#include "frontend/smtp/message/smtp_sieve.h"

#include <stdio.h>

#include "frontend/sieve_host/script_decide.h"
#include "frontend/smtp/checks/smtp_sender_lists.h"
#include "frontend/smtp/message/smtp_paths.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"
#include "proto/mail/queue.h"

#define PENDING_ID_BYTES 10 /* of a pending delivery's number in a request */

_Static_assert(SMTP_TARGET_BYTES_MAX / SCRIPT_LOAD_BYTES <= OUTCOME_REQUEST_LOAD_MAX, "the room bounds the load");

bool smtp_sieve_wanted(const struct smtp_session *s)
{
    for (uint32_t i = 0; s->cfg->scripts != NULL && i < s->envelope.n_targets; i++) {
        if (s->envelope.targets[i].has_sieve || s->envelope.targets[i].long_fields) {
            return true;
        }
    }
    return s->cfg->scripts != NULL && s->envelope.n_answering > 0;
}

static struct script_mail mail_of_session(struct smtp_session *s, struct spooled_message *content,
                                          const struct submit_content *outgoing)
{
    struct script_mail m = {.cfg = s->cfg->scripts,
                            .content = content,
                            .id = s->envelope.id,
                            .reverse_path = s->envelope.reverse_path,
                            .login = "",
                            .remote_host = s->xclient.name,
                            .remote_ip = conn_peer_ip(s->conn),
                            .vouched = s->authenticated || s->envelope.sender_proven,
                            .flags = s->envelope.options.flags | outgoing->flags,
                            .unproven_authors = s->envelope.unproven_authors,
                            .signing_domain = outgoing->signing_domain,
                            .verdicts = outgoing->verdicts,
                            .results = outgoing->results};
    if (s->authenticated) { /* where a user sits is not told to recipients */
        m.login = m.submitter = s->account.name;
        m.remote_ip = "";
        m.user_spam = s->envelope.junk;
    }
    return m;
}

static enum err decide_target(struct smtp_envelope *e, const struct script_mail *m, struct smtp_target *t,
                              size_t *io_pending_left)
{
    const struct smtp_commit_shard *commit_shard = &e->commit_shards[t->commit_shard];
    bool alone = e->n_targets == 1 && e->n_remotes == 0;
    struct script_recipient r = {
        .account = {.id = t->account, .shard = t->shard},
        .mailbox = t->mailbox,
        .junk = t->junk,
        .commit_shard = {.shard = commit_shard->shard, .account = commit_shard->account, .stays = true},
        .alone = alone && !commit_shard->queues && e->journals.n_copies == 0, /* else Sent, a DSN or a journal has it */
        .refusable = alone,
        .room_bytes = (size_t)u64_minus(SMTP_TARGET_BYTES_MAX, e->bytes),
        .pending_max = *io_pending_left,
        .has_vacation = t->has_vacation};
    struct script_decision *d = arena_alloc(e->arena, sizeof(*d));
    TRY_ALLOC(d);
    (void)snprintf(r.account.name, sizeof(r.account.name), "%s", t->name);
    SCOPED_BUF(more, e->n_rcpts * sizeof(char *));
    TRY(smtp_paths_describe(e, t, &more, &r));
    SCOPED_BUF(long_fields, SPOOLED_HEADER_BYTES_MAX);
    if (t->long_fields) {
        TRY(smtp_paths_write_long_fields(e, t, &long_fields));
        r.long_fields = buf_slice(&long_fields);
        r.alone = false;
    }
    TRY(script_decide(m, &r, e->arena, d));
    if (!d->ran && !d->unfiltered) {
        return OK;
    }
    t->sieve = d;
    *io_pending_left -= d->n_pending_ids;
    e->bytes += d->room_bytes + d->n_pending_ids * PENDING_ID_BYTES;
    if (d->refusal != NULL) {
        t->dsn.notify = queue_notify_without_success(t->dsn.notify);
    }
    return OK;
}

/* Whatever the error is, the client must try again: it is not the message's fault. */
static void defer_commit_shard(struct smtp_session *s, const struct smtp_target *t, enum err why)
{
    log_warn("sieve.deferred", "a recipient's Sieve scripts cannot be run now", LOG_STR("id", s->envelope.id),
             LOG_STR("account", t->name), LOG_STR("ip", conn_peer_ip(s->conn)), LOG_ERR(why));
    smtp_envelope_settle(&s->envelope, t->commit_shard, ERR_UNAVAILABLE, NULL);
}

/* A reply is for the person who has written, so one whose From may be forged gets none. */
static enum err answer_for(struct smtp_session *s, const struct script_mail *m, const struct smtp_target *t)
{
    struct script_recipient r = {.account = {.id = t->account, .shard = t->shard}, .address = t->address};
    enum sender_listed listed = SENDER_LISTED_NOT;
    if (t->has_senders) {
        TRY(smtp_sender_lists_check(s, t, buf_slice(&m->content->header), m->verdicts, &listed));
    }
    (void)snprintf(r.account.name, sizeof(r.account.name), "%s", t->name);
    r.junk = screen_cause_of(s->envelope.junk, listed);
    if (m->verdicts != NULL && dmarc_disposition_of(m->verdicts, s->cfg->trusted_sealers).policy != DMARC_POLICY_NONE) {
        r.junk = PB__JUNK_CAUSE__JUNK_DMARC;
    }
    return script_answer(m, &r);
}

/* The replies are committed before the message, and apart from it. If the client has to send the message again, the
 * duplicate records hold back a second reply. */
static void answer_for_forwarders(struct smtp_session *s, const struct script_mail *m)
{
    const struct smtp_envelope *e = &s->envelope;
    for (uint32_t i = 0; i < e->n_answering; i++) {
        const struct smtp_target *t = &e->answering[i];
        if (e->commit_shards[t->commit_shard].status != OK) {
            continue;
        }
        enum err err = answer_for(s, m, t);
        if (err != OK) {
            defer_commit_shard(s, t, err);
        }
    }
}

static bool is_rejected_in_reply(const struct smtp_target *t)
{
    return t->sieve != NULL && t->sieve->refusal != NULL && !t->sieve->refusal_by_notice;
}

static const char *refusal_of_rcpt(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    for (uint32_t i = 0; i < r->n; i++) {
        if (!is_rejected_in_reply(&e->targets[r->targets[i]])) {
            return NULL;
        }
    }
    if (r->n_remotes > 0 || r->n == 0) {
        return NULL;
    }
    uint32_t shown = 0; /* The words of a private target could reveal it. */
    while (shown + 1 < r->n && smtp_paths_is_private(r, shown)) {
        shown++;
    }
    return e->targets[r->targets[shown]].sieve->refusal;
}

const char *smtp_sieve_refusal(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    if (r != NULL) {
        return refusal_of_rcpt(e, r);
    }
    for (uint32_t i = 1; i < e->n_rcpts; i++) {
        if (refusal_of_rcpt(e, &e->rcpts[i]) == NULL) {
            return NULL;
        }
    }
    return refusal_of_rcpt(e, &e->rcpts[0]);
}

/* A sender who hears of a refusal in the reply gets no notice about it. */
static void withdraw_generated(struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    for (uint32_t i = 0; i < r->n; i++) {
        struct script_decision *d = e->targets[r->targets[i]].sieve;
        d->n_pending_ids -= d->refusal_sent;
        d->refusal_sent = false;
    }
}

static bool has_work(const struct smtp_envelope *e, bool refused)
{
    bool work = e->n_mails > 0 || (e->journals.n_copies > 0 && !refused);
    for (uint32_t i = 0; i < e->n_targets; i++) {
        const struct smtp_target *t = &e->targets[i];
        const struct script_decision *d = t->sieve;
        work = work || d == NULL || d->stores || d->outcome.len + d->n_pending_ids > 0 ||
               e->commit_shards[t->commit_shard].queues;
    }
    return work && !(refused && e->sent_copy);
}

void smtp_sieve_end(const struct smtp_session *s)
{
    for (uint32_t i = 0; i < s->envelope.n_targets; i++) {
        const struct smtp_target *t = &s->envelope.targets[i];
        if (t->sieve != NULL) {
            send_limits_end_outcomes(s->cfg->backend, t->sieve->tickets, t->status);
        }
    }
}

/* Counts the targets with `long_fields`. One pending delivery is reserved for each, so that other targets' scripts
 * cannot use them all. */
static size_t count_long_fields(const struct smtp_envelope *e)
{
    size_t n = 0;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        n += e->targets[i].long_fields;
    }
    return n;
}

bool smtp_sieve_run(struct smtp_session *s, struct spooled_message *content, const struct submit_content *outgoing)
{
    struct smtp_envelope *e = &s->envelope;
    const struct script_mail m = mail_of_session(s, content, outgoing);
    size_t pending_left = (size_t)u64_minus(OUTCOME_REQUEST_PENDING_MAX, count_long_fields(e));
    answer_for_forwarders(s, &m);
    smtp_paths_find_in_header(e, buf_slice(&content->header));
    for (uint32_t i = 0; i < e->n_targets; i++) {
        struct smtp_target *t = &e->targets[i];
        if ((!t->has_sieve && !t->long_fields) || e->commit_shards[t->commit_shard].status != OK) {
            continue;
        }
        if (t->long_fields && content->state == SPOOLED_CUT) { /* The header is too large to be edited. */
            smtp_envelope_settle(e, t->commit_shard, ERR_LIMIT, NULL);
            continue;
        }
        pending_left += t->long_fields;
        enum err err = decide_target(e, &m, t, &pending_left);
        if (err != OK) {
            defer_commit_shard(s, t, err);
        }
    }
    bool refused = smtp_sieve_refusal(e, NULL) != NULL;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (refused || (e->per_rcpt && refusal_of_rcpt(e, &e->rcpts[i]) != NULL)) {
            withdraw_generated(e, &e->rcpts[i]);
        }
    }
    return has_work(e, refused);
}
