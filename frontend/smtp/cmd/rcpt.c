#include "frontend/mail/local_count.h"
#include "frontend/smtp/checks/smtp_caught.h"
#include "frontend/smtp/checks/smtp_journal.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/checks/smtp_notify.h"
#include "frontend/smtp/checks/smtp_queue.h"
#include "frontend/smtp/checks/smtp_quota.h"
#include "frontend/smtp/checks/smtp_sender_lists.h"
#include "frontend/smtp/checks/smtp_srs.h"
#include "frontend/smtp/envelope/smtp_folder.h"
#include "frontend/smtp/session/smtp_log.h"
#include "frontend/smtp/smtp_state.h"
#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

static const struct smtp_status accepted = {250, "2.1.5", "recipient ok"};
static const struct smtp_status no_relay = {550, "5.7.1", SMTP_NO_RELAY_TEXT};
static const struct smtp_status no_domains = {451, "4.3.5", "this server has no mail domains yet, try again later"};
static const struct smtp_status too_many = {452, "4.5.3", "too many recipients for one transaction"};
static const struct smtp_status too_large = {450, "4.2.4", "this alias leads to too many addresses"};

/* A mail program has no queue, and sends to nobody if one recipient is refused. So a submission accepts a full mailbox,
 * and sets *out_full. Storage lets that copy wait, or refuses the data if nobody else gets the message. */
static enum err check_targets(struct smtp_session *s, const struct smtp_rcpt_options *options,
                              const Pb__ReadResolveResult *r, enum resolve_mode mode, struct arena *arena,
                              bool *out_full)
{
    enum err err = smtp_quota_check(s, options, r, mode, arena);
    *out_full = err == ERR_QUOTA && s->role == SMTP_ROLE_SUBMISSION && s->envelope.copies_wait;
    if (!*out_full) {
        TRY(err);
    }
    return smtp_folder_find_all(s->cfg->backend, &s->envelope, r, arena);
}

/* When mail cannot leave, an alias is still accepted for its local targets. */
static struct smtp_status check_queue(struct smtp_session *s, const struct smtp_rcpt_options *options,
                                      const Pb__ReadResolveResult *r, struct arena *arena)
{
    size_t local = smtp_lookup_count_local(r);
    bool needed = local == 0 || smtp_envelope_needs_queue(&s->envelope, options);
    bool leaves = local < r->n_targets && s->cfg->relay_accept;
    if (local == 0 && !leaves) {
        return (struct smtp_status){550, "5.7.1", "relaying is not configured"};
    }
    if ((needed || leaves) && smtp_queue_ready(s)) {
        return smtp_status_of(smtp_queue_prepare(s, arena), false);
    }
    if (needed) {
        return (struct smtp_status){
            451, "4.3.5", "the queue is not ready until all storage nodes are up and upgraded, try again later"};
    }
    return accepted;
}

/* One attempt to add a recipient, with one answer of the directory. */
struct rcpt_attempt {
    struct smtp_session *session;
    const struct smtp_path *to;
    const char *srs_sender;
    struct smtp_rcpt_options *options;
    const Pb__ReadResolveResult *answer; /* Forwards are followed. */
    enum resolve_mode mode;
    struct arena *arena;
    bool gone; /* Storage does not have one of the accounts. */
};

/* ERR_NOMEM counts as too many recipients, because the envelope's arena has a fixed size. */
static struct smtp_status rcpt_status_of_addition(enum err err)
{
    if (err == OK) {
        return accepted;
    }
    if (err == ERR_LIMIT || err == ERR_NOMEM || err == ERR_INVAL) {
        return too_many;
    }
    return smtp_status_of(err, false);
}

/* Leaves the address to a relay, which expands it after the reply. Until the cluster's upgrade no relay can. */
static struct smtp_status rcpt_accept_list(const struct rcpt_attempt *a)
{
    struct smtp_session *s = a->session;
    const struct smtp_rcpt rcpt = {.address = (char *)(uintptr_t)a->to->mailbox, .srs_sender = a->srs_sender};
    const char *name = NULL;
    if (!s->envelope.large_lists) {
        return too_large;
    }
    enum err err = smtp_queue_prepare(s, a->arena);
    if (err == OK) {
        err = smtp_lookup_name(s, &rcpt, a->arena, &name);
    }
    if (err != OK) {
        return smtp_status_of(err, false);
    }
    return rcpt_status_of_addition(
        smtp_journal_add_rcpt(&s->envelope, a->to->mailbox, a->srs_sender, name, a->options, a->answer));
}

/* After a 452 a server sends the other recipients in a new transaction. That cannot help an alias that is too large
 * by itself, and a mail program does not try it. */
