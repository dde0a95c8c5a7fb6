/* The verbs that change queued mail: each page of the selection becomes one OpQueueChange. */
#include <inttypes.h>

#include "deploy/program/verbs/access.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/verbs/sending/queue_cause.h"
#include "deploy/program/verbs/tenants/tenant.h"
#include "proto/base/minmax.h"
#include "proto/rpc/queue.h"

#define STATE(name) (1u << PB__QUEUE_ITEM__STATE__##name)
#define STATES_OF_MAIL (STATE(READY) | STATE(WAITING) | STATE(SENDING) | STATE(HELD))

const struct verb_param verb_queue_change_params[] = {
    VERB_QUEUE_CHANGE_PARAMS,
    {NULL},
};

static const struct verb_cell released_cells[] = {
    {"user", CELL_TEXT, "whose account was held"},
    {"recipients", CELL_NUMBER, "of its queued mail"},
    {NULL},
};

const struct verb_cell verb_queue_change_fields[] = {
    {"released", CELL_LIST, "the accounts that were released", released_cells, .only = FORM_DATA},
    {"recipients", CELL_NUMBER, "how many were changed"},
    {"accounts", CELL_NUMBER, "how many were released or held"},
    {"pending", CELL_NUMBER, "parcels that are being sent, and are changed if that attempt fails"},
    {"busy", CELL_NUMBER, "parcels that are being sent or moved, and were not changed"},
    {NULL},
};

static const struct action {
    const char *done;
    unsigned states; /* of the parcels that it can change */
} actions[] = {
    [PB__OP_QUEUE_CHANGE__HOW__HOLD] = {"held", STATES_OF_MAIL},
    [PB__OP_QUEUE_CHANGE__HOW__RELEASE] = {"released", STATE(HELD) | STATE(SENDING)},
    [PB__OP_QUEUE_CHANGE__HOW__RETRY] = {"due now", STATE(WAITING) | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__DROP] = {"dropped", STATES_OF_MAIL | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__BOUNCE] = {"bounced", STATES_OF_MAIL},
};

struct change {
    Pb__OpQueueChange__How how;
    const struct action *action;
    const char *reason;
    const char *selection; /* the id or the filters, as they were typed */
    Pb__QueueFilter filter;
    bool by_customer; /* it leaves held mail alone */
    uint64_t chosen;  /* recipients in the operation that is being made */
    /* What happened. */
    bool found;
    bool met_held_account;
    uint64_t accounts;
    uint64_t recipients;
    uint64_t pending; /* parcels */
    uint64_t busy;    /* parcels */
};

/* A customer can cause this hold itself, so it may also drop such mail. */
static bool is_held_as_stolen(const Pb__QueueItem *item)
{
    return !item->account_held && strcmp(item->held, VERB_QUEUE_STOLEN_REASON) == 0;
}

/* What came for the account itself, or is on its way into a mailbox here, is not the user's to send. */
static bool is_outgoing(const Pb__QueueItem *item)
{
    return (item->message->flags & (QUEUE_FLAG_REMOTE | QUEUE_FLAG_LOCAL)) == 0 &&
           item->state != PB__QUEUE_ITEM__STATE__NOTICE;
}

static bool change_takes(const struct change *ch, const Pb__QueueItem *item)
{
    if (item->account_held && ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE) {
        return false;
    }
    if (ch->by_customer && item->state == PB__QUEUE_ITEM__STATE__HELD && !is_held_as_stolen(item)) {
        return false;
    }
    return (unsigned)item->state < VERB_QUEUE_STATES && (ch->action->states & (1u << item->state)) != 0;
}

/* One line for each operation, of up to a page of parcels. `ctl trace` has each message's own record. */
static void change_audit(struct verb *v, struct change *ch)
{
    const char *after = ch->action->done;
    if (ch->reason != NULL) {
        after = arena_printf(&v->arena, "%s reason=%s", after, ch->reason);
    }
    verb_audit(v, ch->selection, arena_printf(&v->arena, "recipients=%" PRIu64, ch->chosen), after);
    ch->chosen = 0;
}

static enum err change_commit(struct verb *v, struct shard_id shard, struct change *ch, Pb__OpQueueChange *op)
{
    ProtobufCMessage *reply = NULL;
    if (op->n_refs == 0) {
        return OK;
    }
    op->how = ch->how;
    op->reason = (char *)(uintptr_t)ch->reason;
    change_audit(v, ch);
    TRY(verb_call(v, shard, (struct account_id){0}, METHOD_QUEUE_CHANGE, &op->base, &reply));
    const Pb__OpQueueChangeResult *result = (const Pb__OpQueueChangeResult *)(const void *)reply;
    ch->recipients += result->recipients;
    ch->pending += result->pending;
    ch->busy += result->busy;
    op->n_refs = 0;
    return OK;
}

