#include "frontend/smtp/checks/smtp_notify.h"

#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/session/smtp_verify.h"
#include "proto/base/log.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"

#define NOTIFY_ANY (QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY)

static const struct smtp_status good = {250, "2.0.0", "ok"};

bool smtp_notify_possible(const struct smtp_session *s)
{
    bool provable = smtp_verify_wanted(s) || !smtp_session_from_outside(s);
    return provable && s->cfg->relay_accept && backend_has(s->cfg->backend, FEATURE_INCOMING);
}

static bool prove_sender(struct smtp_session *s)
{
    struct smtp_envelope *e = &s->envelope;
    if (e->reverse_path[0] == '\0' || !smtp_notify_possible(s)) {
        return false;
    }
    const struct spf_result *spf = smtp_verify_spf(s);
    e->sender_proven = !smtp_session_from_outside(s) || (spf != NULL && spf->verdict == VERDICT_PASS);
    return e->sender_proven;
}

/* Many servers cannot be given mail with REQUIRETLS. If we keep no copy, it is refused unless its sender would hear of
 * a failure. A bounce is taken, since nobody hears of its refusal either. */
static struct smtp_status check_requiretls_forward(struct smtp_session *s)
{
    if (s->envelope.reverse_path[0] == '\0' || prove_sender(s)) {
        return good;
    }
    if (s->envelope.spf != NULL && s->envelope.spf->verdict == VERDICT_TEMPERROR) {
        return (struct smtp_status){451, "4.7.24", "the sender's SPF record cannot be read now, try again later"};
    }
    return (struct smtp_status){550, "5.7.30",
                                "this address forwards mail, and takes REQUIRETLS only from senders who pass SPF"};
}

/* The next server of a forward must not send the notice either. */
static void withhold_success(const struct smtp_session *s, struct smtp_rcpt_options *options)
{
    log_info("smtp.no_notice", "an unverified sender requested a success notification, which will not be sent",
             LOG_STR("id", s->envelope.id), LOG_STR("from", s->envelope.reverse_path),
             LOG_STR("ip", conn_peer_ip(s->conn)));
    options->notify = queue_notify_without_success(options->notify);
}

struct smtp_status smtp_notify_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *to,
                                    struct smtp_rcpt_options *io_options)
{
    if (s->role == SMTP_ROLE_SUBMISSION) {
        return good;
    }
    size_t local = smtp_lookup_count_local(to);
    bool leaves = local < to->n_targets && s->cfg->relay_accept;
    bool requiretls = leaves && (s->envelope.options.flags & QUEUE_FLAG_REQUIRETLS) != 0;
    bool success = (io_options->notify & QUEUE_NOTIFY_SUCCESS) != 0;
    bool asked = requiretls || (io_options->notify & NOTIFY_ANY) != 0;
    /* SPF is asked now only if the answer changes the recipient. */
    if (asked && (success || !smtp_session_from_outside(s)) && !prove_sender(s) && success) {
        withhold_success(s, io_options);
    }
    if (!leaves && (io_options->notify & NOTIFY_ANY) == 0) { /* Postfix gives each recipient an ORCPT */
        io_options->orcpt.n = 0;
    }
    if (requiretls && local == 0) {
        return check_requiretls_forward(s);
    }
    return good;
}

/* --- after the data --- */

static bool is_signed_by_sender(struct smtp_session *s, const struct dkim_results *dkim)
{
    struct slice domain;
    if (dkim->n == 0 ||
        idn_to_ascii(&s->arena, slice_str(mail_address_domain(s->envelope.reverse_path)), &domain) != OK) {
        return false;
    }
    for (uint32_t i = 0; i < dkim->n; i++) {
        if (dkim->list[i].verdict == VERDICT_PASS && slice_ieq_str(domain, dkim->list[i].domain)) {
            return true;
        }
    }
    return false;
}