static bool may_overflow_into_queue(const struct rcpt_attempt *a)
{
    const struct smtp_envelope *e = &a->session->envelope;
    const Pb__ReadResolveResult *r = a->answer;
    return e->large_lists && r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL &&
           (r->n_targets + r->n_nobody > 1 || r->n_forwarders > 1 || (e->submitted && !smtp_lookup_is_relayed(r)));
}

static struct smtp_status rcpt_accept_targets(struct rcpt_attempt *a)
{
    struct smtp_session *s = a->session;
    const struct smtp_status st = check_queue(s, a->options, a->answer, a->arena);
    if (st.code != 250) {
        return st;
    }
    bool full = false;
    enum err err = check_targets(s, a->options, a->answer, a->mode, a->arena, &full);
    a->gone = err == ERR_NOTFOUND;
    if (err != OK) {
        return smtp_status_of(err, s->cfg->quota_permanent);
    }
    err = smtp_caught_check(s, a->to->mailbox, a->answer);
    if (err != OK) {
        return rcpt_status_of_addition(err);
    }
    err = smtp_journal_add_rcpt(&s->envelope, a->to->mailbox, a->srs_sender, NULL, a->options, a->answer);
    if (err == ERR_NOTFOUND) {
        return (struct smtp_status){550, "5.1.3", "no mail can be sent to such an address"};
    }
    if (err == ERR_LIMIT && may_overflow_into_queue(a)) {
        return rcpt_accept_list(a);
    }
    if (err != OK) {
        return rcpt_status_of_addition(err);
    }
    s->envelope.rcpts[s->envelope.n_rcpts - 1].full = full;
    if (smtp_lookup_is_relayed(a->answer)) {
        smtp_metric_add(s->role, SMTP_METRIC_RECIPIENTS_RELAYED, 1);
    }
    return accepted;
}

/* Returns how many local recipients the address costs the user. They are counted in the user's shard, so the message
 * needs a SEND. */
static enum err rcpt_count_local(const struct rcpt_attempt *a, uint32_t *out)
{
    struct smtp_session *s = a->session;
    *out = 0;
    TRY(smtp_lookup_mark_passed_on(s, a->answer));
    if (s->authenticated && local_count_enabled(&s->cfg->submit)) {
        TRY(local_count_address(&s->cfg->submit, s->account.name, a->to->mailbox, a->answer, out));
    }
    s->envelope.counts_local = s->envelope.counts_local || *out > 0;
    return OK;
}

static struct smtp_status rcpt_accept_counted(struct rcpt_attempt *a)
{
    struct smtp_envelope *e = &a->session->envelope;
    const uint32_t reached_before = e->n_targets + e->n_lists;
    uint32_t counted;
    const enum err err = rcpt_count_local(a, &counted);
    if (err != OK) {
        return smtp_status_of(err, false);
    }
    const struct smtp_status st = a->answer->n_targets == 0 ? rcpt_accept_list(a) : rcpt_accept_targets(a);
    e->n_counted += u32_min(counted, e->n_targets + e->n_lists - reached_before); /* A mailbox counts only once. */
    return st;
}

static struct smtp_status rcpt_accept(struct rcpt_attempt *a)
{
    const Pb__ReadResolveResult *r = a->answer;
    if (r->no_domains) {
        return no_domains;
    }
    if (r->n_targets == 0 && r->kind != PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
        return r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL ? no_relay : smtp_status_of_unknown();
    }
    struct smtp_status st = smtp_abuse_rcpt(a->session, a->to->mailbox);
    if (st.code == 250) {
        st = smtp_notify_rcpt(a->session, r, a->options);
    }
    if (st.code != 250) {
        return st;
    }
    return rcpt_accept_counted(a);
}

/* For a refusal that was decided without the directory. An empty cluster may have replaced a lost one, so it turns a
 * 5xx into a 451. */
static struct smtp_status refusal_confirm(struct smtp_session *s, struct smtp_status refusal)
{
    if (refusal.code < 500) {
        return refusal;
    }
    SCOPED_ARENA(arena, 1024 * 1024);
    const Pb__ReadResolveResult *r = NULL;
    enum err err = backend_resolve(s->cfg->backend, slice_str("postmaster"), &arena, &r);
    if (err != OK) {
        return smtp_status_of(err, false);
    }
    return r->refusals_wait ? no_domains : refusal;
}

/* The accounts of an address that also leads elsewhere are not asked before the 250 (smtp_quota_check). */
static bool has_unchecked_accounts(const struct smtp_session *s, const Pb__ReadResolveResult *r)
{
    size_t local = smtp_lookup_count_local(r);
    return s->cfg->relay_accept && local > 0 && local < r->n_targets;
}

