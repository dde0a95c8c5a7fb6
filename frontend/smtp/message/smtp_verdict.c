#include "frontend/smtp/message/smtp_verdict.h"

#include <stdio.h>

#include "frontend/filter/filter.h"
#include "frontend/mail/screen/dmarc_setting.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/net/peer.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/checks/smtp_sender_lists.h"
#include "frontend/smtp/envelope/smtp_folder.h"
#include "frontend/smtp/message/smtp_policy.h"
#include "frontend/smtp/message/smtp_retry_hash.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/mail/trace_id.h"

#define LOOKUP_BYTES_MAX (2 * 1024 * 1024)

/* What became of a message. */
enum disposition {
    DISPOSITION_ACCEPTED,
    DISPOSITION_JUNK,
    DISPOSITION_GREYLISTED,
    DISPOSITION_DEFERRED,
    DISPOSITION_DISCARDED,
    DISPOSITION_REFUSED,
    DISPOSITION_COUNT
};

#define LABELLED(NAME, HELP, LABEL, VALUE)                                                                             \
    {                                                                                                                  \
        .type = METRIC_TYPE_COUNTER, .name = (NAME), .help = (HELP), .labels = LABEL "=\"" VALUE "\""                  \
    }
#define DISPOSITION(VALUE)                                                                                             \
    {                                                                                                                  \
        VALUE, LABELLED("pillarbox_smtp_judged_total",                                                                 \
                        "Number of messages checked by sender verification or content filters, by outcome.", "fate",   \
                        VALUE)                                                                                         \
    }
#define DMARC(VALUE)                                                                                                   \
    LABELLED("pillarbox_smtp_dmarc_total", "Number of incoming messages, by DMARC result.", "result", VALUE)

static struct {
    const char *name;
    struct metric metric;
} dispositions[DISPOSITION_COUNT] = {DISPOSITION("accepted"), DISPOSITION("junk"),      DISPOSITION("greylisted"),
                                     DISPOSITION("deferred"), DISPOSITION("discarded"), DISPOSITION("refused")};
METRIC_LIST_COLUMN(dispositions, metric);

static struct metric dmarc_results[VERDICT_PERMERROR + 1] = {[VERDICT_NONE] = DMARC("none"),
                                                             [VERDICT_PASS] = DMARC("pass"),
                                                             [VERDICT_FAIL] = DMARC("fail"),
                                                             [VERDICT_TEMPERROR] = DMARC("temperror"),
                                                             [VERDICT_PERMERROR] = DMARC("permerror")};
METRIC_LIST(dmarc_results);

struct decision {
    struct smtp_session *s;
    struct spooled_message *mail;
    const struct verdicts *verdicts; /* NULL: it was not verified */
    struct smtp_policy policy;
    struct filter_outcome filtered;
    bool quarantines;    /* Some RCPT is quarantined. */
    bool allowed_by_all; /* every recipient's list allows the sender */
    enum disposition disposition;
    struct smtp_status status;
};

void smtp_verdict_metrics_register(void)
{
    for (size_t i = 0; i < DISPOSITION_COUNT; i++) {
        metric_register(&dispositions[i].metric);
    }
    for (size_t i = 0; i <= VERDICT_PERMERROR; i++) {
        if (dmarc_results[i].name != NULL) {
            metric_register(&dmarc_results[i]);
        }
    }
}

/* --- filters and lists --- */

static enum err query_filters(struct decision *j)
{
    struct smtp_session *s = j->s;
    struct smtp_envelope *e = &s->envelope;
    struct filters *filters = smtp_session_filters(s);
    if (filters == NULL) {
        return OK;
    }
    const char **recipients = arena_calloc(&s->arena, e->n_rcpts, sizeof(*recipients));
    bool *quarantined = arena_calloc(&s->arena, e->n_rcpts, sizeof(*quarantined));
    TRY_ALLOC(recipients);
    TRY_ALLOC(quarantined);
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        recipients[i] = e->rcpts[i].address;
    }
    struct filter_mail mail = {.hostname = smtp_session_authserv_id(s),
                               .id = e->id,
                               .ip = conn_peer_ip(s->conn),
                               .port = peer_port(conn_peer_addr(s->conn)),
                               .helo = s->helo,
                               .tls = conn_tls_description(s->conn),
                               .sender = e->reverse_path,
                               .recipients = recipients,
                               .n_recipients = e->n_rcpts,
                               .quarantined = quarantined,
                               .leaves = e->n_remotes > 0,
                               .content = j->mail};
    if (s->authenticated) {
        mail.user = s->account.name;
        mail.mechanism = s->mechanism;
    } else {
        mail.account = e->n_targets == 1 ? e->targets[0].name : NULL;
        mail.verdicts = j->verdicts;
    }
    filters_scan(filters, &mail, &j->filtered);
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        e->rcpts[i].quarantined = quarantined[i];
        j->quarantines = j->quarantines || quarantined[i];
    }
    return OK;
}

