/* Fills a request's local recipients from an envelope, and records its result there. */
#include "frontend/sieve_host/script_decide.h"
#include "frontend/smtp/envelope/smtp_envelope_internal.h"

static bool is_direct(const struct smtp_envelope *e, const struct smtp_target *t)
{
    return t->shard.v == e->commit_shards[t->commit_shard].shard.v;
}

static Pb__Recipient *recipient_new(const struct smtp_envelope *e, const struct smtp_target *t, struct arena *arena)
{
    Pb__Recipient *r = arena_alloc(arena, sizeof(*r));
    if (r != NULL) {
        pb__recipient__init(r);
        r->account = t->account.v;
        r->mailbox = t->mailbox;
        r->special_use = t->special_use;
        r->address = t->address;
        r->orcpt = t->dsn.orcpt;
        r->notify = t->dsn.notify;
        r->expendable = screen_is_expendable(t->junk, e->submitted && e->junk);
        r->forward_account = t->forward.account;
        r->forward_named = t->forward.named;
        screen_describe(e->screen, t->junk, r);
    }
    return r;
}

/* The handoff row of a shard; made with room for all targets. */
static Pb__Handoff *handoff_of(Pb__OpDeliver *op, struct shard_id shard, uint32_t room, struct arena *arena)
{
    for (size_t i = 0; i < op->n_handoffs; i++) {
        if (op->handoffs[i]->shard == shard.v) {
            return op->handoffs[i];
        }
    }
    Pb__Handoff *h = arena_alloc(arena, sizeof(*h));
    if (h == NULL) {
        return NULL;
    }
    pb__handoff__init(h);
    h->shard = shard.v;
    h->recipients = arena_calloc(arena, room, sizeof(Pb__Recipient *));
    if (h->recipients == NULL) {
        return NULL;
    }
    op->handoffs[op->n_handoffs++] = h;
    return h;
}

/* A copy for a full mailbox waits where its refusal would be that of others too, who would then get the message again.
 * Storage still refuses if nobody takes the message. */
static bool may_wait(const struct smtp_envelope *e, const struct smtp_target *t)
{
    return t->may_wait || (e->copies_wait && (e->commit_shards[t->commit_shard].queues ||
                                              (!e->per_rcpt && e->n_targets + e->n_remotes > 1)));
}

/* Whether the alias that has led to the target also sends the message to another server. */
static bool alias_forwards(const struct smtp_envelope *e, const struct smtp_target *t)
{
    for (const struct smtp_rcpt *r = e->rcpts; e->n_remotes > 0 && r < e->rcpts + e->n_rcpts; r++) {
        for (uint32_t i = 0; r->address == t->address && i < r->n_remotes; i++) {
            if (!e->mails[e->remotes[r->remotes[i]].mail].loops) {
                return true;
            }
        }
    }
    return false;
}

/* A target of the same alias that has its row under an earlier RCPT, which has led to it too. NULL: there is none. */
static const struct smtp_target *shared_member(const struct smtp_envelope *e, const struct smtp_target *t)
{
    for (const struct smtp_rcpt *r = e->rcpts + 1; r < e->rcpts + e->n_rcpts; r++) {
        for (uint32_t i = 0; r->address == t->address && i < r->n; i++) {
            if (e->targets[r->targets[i]].address != t->address) {
                return &e->targets[r->targets[i]];
            }
        }
    }
    return NULL;
}

/* Storage finds the members of an alias by their address, so it has to be told of one that has another. */
static enum err fill_shared_member(const struct smtp_envelope *e, const struct smtp_target *t, struct arena *arena,
                                   Pb__Recipient *r)
{
    const struct smtp_target *shared = shared_member(e, t);
    Pb__AliasMember member = PB__ALIAS_MEMBER__INIT;
    if (shared == NULL) {
        return OK;
    }
    member.account = shared->account.v;
    member.shard = shared->shard.v;
    Pb__AliasMember *kept = arena_dup(arena, &member, sizeof(member));
    r->other_members = arena_dup(arena, &kept, sizeof(Pb__AliasMember *));
    if (kept == NULL || r->other_members == NULL) {
        return ERR_NOMEM;
    }
    r->n_other_members = 1;
    return OK;
}

