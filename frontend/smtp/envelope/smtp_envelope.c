#include "frontend/smtp/envelope/smtp_envelope.h"

#include <string.h>

#include "frontend/mail/forward_owner.h"
#include "frontend/smtp/envelope/smtp_envelope_internal.h"
#include "proto/base/minmax.h"
#include "proto/mail/queue.h"

#define FORWARD_TRACE_BYTES 16
#define TARGET_BYTES 32 /* What the row of a target takes beside its texts. */
/* Aliases leave room for the RCPTs that follow, because a relay can expand them instead. */
#define ALIASES_BYTES_MAX (SMTP_TARGET_BYTES_MAX / 4 * 3)

/* The same mailbox twice is one target. Recipients that share a mailbox also share their commit shard. */
static bool find_target(const struct smtp_envelope *e, uint32_t commit_shard, struct account_id account,
                        const char *mailbox, uint32_t *out)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        const struct smtp_target *t = &e->targets[i];
        if (t->commit_shard == commit_shard && t->account.v == account.v && strcmp(t->mailbox, mailbox) == 0) {
            *out = i;
            return true;
        }
    }
    return false;
}

/* An LMTP recipient that needs no queue is not put into a SEND, whose answer could not refuse it alone. */
static enum err find_commit_shard(struct smtp_envelope *e, const struct smtp_commit_shard *wanted, uint32_t *out)
{
    for (uint32_t i = 0; i < e->n_commit_shards; i++) {
        if (!e->per_rcpt ||
            (e->commit_shards[i].shard.v == wanted->shard.v && e->commit_shards[i].queues == wanted->queues)) {
            *out = i;
            return OK;
        }
    }
    if (e->n_commit_shards == SMTP_COMMIT_SHARDS_MAX) {
        return ERR_LIMIT;
    }
    TRY(smtp_envelope_grow(e, (void **)&e->commit_shards, &e->cap_commit_shards, e->n_commit_shards + 1,
                           sizeof(*e->commit_shards)));
    e->commit_shards[e->n_commit_shards] = *wanted;
    *out = e->n_commit_shards++;
    return OK;
}

/* queues: the RCPT needs the queue, whatever its targets. */
static enum err choose_commit_shard(struct smtp_envelope *e, const Pb__ReadResolveResult *to, bool queues,
                                    uint32_t *out)
{
    struct smtp_commit_shard commit_shard = {.shard = e->shard, .queues = queues};
    for (size_t i = 0; i < to->n_targets; i++) {
        const Pb__ResolvedTarget *t = to->targets[i];
        uint64_t account = t->account;
        if (account == 0 && e->relays) {
            commit_shard.queues = true;
            account = t->forwarder;
        }
        if (commit_shard.account.v == 0 && account != 0) {
            commit_shard.account.v = account;
            commit_shard.shard.v = t->shard;
        }
    }
    TRY(smtp_envelope_join(e, to, out));
    if (*out != SMTP_NO_COMMIT_SHARD) {
        e->commit_shards[*out].queues |= commit_shard.queues;
        return OK;
    }
    TRY(find_commit_shard(e, &commit_shard, out));
    if (!commit_shard.queues || e->user == NULL || e->n_mails > 0) {
        return OK;
    }
    e->commit_shards[*out] = (struct smtp_commit_shard){.shard = e->shard, .account = e->user_account, .queues = true};
    return smtp_envelope_add_user_mail(e);
}

/* The rows of a commit shard's entry: recipients of its own shard, and handoffs. */
static uint32_t count_rows(const struct smtp_envelope *e, uint32_t commit_shard)
{
    uint32_t shard = e->commit_shards[commit_shard].shard.v;
    uint32_t rows = 0;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        const struct smtp_target *t = &e->targets[i];
        if (t->commit_shard == commit_shard && (t->first || t->shard.v == shard)) {
            rows++;
        }
    }
    for (uint32_t i = 0; i < e->n_mails; i++) {
        if (e->mails[i].commit_shard == commit_shard && e->mails[i].shard.v != shard) {
            rows++;
        }
    }
    return rows;
}