/* *out_doubtful: the recipient was not added, and a newer answer of the directory may change that. */
static struct smtp_status rcpt_try(struct smtp_session *s, const struct smtp_path *to,
                                   struct smtp_rcpt_options *options, enum resolve_mode mode,
                                   struct smtp_log_accounts *out_refused, bool *out_doubtful)
{
    SCOPED_ARENA(arena, 1024 * 1024);
    const Pb__ReadResolveResult *r = NULL;
    const char *srs_sender = NULL;
    enum err err = smtp_lookup_rcpt(s, to, mode, &arena, &r, &srs_sender);
    if (err == OK && mode != RESOLVE_FRESH && has_unchecked_accounts(s, smtp_lookup_follow(s, r))) {
        err = smtp_lookup_rcpt(s, to, RESOLVE_FRESH, &arena, &r, &srs_sender);
    }
    if (err == ERR_AUTH) {
        return (struct smtp_status){550, "5.1.1", "this return address is forged or too old"};
    }
    if (err != OK) {
        return smtp_status_of(err, s->cfg->quota_permanent);
    }
    if (smtp_srs_needs_own_transaction(&s->envelope, srs_sender != NULL)) {
        return too_many;
    }
    struct rcpt_attempt attempt = {s, to, srs_sender, options, smtp_lookup_follow(s, r), mode, &arena, false};
    struct smtp_status st = smtp_lists_rcpt(s, r);
    if (st.code >= 500 && mode == RESOLVE_FRESH) { /* the try that counts */
        smtp_metric_add(s->role, SMTP_METRIC_SENDERS_BLOCKED, 1);
    }
    if (st.code == 250) {
        st = rcpt_accept(&attempt);
    }
    if (st.code == 250) {
        s->envelope.rcpts[s->envelope.n_rcpts - 1].srs_sender = srs_sender;
    }
    out_refused->n = 0;
    for (size_t i = 0; i < r->n_targets && st.code != 250; i++) {
        smtp_log_accounts_add(out_refused, r->targets[i]->account);
    }
    *out_doubtful = attempt.gone || (st.code >= 500 && r->n_targets > 0);
    return st;
}

static struct smtp_status rcpt_add(struct smtp_session *s, const struct smtp_path *to,
                                   struct smtp_rcpt_options *options, struct smtp_log_accounts *out_refused)
{
    if (to->utf8 && !s->envelope.options.utf8) {
        return (struct smtp_status){553, "5.6.7", "this address needs SMTPUTF8"};
    }
    if (to->literal && !s->authenticated) { /* none of our domains is an address */
        return refusal_confirm(s, no_relay);
    }
    if (s->envelope.n_rcpts >= s->cfg->recipients_max) {
        return too_many;
    }
    bool doubtful = false;
    struct smtp_status st = rcpt_try(s, to, options, RESOLVE_KNOWN, out_refused, &doubtful);
    if (doubtful) {
        st = rcpt_try(s, to, options, RESOLVE_FRESH, out_refused, &doubtful);
    }
    return st;
}

static enum err rcpt_run(struct smtp_session *s, struct slice args)
{
    struct smtp_path to;
    struct slice rest;
    struct smtp_log_accounts refused = {.n = 0};
    struct smtp_status st = {501, "5.1.3", "syntax: RCPT TO:<address>"};
    struct slice address = args;
    if (smtp_keyword_cut(&address, "TO") && smtp_path_parse(address, false, &to, &rest) == OK) {
        address = slice_str(to.mailbox);
        struct smtp_offer offer = smtp_queue_offer(s);
        struct smtp_rcpt_options options;
        st = smtp_options_parse_rcpt(rest, &offer, &options);
        if (st.code == 250) {
            st = refusal_confirm(s, smtp_abuse_dnsbl(s, to.mailbox));
        }
        if (st.code == 250) {
            st = rcpt_add(s, &to, &options, &refused);
        }
    }
    if (st.code != 250) {
        smtp_metric_add(s->role, SMTP_METRIC_RECIPIENTS_REFUSED, 1);
        smtp_log_refused(s, address, &refused, &st);
        smtp_abuse_rcpt_refused(s, &st);
        return smtp_reply_refused_rcpt(s, st);
    }
    TRY(smtp_session_enter(s, SMTP_STATE_RCPT));
    return smtp_reply_status(s, st);
}

/* RFC 5321, 4.1.1.3 */
SMTP_CMD(rcpt) = {
    .name = "RCPT",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATE_MAIL | SMTP_STATE_RCPT,
    .args = SMTP_ARGS_REQUIRED,
    .syntax = "TO:<address>",
    .order = "MAIL first",
    .run = rcpt_run,
};