/* Counts a user's spam, and refuses what must not leave. A user's message is never dropped silently. People and mail
 * programs retry a refused message, so it counts only once. */
static void handle_user_spam(struct decision *j)
{
    const struct submit_config *cfg = &j->s->cfg->submit;
    struct filter_outcome *f = &j->filtered;
    if (f->action == FILTER_ACCEPT || f->action == FILTER_DEFER) {
        return;
    }
    if (f->action == FILTER_DISCARD ||
        (f->action == FILTER_JUNK && cfg->on_spam == SUBMIT_SPAM_REJECT && j->s->envelope.n_remotes > 0)) {
        f->action = FILTER_REJECT;
        f->code = 554;
        (void)snprintf(f->enhanced, sizeof(f->enhanced), "5.7.1");
        (void)snprintf(f->text, sizeof(f->text), REFUSAL_SPAM_TEXT);
    }
    if (!f->for_recipient) {
        const uint64_t hash = f->action == FILTER_REJECT ? smtp_retry_hash(&j->s->envelope, j->mail) : 0;
        send_limits_count_spam(cfg->backend, &cfg->limits, &j->s->account, j->s->envelope.id, hash);
    }
}

static struct screen screen_of(const struct decision *j)
{
    return (struct screen){.cfg = j->s->envelope.screen,
                           .from = {j->s->envelope.reverse_path, buf_slice(&j->mail->header), j->verdicts},
                           .spam = j->filtered.spam,
                           .login = j->s->authenticated ? j->s->account.name : NULL};
}

static enum err stop_forwards_of(struct smtp_session *s, struct screen screen, uint32_t rcpt, bool *io_stopped)
{
    const Pb__ReadResolveResult *followed;
    SCOPED_ARENA(arena, LOOKUP_BYTES_MAX);
    TRY(smtp_lookup_again(s, &s->envelope.rcpts[rcpt], RESOLVE_CACHED, &arena, &followed));
    const Pb__ReadResolveResult *screened = followed;
    screen.address = s->envelope.rcpts[rcpt].address;
    screen.quarantined = s->envelope.rcpts[rcpt].quarantined;
    TRY(screen_forwards(&screen, &arena, &screened));
    if (screened == followed && !s->envelope.shares_remotes) {
        return OK;
    }
    *io_stopped = true;
    TRY(smtp_folder_find_all(s->cfg->backend, &s->envelope, screened, &arena));
    TRY(smtp_lookup_mark_passed_on(s, screened));
    return smtp_envelope_replace(&s->envelope, rcpt, screened);
}

/* Users for whom the message must stay in Junk become targets, in place of the targets of their forwards. */
static enum err stop_forwards(struct decision *j)
{
    struct smtp_envelope *e = &j->s->envelope;
    struct screen screen = screen_of(j);
    bool stopped = false;
    if (j->verdicts != NULL) {
        screen.asked = dmarc_disposition_of(j->verdicts, j->s->cfg->trusted_sealers).policy;
    }
    if (screen.asked != DMARC_POLICY_NONE) {
        screen.unset = dmarc_setting_default(buf_slice(&j->mail->header));
    }
    if (e->shares_remotes) {
        smtp_envelope_forget_owners(e);
    } else if (!j->quarantines && !e->forwarder_has_senders &&
               !(screen.cfg.keeps_junk && (screen.spam || screen.asked != DMARC_POLICY_NONE))) {
        return OK;
    }
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].forwards) {
            TRY(stop_forwards_of(j->s, screen, i, &stopped));
        }
    }
    if (!stopped) {
        return OK;
    }
    if (j->verdicts != NULL) { /* This marks the new targets. The reply is decided already. */
        struct smtp_policy unused;
        TRY(smtp_policy_apply(j->s, j->verdicts, buf_slice(&j->mail->header), &unused));
    }
    return smtp_envelope_prune(e);
}