void smtp_notify_prove(struct smtp_session *s, const struct verdicts *verdicts)
{
    struct smtp_envelope *e = &s->envelope;
    if (verdicts != NULL && !e->sender_proven && e->reverse_path[0] != '\0' && smtp_notify_possible(s)) {
        e->sender_proven = verdicts->spf.verdict == VERDICT_PASS || is_signed_by_sender(s, &verdicts->dkim);
    }
}

struct failures {
    const struct smtp_envelope *envelope;
    struct arena *arena;
    Pb__OpDeliver *op;
};

static Pb__Failure failure_of(const char *status, const char *text)
{
    Pb__Failure f = PB__FAILURE__INIT;
    f.status = (char *)(uintptr_t)status;
    f.text = (char *)(uintptr_t)text;
    return f;
}

/* RCPT has kept rows for missed members. Only a single alias can have more, and the notice then names the first. */
static enum err add_failure(struct failures *all, const struct smtp_rcpt *r, char *address, Pb__Failure why)
{
    Pb__OpDeliver *op = all->op;
    Pb__Recipient row = PB__RECIPIENT__INIT;
    if (op->n_recipients + op->n_handoffs >= SMTP_COMMIT_SHARD_TARGETS_MAX) {
        return OK;
    }
    row.address = address;
    row.orcpt = r->dsn.orcpt;
    row.notify = r->dsn.notify;
    row.expendable = all->envelope->junk;
    row.failure = arena_dup(all->arena, &why, sizeof(why));
    op->recipients[op->n_recipients] = arena_dup(all->arena, &row, sizeof(row));
    if (row.failure == NULL || op->recipients[op->n_recipients] == NULL) {
        return ERR_NOMEM;
    }
    op->n_recipients++;
    return OK;
}

/* The alias reaches somebody, or RCPT would have refused it. */
static enum err add_missed(struct failures *all, const struct smtp_rcpt *r, const struct smtp_missed *m)
{
    Pb__Failure unknown = failure_of("5.1.1", "there is no such user");
    if (m->elsewhere) {
        struct smtp_rcpt alias = *r; /* The sender's DSN shows the ORCPT in place of the target. */
        if (r->dsn.orcpt[0] == '\0') {
            TRY(orcpt_of_address(all->arena, r->address, &alias.dsn.orcpt));
        }
        return add_failure(all, &alias, m->address,
                           failure_of(QUEUE_STATUS_UNROUTABLE_TARGET, "no mail can be sent to this address"));
    }
    if (!all->envelope->skips_removed) {
        return add_failure(all, r, m->address, unknown);
    }
    unknown.skipped = m->address;
    return add_failure(all, r, r->address, unknown);
}

static enum err add_failures_of(struct failures *all, const struct smtp_rcpt *r)
{
    const struct smtp_envelope *e = all->envelope;
    if (smtp_envelope_loops(e, r)) {
        const struct smtp_mail *mail = &e->mails[e->remotes[r->remotes[0]].mail];
        Pb__Failure loop = failure_of("5.4.6", "this address has forwarded the message before");
        loop.owner = mail->account.v;
        loop.owner_shard = mail->shard.v;
        return e->per_rcpt ? OK : add_failure(all, r, r->address, loop); /* LMTP refuses it by its own reply */
    }
    for (uint32_t i = 0; i < r->n_missed; i++) {
        TRY(add_missed(all, r, &r->missed[i]));
    }
    return OK;
}

enum err smtp_notify_add_failures(const struct smtp_session *s, uint32_t commit_shard, struct arena *arena,
                                  Pb__OpDeliver *op)
{
    const struct smtp_envelope *e = &s->envelope;
    struct failures all = {.envelope = e, .arena = arena, .op = op};
    if (e->n_missed + e->n_remotes == 0 || !backend_has(s->cfg->backend, FEATURE_NOTICES)) {
        return OK;
    }
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].commit_shard == commit_shard) {
            TRY(add_failures_of(&all, &e->rcpts[i]));
        }
    }
    return OK;
}
