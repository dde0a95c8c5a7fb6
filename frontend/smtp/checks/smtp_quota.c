#include "frontend/smtp/checks/smtp_quota.h"

#include <stdio.h>

#include "frontend/sieve_host/script_store.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define SEEN_FULL_SLOTS 4096
#define WARN_MS 2000 /* the client waits meanwhile */

/* Accounts that were full when this process last saw them. A wrong slot costs a call, or moves a refusal to DATA. */
static uint64_t seen_full[SEEN_FULL_SLOTS];

static bool was_seen_full(uint64_t account)
{
    return __atomic_load_n(&seen_full[account % SEEN_FULL_SLOTS], __ATOMIC_RELAXED) == account;
}

static void remember(uint64_t account, bool full)
{
    if (full != was_seen_full(account)) {
        __atomic_store_n(&seen_full[account % SEEN_FULL_SLOTS], full ? account : 0, __ATOMIC_RELAXED);
    }
}

void smtp_quota_remember(const struct smtp_envelope *e)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].full || e->targets[i].status == ERR_QUOTA) {
            remember(e->targets[i].account.v, true);
        }
    }
}

/* Without FEATURE_QUOTA storage refuses a message that does not fit, so the size that MAIL declared counts. */
static bool is_full(const struct smtp_session *s, const Pb__ReadAccountResult *a)
{
    uint64_t size = !backend_has(s->cfg->backend, FEATURE_QUOTA) ? s->envelope.options.size : 0;
    if (a->remote != NULL && (a->remote->remote || a->remote->frozen)) { /* its mail is queued */
        return false;
    }
    return (a->quota_bytes > 0 && a->used_bytes + size >= a->quota_bytes) ||
           (a->quota_messages > 0 && a->used_messages >= a->quota_messages);
}

/* A forward without a copy needs no room. Whether a script makes one of this message is known after DATA. */
static enum err may_only_redirect(struct smtp_session *s, const Pb__ResolvedTarget *t, bool *out)
{
    struct account_ref account = {.id = {t->account}, .shard = {t->shard}};
    struct sieve_script scripts[SCRIPT_CHAIN_MAX];
    uint32_t n = 0;
    bool may = false;
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES + SCRIPT_CHAIN_MAX * SIEVE_PROGRAM_BYTES_MAX);
    if (t->has_sieve && s->cfg->scripts != NULL) {
        (void)snprintf(account.name, sizeof(account.name), "%s", t->name);
        TRY(script_store_load_chain(s->cfg->backend, &account, &arena, scripts, &n));
    }
    for (uint32_t i = 0; i < n && !may; i++) {
        TRY(sieve_program_may_only_redirect(scripts[i].program, &may));
    }
    *out = may;
    return OK;
}

/* The user hears of a full mailbox although no delivery gets that far. If this fails, the next refusal tries again. */
static void have_warned(struct smtp_session *s, const Pb__ResolvedTarget *t, struct arena *arena)
{
    SCOPED_REPLY(reply);
    Pb__OpQuotaWarn op = PB__OP_QUOTA_WARN__INIT;
    op.account = t->account;
    struct backend_request call = {
        .shard = {t->shard}, .account = {t->account}, .call = rpc_quota_warn(&op), .timeout_ms = WARN_MS};
    (void)!backend_call(s->cfg->backend, &call, arena, &reply);
}

static enum err check_account(struct smtp_session *s, const Pb__ResolvedTarget *t, struct arena *arena)
{
    const Pb__ReadAccountResult *a = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    bool redirects;
    req.account = t->account;
    struct backend_request call = {.shard = {t->shard}, .account = {t->account}, .call = rpc_account(&req, &a)};
    TRY(backend_call(s->cfg->backend, &call, arena, &reply));
    bool full = a != NULL && is_full(s, a);
    remember(t->account, full);
    if (!full) {
        return OK;
    }
    TRY(may_only_redirect(s, t, &redirects));
    if (redirects) {
        return OK;
    }
    if (a->warning_due && backend_has(s->cfg->backend, FEATURE_QUOTA)) {
        have_warned(s, t, arena);
    }
    return ERR_QUOTA;
}

/* Most servers send a small message for one mailbox with its commands in one group. The reply to its data then speaks
 * of that mailbox alone, so asking storage for room now would only cost a call, unless the mailbox was full before. */
static bool delivery_answers_for_room(struct smtp_session *s, const struct smtp_rcpt_options *options,
                                      const Pb__ReadResolveResult *r)
{
    const struct smtp_envelope *e = &s->envelope;
    struct slice next = conn_peek(s->conn);
    return s->role == SMTP_ROLE_MX && e->n_rcpts == 0 && r->n_targets == 1 && e->options.size <= BODY_INLINE_MAX &&
           !smtp_envelope_needs_queue(e, options) && !was_seen_full(r->targets[0]->account) &&
           (slice_istarts_with(next, "DATA\r\n") || slice_istarts_with(next, "BDAT "));
}

/* Full mailboxes are refused here when the reply to DATA could not name them: it stands for all recipients of an SMTP
 * transaction, or for all accounts of an alias. An alias is refused when all of its mailboxes are full; while storage
 * cannot keep copies for full mailboxes (envelope.copies_wait), when one is. */
enum err smtp_quota_check(struct smtp_session *s, const struct smtp_rcpt_options *options,
                          const Pb__ReadResolveResult *r, enum resolve_mode mode, struct arena *arena)
{
    size_t n = smtp_lookup_count_local(r);
    size_t full = 0;
    size_t gone = 0;
    if (n < r->n_targets && s->envelope.relays) { /* somebody elsewhere gets it */
        return OK;
    }
    if ((s->envelope.per_rcpt && (n == 1 || !s->envelope.copies_wait)) || delivery_answers_for_room(s, options, r)) {
        return OK;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == 0) {
            continue;
        }
        enum err err = check_account(s, r->targets[i], arena);
        if (err == ERR_QUOTA && s->envelope.copies_wait) {
            full++;
        } else if (err == ERR_NOTFOUND && mode == RESOLVE_FRESH && s->envelope.skips_removed) {
            gone++; /* a removal has left its name, and storage passes over it */
        } else if (err != OK) {
            return err;
        }
    }
    if (gone > 0 && gone == n) {
        return ERR_NOTFOUND;
    }
    if (full + gone == n) {
        return ERR_QUOTA;
    }
    return OK;
}