static enum err apply_lists(struct decision *j)
{
    struct smtp_envelope *e = &j->s->envelope;
    const struct screen screen = screen_of(j);
    j->allowed_by_all = e->n_remotes == 0;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        struct smtp_target *t = &e->targets[i];
        enum sender_listed listed = SENDER_LISTED_NOT;
        bool spam;
        TRY(screen_is_spam_for(&screen, t->name, &spam));
        if (t->has_senders) {
            TRY(smtp_sender_lists_check(j->s, t, buf_slice(&j->mail->header), j->verdicts, &listed));
        }
        t->junk = screen_graver(t->junk, screen_cause_of(spam, listed));
        j->allowed_by_all = j->allowed_by_all && listed == SENDER_LISTED_ALLOWED;
    }
    return OK;
}

/* Marks the mailboxes and remotes to which only quarantined RCPTs lead. No script runs for such a mailbox, since it
 * could file the message into INBOX or send its text elsewhere. */
static enum err apply_quarantine(struct smtp_envelope *e)
{
    bool *accepted = arena_calloc(e->arena, e->n_targets + e->n_remotes + 1, sizeof(*accepted));
    TRY_ALLOC(accepted);
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        for (uint32_t i = 0; i < r->n && !r->quarantined; i++) {
            accepted[r->targets[i]] = true;
        }
        for (uint32_t i = 0; i < r->n_remotes && !r->quarantined; i++) {
            accepted[e->n_targets + r->remotes[i]] = true;
        }
    }
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (!accepted[i]) {
            e->targets[i].junk = PB__JUNK_CAUSE__JUNK_MILTER;
            e->targets[i].has_sieve = false;
        }
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        e->remotes[i].quarantined = !accepted[e->n_targets + i];
    }
    return OK;
}

static enum err find_junk_folders(struct decision *j)
{
    struct smtp_envelope *e = &j->s->envelope;
    if (j->quarantines || (j->filtered.spam && j->s->authenticated)) {
        j->disposition = DISPOSITION_JUNK;
    }
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].junk != PB__JUNK_CAUSE__JUNK_NONE) {
            TRY(smtp_folder_set_junk(j->s->cfg->backend, e, &e->targets[i]));
            j->disposition = DISPOSITION_JUNK;
        }
    }
    return OK;
}

/* --- the decision --- */

static void refuse(struct decision *j, struct smtp_status st)
{
    j->status = st;
    j->disposition = smtp_status_temporary(&st) ? DISPOSITION_DEFERRED : DISPOSITION_REFUSED;
}

static enum err refuse_as_filter_says(struct decision *j)
{
    const struct filter_outcome *f = &j->filtered;
    struct smtp_status st = {f->code, arena_strdup(&j->s->arena, f->enhanced), arena_strdup(&j->s->arena, f->text)};
    if (st.enhanced == NULL || st.text == NULL) {
        return ERR_NOMEM;
    }
    refuse(j, st);
    return OK;
}

static enum err follow_filters(struct decision *j)
{
    if (j->filtered.action == FILTER_DEFER || j->filtered.action == FILTER_REJECT) {
        return refuse_as_filter_says(j);
    }
    if (j->filtered.action == FILTER_DISCARD) {
        j->disposition = DISPOSITION_DISCARDED;
        j->s->envelope.discarded = true;
        return OK;
    }
    TRY(stop_forwards(j));
    TRY(apply_lists(j));
    if (j->quarantines) {
        TRY(apply_quarantine(&j->s->envelope));
    }
    if (j->filtered.action == FILTER_GREYLIST && !j->allowed_by_all) {
        j->status = smtp_abuse_greylist(j->s);
    }
    if (j->status.code != 250) {
        j->disposition = DISPOSITION_GREYLISTED;
        return OK;
    }
    return find_junk_folders(j);
}

/* Whether the host, or a domain that may pass the message on, is in the organisation of one of the authors. */
static bool may_speak_for(const struct smtp_session *s, uint64_t authors)
{
    const struct smtp_envelope *e = &s->envelope;
    bool aligned = forgery_is_aligned(authors, s->cfg->hostname);
    for (uint32_t i = 0; i < e->n_mails && !aligned; i++) {
        aligned = forgery_is_aligned(authors, mail_address_domain(e->mails[i].originator));
    }
    for (uint32_t i = 0; i < e->n_targets && !aligned; i++) {
        aligned = e->targets[i].has_sieve && forgery_is_aligned(authors, mail_address_domain(e->targets[i].name));
    }
    return aligned;
}

static enum err find_unproven_authors(struct decision *j)
{
    struct smtp_session *s = j->s;
    struct forgery_authors authors;
    TRY(forgery_authors_of_incoming(s->cfg->backend, j->verdicts, buf_slice(&j->mail->header), &authors));
    s->envelope.unproven_authors = authors.unproven;
    if (authors.foreign != 0 && may_speak_for(s, authors.foreign)) {
        s->envelope.unproven_authors |= authors.foreign;
    }
    return OK;
}