static enum err change_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct change *ch = user;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.refs = arena_calloc(&v->arena, r->n_items + 1, sizeof(Pb__QueueRef *));
    if (op.refs == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        char *recipient = item->parcel->rcpts[0]->address;
        ch->found = true;
        ch->met_held_account = ch->met_held_account || item->account_held;
        /* The filter knows both spellings of a domain, and an operation only the one that it names. */
        if (ch->filter.to[0] != '\0' && !slice_ieq_str(slice_str(op.recipient), recipient)) {
            TRY(change_commit(v, shard, ch, &op));
            op.recipient = recipient;
        }
        if (change_takes(ch, item)) {
            op.refs[op.n_refs++] = item->ref;
            ch->chosen += item->parcel->n_rcpts;
        }
    }
    return change_commit(v, shard, ch, &op);
}

static enum err change_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct change *ch = user;
    return verb_queue_parcels(v, shard, &ch->filter, change_page, ch);
}

/* Releasing an account lets all its mail leave, so only a command that selects all of that does it. */
static bool releases_accounts(const struct change *ch)
{
    Pb__QueueFilter rest = ch->filter;
    rest.from = NULL;
    if (ch->filter.from[0] != '\0' && rest.state == PB__QUEUE_ITEM__STATE__HELD) {
        rest.state = PB__QUEUE_ITEM__STATE__ANY;
    }
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && verb_queue_filter_is_empty(&rest);
}

static void change_give(struct verb *v, const struct change *ch)
{
    VERB_FIELDS(v, {"recipients", .number = ch->recipients}, {"accounts", .number = ch->accounts},
                {"pending", .number = ch->pending}, {"busy", .number = ch->busy});
    verb_end(v);
    if (ch->recipients > 0 || ch->accounts == 0) {
        verb_say(v, "recipients %s: %" PRIu64, ch->action->done, ch->recipients);
    }
    if (ch->pending > 0) {
        verb_say(v, "parcels that are being sent, and are %s if that attempt fails: %" PRIu64, ch->action->done,
                 ch->pending);
    }
}

static enum err handoffs_count_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    (void)v;
    (void)shard;
    *(size_t *)user += ((const Pb__ReadQueueListResult *)page)->n_items;
    return OK;
}

/* `queue list` may show the message all the same. */
static enum err change_fail_unfound(struct verb *v, const struct change *ch)
{
    Pb__QueueFilter filter = ch->filter;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    size_t handoffs = 0;
    uint32_t shards;
    req.filter = &filter;
    TRY(verb_shards(v, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards && handoffs == 0; shard.v++) {
        if (verb_queue_handoffs(v, shard, &req, handoffs_count_page, &handoffs) != OK) {
            break; /* an older cluster lists none */
        }
    }
    if (handoffs > 0) {
        return verb_fail_on(v, ERR_LOCKED, "id", filter.id,
                            "it waits for one of our own mailboxes, and cannot be changed");
    }
    return verb_missing(v, ERR_NOTFOUND, filter.id,
                        verb_form(v) == FORM_DATA ? "no such mail is in the queue" : VERB_QUEUE_NO_MESSAGE);
}

/* Says what is left to do. */
static enum err change_advise(struct verb *v, const struct change *ch)
{
    const bool wants_sending =
        ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE || ch->how == PB__OP_QUEUE_CHANGE__HOW__RETRY;
    if (verb_given(v, "id") && !ch->found) {
        return change_fail_unfound(v, ch);
    }
    if (ch->met_held_account && verb_form(v) == FORM_DATA) {
        verb_warn(v, "a held account stays held, and sends nothing until the provider releases it");
    } else if (ch->met_held_account) {
        verb_warn(v, "a held account stays held, and sends nothing until `pillarbox ctl queue release --from USER` "
                     "(`pillarbox ctl queue status` names it)");
    }
    if (ch->busy > 0) {
        return verb_fail(v, ERR_LOCKED, NULL,
                         "%" PRIu64 " parcels are being sent or moved, and were not changed: repeat the command",
                         ch->busy);
    }
    if (ch->met_held_account && wants_sending) {
        return verb_end_unhealthy(v, ERR_LOCKED);
    }
    return OK;
}

/* The audit log has the selection as ctl takes it: "--to a@example.org --older 1h". */
static enum err selection_describe(const void *of, struct buf *out)
{
    const struct verb *v = of;
    char option[64];
    for (const struct verb_arg *arg = v->args; arg < v->args + v->n_args; arg++) {
        if (strcmp(arg->name, "reason") == 0) {
            continue;
        }
        if (strcmp(arg->name, "id") != 0) {
            TRY(buf_printf(out, " %s", verb_option_name(arg->name, option)));
        }
        if (arg->text != NULL) {
            TRY(buf_printf(out, " %s", arg->text));
        }
    }
    return OK;
}

enum err verb_queue_change(struct verb *v, Pb__OpQueueChange__How how)
{
    struct change ch = {.how = how, .action = &actions[how], .reason = verb_text(v, "reason")};
    enum err released = OK;
    ch.by_customer = verb_is_scoped(v);
    if (ch.by_customer && ch.reason == NULL) {
        ch.reason = "an administrator of the domain has asked for it";
    }
    ch.selection = verb_text_of(&v->arena, selection_describe, v);
    TRY(verb_queue_filter(v, &ch.filter));
    if (verb_given(v, "all") != verb_queue_filter_is_empty(&ch.filter)) {
        return verb_refuse(v, "all", "say which mail: by an id or filters, or else by --all");
    }
    if (ch.filter.state >= PB__QUEUE_ITEM__STATE__HANDOFF) {
        return verb_refuse(v, "state", "mail in this state is delivered by itself, and cannot be changed");
    }
    if (releases_accounts(&ch)) {
        released = verb_queue_release_accounts(v, ch.filter.from, &ch.accounts);
    }
    const enum err changed = verb_queue_shards(v, change_shard, &ch);
    change_give(v, &ch);
    TRY(changed);
    TRY(verb_fail_quietly(v, released));
    return change_advise(v, &ch);
}

/* --- the mail of a stolen account --- */

struct stolen {
    const struct account_ref *user;
    struct change change;
    bool dry_run;
    uint64_t since_ms; /* earlier mail of other accounts is not the caller's */
    uint64_t recipients;
};

/* *out has a bit for each recipient. The user's own queue is walked by itself. */
static enum err stolen_choose(struct verb *v, const struct stolen *s, const Pb__QueueItem *item, uint64_t *out)
{
    *out = 0;
    if (!is_outgoing(item)) {
        return OK;
    }
    if (s->change.filter.account != 0) {
        *out = UINT64_MAX;
        return OK;
    }
    if (item->ref->account == s->user->id.v || item->accepted_ms < s->since_ms) {
        return OK;
    }
    return verb_queue_caused_by(v, s->user, item, out);
}

/* Each chosen recipient gets a parcel of its own, so that the others leave. */
static enum err stolen_hold_some(struct verb *v, struct shard_id shard, struct stolen *s, const Pb__QueueItem *item,
                                 uint64_t chosen)
{
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        Pb__QueueRef *ref = item->ref;
        Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
        op.refs = &ref;
        op.n_refs = (chosen >> i) & 1;
        op.recipient = item->parcel->rcpts[i]->address;
        s->change.chosen = op.n_refs;
        TRY(change_commit(v, shard, &s->change, &op));
    }
    return OK;
}