static enum err copy_texts(struct arena *a, const Pb__ResolvedTarget *t, const char *mailbox, struct smtp_target *out)
{
    out->mailbox = arena_strdup(a, mailbox);
    out->name = arena_strdup(a, t->name);
    out->alias = arena_strdup(a, t->alias);
    if (out->mailbox == NULL || out->name == NULL || out->alias == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* may_wait: the recipient is an alias that reaches others, too. */
static enum err add_target(struct smtp_envelope *e, const Pb__ResolvedTarget *t, const struct smtp_rcpt *r,
                           enum smtp_route route, bool may_wait, uint32_t *out)
{
    struct smtp_target n = {.dsn = r->dsn,
                            .route = route,
                            .account = {t->account},
                            .shard = {t->shard},
                            .commit_shard = r->commit_shard,
                            .address = r->address,
                            .may_wait = may_wait,
                            .has_senders = t->has_senders,
                            .has_sieve = t->has_sieve,
                            .has_vacation = t->has_vacation};
    const char *mailbox = e->detail_folders && t->detail_folder != NULL ? t->detail_folder : "";
    if (find_target(e, n.commit_shard, n.account, mailbox, out)) {
        e->targets[*out].several_rcpts |= !slice_ieq_str(slice_str(r->address), e->targets[*out].address) ||
                                          (r->catch_all && r->lmtp_orcpt[0] != '\0');
        /* Prefer the more direct address, because the earlier one may be a Bcc recipient's. A queued copy takes its
         * X-Original-To from `address`, so replace that too. */
        if (route < e->targets[*out].route) {
            TRY(smtp_envelope_charge(e, strlen(r->address)));
            e->targets[*out].route = route;
            e->targets[*out].address = r->address;
            TRY(smtp_envelope_choose_fields(e, r, t, &e->targets[*out]));
        }
        e->targets[*out].may_wait = e->targets[*out].may_wait && may_wait;
        return smtp_envelope_merge_dsn(e, &e->targets[*out].dsn, r);
    }
    uint32_t in_shard = smtp_envelope_count_shard(e, n.commit_shard, n.shard);
    if (e->n_targets + e->n_remotes >= e->targets_max || in_shard == SMTP_COMMIT_SHARD_TARGETS_MAX) {
        return ERR_LIMIT;
    }
    n.first = in_shard == 0;
    TRY(smtp_envelope_charge(e, strlen(mailbox) + strlen(r->address) + strlen(r->dsn.orcpt) + TARGET_BYTES));
    TRY(smtp_envelope_grow(e, (void **)&e->targets, &e->cap_targets, e->n_targets + 1, sizeof(*e->targets)));
    TRY(copy_texts(e->arena, t, mailbox, &n));
    TRY(smtp_envelope_choose_fields(e, r, t, &n));
    e->targets[e->n_targets] = n;
    *out = e->n_targets++;
    return OK;
}

static enum err add_missed(struct smtp_envelope *e, struct smtp_rcpt *r, const char *address, bool elsewhere)
{
    struct smtp_missed *m = &r->missed[r->n_missed];
    if (e->n_missed >= e->targets_max) {
        return ERR_LIMIT;
    }
    if (r->n_missed < SMTP_COMMIT_SHARD_TARGETS_MAX) {
        TRY(smtp_envelope_charge(e, strlen(address) + strlen(r->address) + strlen(r->dsn.orcpt) + 64));
    }
    m->address = arena_strdup(e->arena, address);
    m->elsewhere = elsewhere;
    TRY_ALLOC(m->address);
    r->n_missed++;
    e->n_missed++;
    return OK;
}

/* If several forwards lead to one copy, the trace records the first. */
static enum err record_forward(struct smtp_envelope *e, struct forward_trace forward, struct forward_trace *io)
{
    if (!e->traces_forwards || forward.account == 0 || io->account != 0) {
        return OK;
    }
    TRY(smtp_envelope_charge(e, FORWARD_TRACE_BYTES));
    *io = forward;
    return OK;
}

static enum err add_elsewhere(struct smtp_envelope *e, struct smtp_rcpt *r, const Pb__ResolvedTarget *t,
                              struct forward_trace forward)
{
    enum err err = ERR_INVAL;
    if (e->relays) {
        err = smtp_envelope_add_remote(e, r, t, &r->remotes[r->n_remotes]);
    }
    if (err == ERR_INVAL) {
        return add_missed(e, r, t->remote_address, true);
    }
    TRY(err);
    return record_forward(e, forward, &e->remotes[r->remotes[r->n_remotes++]].forward);
}

/* Mail is never refused for a reply, so those beyond the limit send none. */
static enum err add_answering(struct smtp_envelope *e, const struct smtp_rcpt *r, const Pb__ResolvedTarget *t)
{
    struct smtp_target n = {.account = {t->account},
                            .shard = {t->shard},
                            .commit_shard = r->commit_shard,
                            .address = r->address,
                            .has_senders = t->has_senders};
    if (e->n_answering >= e->targets_max) {
        return OK;
    }
    TRY(smtp_envelope_grow(e, (void **)&e->answering, &e->cap_answering, e->n_answering + 1, sizeof(*e->answering)));
    TRY(copy_texts(e->arena, t, "", &n));
    e->answering[e->n_answering++] = n;
    return OK;
}

static enum err add_all(struct smtp_envelope *e, struct smtp_rcpt *r, const Pb__ReadResolveResult *to)
{
    size_t reached = 0;
    bool answered = false;
    for (size_t i = 0; i < to->n_targets; i++) {
        if (to->targets[i]->account != 0 || e->relays) {
            reached++;
        }
    }
    for (size_t i = 0; i < to->n_targets; i++) {
        const Pb__ResolvedTarget *t = to->targets[i];
        const uint32_t before = r->n + r->n_remotes;
        if (answered) { /* one target answers for the success of an alias (RFC 3461, 5.2.7.3) */
            r->dsn.notify = queue_notify_without_success(r->dsn.notify);
        }
        if (t->account == 0) {
            TRY(add_elsewhere(e, r, t, forward_trace_of(to, t)));
        } else {
            TRY(add_target(e, t, r, smtp_envelope_route(to, t), e->copies_wait && reached > 1, &r->targets[r->n]));
            TRY(record_forward(e, forward_trace_of(to, t), &e->targets[r->targets[r->n]].forward));
            if (r->reaches != NULL) {
                r->reaches[r->n] = (struct smtp_reach){smtp_envelope_route(to, t), forward_owner_of_mailbox(to, t)};
            }
            r->n++;
        }
        answered = answered || (r->n + r->n_remotes > before && submit_owner_of(t, e->private_forwards).account == 0);
    }
    for (size_t i = 0; i < to->n_nobody; i++) {
        TRY(add_missed(e, r, to->nobody[i], false));
    }
    for (size_t i = 0; i < to->n_answering; i++) {
        TRY(add_answering(e, r, to->answering[i]));
    }
    return OK;
}

bool smtp_envelope_needs_queue(const struct smtp_envelope *e, const struct smtp_rcpt_options *options)
{
    bool dsn = options->notify != 0 || options->orcpt.n > 0 || e->options.envid[0] != '\0' ||
               (e->options.flags & (QUEUE_FLAG_RET_FULL | QUEUE_FLAG_RET_HEADERS)) != 0;
    bool success = (options->notify & QUEUE_NOTIFY_SUCCESS) != 0; /* servers give the other parameters routinely */
    return success || (dsn && e->submitted) || e->options.release_ms != 0 || e->sent_copy || e->counts_local;
}

/* Whether the commit shard's request has a row for each target, and for each missing alias member that needs a DSN. An
 * alias with too many missing members could never get mail, so the first recipient is accepted without those rows. */
static bool rows_fit(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    uint32_t missed = e->n_rcpts == 0 ? 0 : r->n_missed;
    for (uint32_t i = 0; i < e->n_rcpts && e->n_missed > 0; i++) {
        missed += e->rcpts[i].commit_shard == r->commit_shard ? e->rcpts[i].n_missed : 0;
    }
    uint32_t rows = count_rows(e, r->commit_shard);
    if (e->n_reserved > 0) { /* The reserved rows may be needed in any shard. */
        rows = u32_max(rows, e->n_targets) + e->n_reserved;
    }
    return rows + missed <= SMTP_COMMIT_SHARD_TARGETS_MAX;
}

static bool is_among_targets(const Pb__ReadResolveResult *to, uint64_t account)
{
    for (size_t i = 0; i < to->n_targets; i++) {
        if (to->targets[i]->account == account) {
            return true;
        }
    }
    return false;
}

static enum err reserve_for_forwarders(struct smtp_envelope *e, struct smtp_rcpt *r, const Pb__ReadResolveResult *to)
{
    r->forwards = to->n_forwarders > 0;
    for (size_t i = 0; i < to->n_forwarders; i++) {
        e->forwarder_has_senders = e->forwarder_has_senders || to->forwarders[i]->has_senders;
        if (e->large_lists && !is_among_targets(to, to->forwarders[i]->account)) {
            e->n_reserved++;
            TRY(smtp_envelope_charge(e, strlen(r->address) + strlen(r->dsn.orcpt) + TARGET_BYTES));
        }
    }
    return OK;
}

/* Gives the RCPT empty arrays with room for this answer, or for the one remote of a large list. */
static enum err rcpt_allocate(struct smtp_envelope *e, struct smtp_rcpt *r, const Pb__ReadResolveResult *to)
{
    uint32_t *indexes = arena_calloc(e->arena, 2 * to->n_targets + 1, sizeof(*indexes));
    struct smtp_missed *missed = arena_calloc(e->arena, to->n_targets + to->n_nobody + 1, sizeof(*missed));
    TRY_ALLOC(indexes);
    TRY_ALLOC(missed);
    if (to->n_forwarders > 0) {
        r->reaches = arena_calloc(e->arena, to->n_targets + 1, sizeof(*r->reaches));
        TRY_ALLOC(r->reaches);
    } else {
        r->reaches = NULL;
    }
    r->targets = indexes;
    r->remotes = indexes + to->n_targets;
    r->missed = missed;
    r->n = r->n_remotes = r->n_missed = 0;
    return OK;
}

static enum err rcpt_expand(struct smtp_envelope *e, struct smtp_rcpt *r, bool queues, const Pb__ReadResolveResult *to)
{
    TRY(rcpt_allocate(e, r, to));
    TRY(choose_commit_shard(e, to, queues, &r->commit_shard));
    TRY(add_all(e, r, to));
    TRY(reserve_for_forwarders(e, r, to));
    if (r->n + r->n_remotes == 0) {
        return ERR_NOTFOUND;
    }
    if (e->large_lists && to->n_targets > 1 && e->bytes > ALIASES_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err rcpt_leave_to_relay(struct smtp_envelope *e, struct smtp_rcpt *r, const char *name)
{
    static const Pb__ReadResolveResult no_targets = PB__READ_RESOLVE_RESULT__INIT;
    TRY(rcpt_allocate(e, r, &no_targets));
    TRY(choose_commit_shard(e, &no_targets, true, &r->commit_shard));
    for (uint32_t i = 0; i < e->n_mails; i++) {
        if (e->mails[i].list) { /* All lists share one mail, even if its commit shard was joined with another. */
            r->commit_shard = e->mails[i].commit_shard;
        }
    }
    return smtp_envelope_add_list_remote(e, r, name);
}

/* list_name is NULL unless a relay is to expand the address. */
static enum err add_rcpt(struct smtp_envelope *e, const char *address, const char *list_name,
                         const struct smtp_rcpt_options *options, const Pb__ReadResolveResult *to)
{
    struct smtp_rcpt r = {.dsn.notify = options->notify, .position = e->n_rcpts};
    r.address = arena_strdup(e->arena, address);
    r.domain = arena_strdup(e->arena, to->domain);
    r.dsn.orcpt = arena_slice_str(e->arena, options->orcpt);
    if (r.address == NULL || r.domain == NULL || r.dsn.orcpt == NULL) {
        return ERR_NOMEM;
    }
    r.lmtp_orcpt = e->per_rcpt && options->given_orcpt.n > 0 ? arena_slice_str(e->arena, options->given_orcpt) : "";
    TRY_ALLOC(r.lmtp_orcpt);
    r.catch_all = recipient_fields_is_caught(to);
    if (list_name != NULL) {
        TRY(rcpt_leave_to_relay(e, &r, list_name));
    } else {
        TRY(rcpt_expand(e, &r, smtp_envelope_needs_queue(e, options), to));
    }
    if (e->n_rcpts >= e->targets_max || !rows_fit(e, &r)) {
        return ERR_LIMIT;
    }
    TRY(smtp_envelope_grow(e, (void **)&e->rcpts, &e->cap_rcpts, e->n_rcpts + 1, sizeof(*e->rcpts)));
    e->rcpts[e->n_rcpts++] = r;
    return OK;
}

enum err smtp_envelope_add_list(struct smtp_envelope *e, const char *address, const char *name,
                                const struct smtp_rcpt_options *options, const Pb__ReadResolveResult *to)
{
    const struct smtp_envelope before = *e;
    struct smtp_commit_shard first = {0}; /* a submission's may move */
    if (e->n_commit_shards > 0) {
        first = e->commit_shards[0];
    }
    e->to_pending = e->to_pending || (to->pending && !to->follows_mx);
    enum err err = add_rcpt(e, address, name, options, to);
    if (err != OK) {
        *e = before;
        if (e->n_commit_shards > 0 && !e->per_rcpt) { /* For LMTP, commit shards that were joined stay so. */
            e->commit_shards[0] = first;
        }
    }
    return err;
}

enum err smtp_envelope_add(struct smtp_envelope *e, const char *address, const struct smtp_rcpt_options *options,
                           const Pb__ReadResolveResult *to)
{
    return smtp_envelope_add_list(e, address, NULL, options, to);
}

/* --- stopped forwards --- */

static void drop_answering_of(struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < e->n_answering; i++) {
        if (e->answering[i].address != r->address) {
            e->answering[n++] = e->answering[i];
        }
    }
    e->n_answering = n;
}

void smtp_envelope_forget_owners(struct smtp_envelope *e)
{
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        e->remotes[i].owner_unknown = true;
    }
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        for (uint32_t i = 0; i < r->n_remotes && !r->forwards; i++) {
            e->remotes[r->remotes[i]].owner_unknown = false;
        }
    }
}

/* RCPT has reserved the room for the new targets, so the limits do not count them again. */
enum err smtp_envelope_replace(struct smtp_envelope *e, uint32_t rcpt, const Pb__ReadResolveResult *to)
{
    struct smtp_rcpt r = e->rcpts[rcpt];
    const size_t bytes = e->bytes;
    e->n_missed -= r.n_missed;
    e->targets_max += (uint32_t)to->n_forwarders;
    e->bytes = 0;
    drop_answering_of(e, &r);
    TRY(rcpt_allocate(e, &r, to));
    TRY(add_all(e, &r, to));
    e->bytes = bytes;
    e->rcpts[rcpt] = r;
    return OK;
}