static enum err decide(struct decision *j)
{
    struct smtp_session *s = j->s;
    s->envelope.screen = submit_screen_config(&s->cfg->submit);
    if (j->verdicts != NULL) {
        TRY(smtp_policy_apply(j->s, j->verdicts, buf_slice(&j->mail->header), &j->policy));
    }
    if (j->policy.status.code != 250) {
        refuse(j, j->policy.status);
        return OK;
    }
    if (j->verdicts != NULL && !s->authenticated) {
        TRY(find_unproven_authors(j));
    }
    TRY(query_filters(j));
    if (j->s->authenticated) {
        handle_user_spam(j);
    }
    return follow_filters(j);
}

/* --- who hears of it --- */

/* The best of a message's signatures. */
static enum verdict dkim_verdict(const struct dkim_results *dkim)
{
    for (uint32_t i = 0; i < dkim->n; i++) {
        if (dkim->list[i].verdict == VERDICT_PASS) {
            return VERDICT_PASS;
        }
    }
    return dkim->n > 0 ? dkim->list[0].verdict : VERDICT_NONE;
}

static void log_verdict(const struct decision *j)
{
    const struct verdicts *v = j->verdicts;
    const char *author = "";
    const char *results[4] = {"", "", "", ""};
    if (v != NULL) {
        author = v->dmarc.domain;
        results[0] = verdict_name(v->spf.verdict);
        results[1] = verdict_name(dkim_verdict(&v->dkim));
        results[2] = verdict_name(v->dmarc.verdict);
        results[3] = verdict_name(v->arc.verdict);
    }
    log_info("smtp.judged", "message checked", LOG_STR("id", j->s->envelope.id),
             LOG_STR("fate", dispositions[j->disposition].name), LOG_STR("author", author), LOG_STR("spf", results[0]),
             LOG_STR("dkim", results[1]), LOG_STR("dmarc", results[2]), LOG_STR("arc", results[3]),
             LOG_STR("filter", j->filtered.by), LOG_STR("note", j->filtered.note),
             LOG_STR("ip", conn_peer_ip(j->s->conn)));
}

static void count_for_reports(const struct decision *j)
{
    const struct smtp_envelope *e = &j->s->envelope;
    const struct dmarc_event event = {.ip = conn_peer_ip(j->s->conn),
                                      .recipient = e->rcpts[0].address,
                                      .header = buf_slice(&j->mail->header),
                                      .verdicts = j->verdicts,
                                      .disposition = j->policy.done,
                                      .override = j->policy.override};
    dmarc_counter_add(j->s->cfg->dmarc_counter, &event);
}

/* One user's block list says nothing of the client. */
static enum smtp_mail_class mail_class_of(const struct decision *j)
{
    if (j->disposition == DISPOSITION_REFUSED || j->disposition == DISPOSITION_DISCARDED) {
        return SMTP_MAIL_CLASS_REFUSED;
    }
    if (j->filtered.spam || j->policy.done != DMARC_POLICY_NONE) {
        return SMTP_MAIL_CLASS_JUNK;
    }
    return SMTP_MAIL_CLASS_GOOD;
}

static void announce_disposition(const struct decision *j)
{
    log_verdict(j);
    metric_inc(&dispositions[j->disposition].metric);
    if (j->verdicts != NULL && dmarc_results[j->verdicts->dmarc.verdict].name != NULL) {
        metric_inc(&dmarc_results[j->verdicts->dmarc.verdict]);
    }
    if (smtp_status_temporary(&j->status) || !smtp_session_from_outside(j->s)) { /* the first comes again */
        return;
    }
    smtp_abuse_record(j->s, mail_class_of(j), j->verdicts);
    if (j->verdicts != NULL) {
        count_for_reports(j);
    }
}

struct smtp_status smtp_verdict(struct smtp_session *s, struct spooled_message *mail, const struct verdicts *verdicts)
{
    const struct smtp_status good = smtp_status_of(OK, false);
    struct decision j = {
        .s = s, .mail = mail, .verdicts = verdicts, .policy = {.status = good}, .filtered = {.by = ""}, .status = good};
    if (decide(&j) != OK) {
        refuse(&j, smtp_status_of(ERR_UNAVAILABLE, false));
    }
    s->envelope.junk = j.filtered.spam;
    announce_disposition(&j);
    return j.status;
}