/* The hold of a whole account is its provider's, and stays as it is. */
static enum err stolen_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    Pb__ReadQueueListResult whole = *(const Pb__ReadQueueListResult *)page;
    struct stolen *s = user;
    const size_t n = whole.n_items;
    whole.n_items = 0;
    for (size_t i = 0; i < n; i++) {
        Pb__QueueItem *item = whole.items[i];
        uint64_t chosen = 0;
        TRY(stolen_choose(v, s, item, &chosen));
        const size_t count = size_min((size_t)__builtin_popcountll(chosen), item->parcel->n_rcpts);
        s->recipients += count;
        if (count == 0 || s->dry_run || item->state == PB__QUEUE_ITEM__STATE__HELD) {
            continue;
        }
        if (count == item->parcel->n_rcpts) {
            whole.items[whole.n_items++] = item;
        } else {
            TRY(stolen_hold_some(v, shard, s, item, chosen));
        }
    }
    return change_page(v, shard, &whole, &s->change);
}

static enum err stolen_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct stolen *s = user;
    return verb_queue_parcels(v, shard, &s->change.filter, stolen_page, s);
}

/* What the user passes on may lie in its sender's queue, in any shard. Neither a shard without a leader nor a busy
 * parcel must keep the account open. */
static enum err stolen_hold_elsewhere(struct verb *v, struct stolen *s)
{
    struct verb_queue_read read = {.visit = stolen_shard, .user = s};
    if (verb_is_scoped(v)) {
        const Pb__HostedDomain *domain;
        TRY(verb_domain_owner(v, s->user->name, &domain));
        s->since_ms = domain->since_ms;
    }
    s->change.filter.account = 0;
    TRY(verb_queue_read_begin(v, &read));
    TRY(verb_queue_shards(v, verb_queue_read_shard, &read));
    if (!s->dry_run && (s->change.busy > 0 || read.n_missing > 0)) {
        verb_warn(v, "some mail that the user has forwarded may not be held yet: repeat the command");
    }
    return OK;
}

enum err verb_queue_hold_stolen(struct verb *v, const struct account_ref *user, bool dry_run, uint64_t *out_recipients)
{
    struct stolen s = {.user = user,
                       .change = {.how = PB__OP_QUEUE_CHANGE__HOW__HOLD,
                                  .action = &actions[PB__OP_QUEUE_CHANGE__HOW__HOLD],
                                  .reason = VERB_QUEUE_STOLEN_REASON,
                                  .selection = user->name,
                                  .filter = PB__QUEUE_FILTER__INIT},
                       .dry_run = dry_run};
    s.change.filter.account = user->id.v;
    TRY(stolen_shard(v, user->shard, &s));
    if (s.change.busy > 0) {
        return verb_fail(v, ERR_UNAVAILABLE, NULL, "the account's queued mail is being moved: repeat the command");
    }
    TRY(stolen_hold_elsewhere(v, &s));
    *out_recipients = s.recipients;
    return OK;
}