static enum err fill_target(const struct smtp_envelope *e, const struct smtp_target *t, struct arena *arena,
                            Pb__OpDeliver *op)
{
    Pb__Recipient *r = recipient_new(e, t, arena);
    TRY_ALLOC(r);
    if (e->adds_fields) {
        recipient_fields_fill(smtp_envelope_fields_of(e, t), e->fields_offset, r);
    }
    r->member = t->may_wait && e->skips_removed;
    r->alias_served = r->member && alias_forwards(e, t);
    if (r->member && e->commit_shards[t->commit_shard].queues) {
        TRY(fill_shared_member(e, t, arena, r));
    }
    if (t->sieve != NULL) {
        script_decision_fill(t->sieve, r);
        op->outcomes = true;
    }
    if (is_direct(e, t)) {
        if (may_wait(e, t)) {
            op->wait[op->n_wait++] = (uint32_t)op->n_recipients;
        }
        op->recipients[op->n_recipients++] = r;
        return OK;
    }
    Pb__Handoff *h = handoff_of(op, t->shard, smtp_envelope_count_shard(e, t->commit_shard, t->shard), arena);
    TRY_ALLOC(h);
    h->recipients[h->n_recipients++] = r;
    return OK;
}

enum err smtp_envelope_fill(const struct smtp_envelope *e, uint32_t commit_shard, struct arena *arena,
                            Pb__OpDeliver *out)
{
    out->recipients = arena_calloc(arena, e->n_targets + 1 + e->n_missed + e->n_rcpts, sizeof(Pb__Recipient *));
    out->handoffs = arena_calloc(arena, e->n_targets, sizeof(Pb__Handoff *));
    out->wait = arena_calloc(arena, e->n_targets, sizeof(*out->wait));
    out->reverse_path = e->reverse_path;
    if (out->recipients == NULL || out->handoffs == NULL || out->wait == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].commit_shard == commit_shard) {
            TRY(fill_target(e, &e->targets[i], arena, out));
        }
    }
    if (e->copies_wait &&
        (out->n_wait > 0 || out->n_handoffs > 0 || out->outcomes)) { /* storage logs later what became of them */
        out->id = (char *)(uintptr_t)e->id;
    }
    if (e->message_id != NULL) {
        out->id = (char *)(uintptr_t)e->id;
        out->message_id = e->message_id;
        out->author = e->author;
        out->traced = true;
    }
    return OK;
}

void smtp_envelope_settle(struct smtp_envelope *e, uint32_t commit_shard, enum err status,
                          const Pb__OpDeliverResult *result)
{
    size_t row = 0;
    e->commit_shards[commit_shard].status = status;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        struct smtp_target *t = &e->targets[i];
        if (t->commit_shard != commit_shard) {
            continue;
        }
        t->status = status;
        t->handed_off = !is_direct(e, t);
        if (is_direct(e, t)) {
            if (result != NULL && row < result->n_recipients) {
                t->status = err_from_wire(result->recipients[row]->err);
                t->waits = result->recipients[row]->waits;
                t->queued = result->recipients[row]->queued;
                t->handed_off = result->handed_off && result->recipients[row]->mailbox == 0;
                t->full = result->recipients[row]->full;
                t->given_up = result->recipients[row]->given_up;
            }
            row++;
        }
    }
}

static enum err worse(enum err a, enum err b)
{
    struct smtp_status sa = smtp_status_of(a, false);
    if (a == OK) {
        return b;
    }
    if (b == OK || (a != ERR_NOTFOUND && smtp_status_temporary(&sa))) { /* that one may become permanent */
        return a;
    }
    return b;
}

bool smtp_envelope_reached(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    for (uint32_t i = 0; i < (r == NULL ? e->n_targets : r->n); i++) {
        if (e->targets[r == NULL ? i : r->targets[i]].status == OK) {
            return true;
        }
    }
    return false;
}

enum err smtp_envelope_rcpt_status(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    enum err worst = OK;
    if (e->commit_shards[r->commit_shard].queued || r->n == 0) {
        return e->commit_shards[r->commit_shard].status;
    }
    bool reached = smtp_envelope_reached(e, r);
    for (uint32_t i = 0; i < r->n; i++) {
        enum err status = e->targets[r->targets[i]].status;
        if (e->targets[r->targets[i]].given_up || (status == ERR_QUOTA && reached && e->copies_wait)) {
            continue;
        }
        worst = worse(worst, status);
    }
    return worst;
}

enum err smtp_envelope_status(const struct smtp_envelope *e)
{
    enum err worst = OK;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        worst = worse(worst, smtp_envelope_rcpt_status(e, &e->rcpts[i]));
    }
    return worst;
}
