/* Finds and holds the mail of a stolen account, for `user secure`. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/sending/queue_cause.h"
#include "deploy/admin/verbs/sending/queue_change.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"

/* Another sender's message. Its handoffs are listed one after the other, and can be held only together. */
struct waiting {
    uint64_t entry;
    Pb__QueueItem__State state;
    size_t recipients;
    struct verb_queue_copies copies;
};

struct stolen {
    const struct account_ref *user;
    struct queue_change change;
    bool dry_run;
    bool handoffs;     /* the cluster can change them */
    uint64_t since_ms; /* earlier mail of other accounts is not the caller's */
    struct waiting waiting;
    struct verb_queue_list *list;
    struct verb_queue_stolen found;
};

/* --- parcels --- */

/* What came for the account itself, or is on its way into a mailbox here, is not the user's to send. A message for a
 * large list has the flag of local mail, but its members may be anywhere. */
static bool is_outgoing(const Pb__QueueItem *item)
{
    const uint32_t flags = item->message->flags;
    return ((flags & (QUEUE_FLAG_REMOTE | QUEUE_FLAG_LOCAL)) == 0 || (flags & QUEUE_FLAG_LIST) != 0) &&
           item->state != PB__QUEUE_ITEM__STATE__NOTICE;
}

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
    return verb_queue_caused_by(v, s->user, item, s->list, out);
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
        TRY(verb_queue_change_commit(v, shard, &s->change, &op));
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
        s->found.held += count;
        if (count == 0 || s->dry_run || item->state == PB__QUEUE_ITEM__STATE__HELD) {
            continue;
        }
        if (count == item->parcel->n_rcpts) {
            whole.items[whole.n_items++] = item;
        } else {
            TRY(stolen_hold_some(v, shard, s, item, chosen));
        }
    }
    return verb_queue_change_parcels(v, shard, &whole, &s->change);
}

/* --- handoffs --- */

static bool is_scheduled(Pb__QueueItem__State state)
{
    return state == PB__QUEUE_ITEM__STATE__SCHEDULED || state == PB__QUEUE_ITEM__STATE__HELD;
}

/* A handoff from below LEVEL_HANDOFF_LIST has only its sender's address of that time. */
static bool is_stolen_handoff(const struct stolen *s, const Pb__QueueItem *item)
{
    if (s->change.script_owner != NULL) {
        return item->accepted_ms >= s->since_ms;
    }
    if (!is_scheduled(item->state)) {
        return false;
    }
    if (item->sender_account != 0) {
        return item->sender_account == s->user->id.v;
    }
    return item->accepted_ms >= s->since_ms && strcmp(item->message->originator, s->user->name) == 0;
}

/* A hold must not keep the message from other recipients, who may be other customers. */
static enum err waiting_end(struct verb *v, struct shard_id shard, struct stolen *s)
{
    struct waiting w = s->waiting;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    s->waiting = (struct waiting){.entry = 0};
    if (w.copies.forwarded == 0 || (w.state != PB__QUEUE_ITEM__STATE__HELD &&
                                    (w.state != PB__QUEUE_ITEM__STATE__SCHEDULED || w.copies.others > 0))) {
        s->found.unheld += w.copies.forwarded;
        return OK;
    }
    s->found.held += w.recipients;
    if (s->dry_run || w.state == PB__QUEUE_ITEM__STATE__HELD) {
        return OK;
    }
    op.handoffs = &w.entry;
    op.n_handoffs = 1;
    s->change.chosen = w.recipients;
    return verb_queue_change_commit(v, shard, &s->change, &op);
}

static enum err waiting_add(struct verb *v, struct shard_id shard, struct stolen *s, const Pb__QueueItem *item)
{
    if (item->accepted_ms < s->since_ms || item->state == PB__QUEUE_ITEM__STATE__HANDOFF) {
        return OK;
    }
    if (item->entry != s->waiting.entry) {
        TRY(waiting_end(v, shard, s));
    }
    s->waiting.entry = item->entry;
    s->waiting.state = item->state;
    s->waiting.recipients += item->parcel->n_rcpts;
    return verb_queue_copies_count(v, s->user, item, &s->waiting.copies);
}

static enum err stolen_handoffs_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    Pb__ReadQueueListResult chosen = *(const Pb__ReadQueueListResult *)page;
    struct stolen *s = user;
    const size_t n = chosen.n_items;
    chosen.n_items = 0;
    for (size_t i = 0; i < n; i++) {
        Pb__QueueItem *item = chosen.items[i];
        if (is_stolen_handoff(s, item)) {
            s->found.held += item->parcel->n_rcpts;
            chosen.items[chosen.n_items++] = item;
        } else if (s->change.script_owner == NULL) {
            TRY(waiting_add(v, shard, s, item));
        }
    }
    return s->dry_run ? OK : verb_queue_change_handoffs(v, shard, &chosen, &s->change);
}

/* What the user has scheduled for our own users, what its forward will pass on to them, and what its scripts will send
 * when waiting mail arrives. A scope would hide the mail of other senders, and of the user's former domain. */
static enum err stolen_handoffs(struct verb *v, struct shard_id shard, struct stolen *s)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = &filter;
    s->change.script_owner = NULL;
    s->waiting = (struct waiting){.entry = 0};
    TRY(verb_queue_handoffs(v, shard, &req, stolen_handoffs_page, s));
    TRY(waiting_end(v, shard, s));
    s->change.script_owner = req.script_owner = (char *)(uintptr_t)s->user->name;
    return verb_queue_handoffs(v, shard, &req, stolen_handoffs_page, s);
}

/* --- all of it --- */

static enum err stolen_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct stolen *s = user;
    if (s->handoffs) {
        TRY(stolen_handoffs(v, shard, s));
    }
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
    s->handoffs = read.handoffs;
    TRY(verb_queue_shards(v, verb_queue_read_shard, &read));
    if (!s->dry_run && (s->change.busy > 0 || read.n_missing > 0)) {
        verb_warn(v, CODED("secure.forwards_not_held", "some mail that the user has forwarded may not be held yet; "
                                                       "repeat the command to put that mail on hold"));
    }
    return OK;
}

enum err verb_queue_hold_stolen(struct verb *v, const struct account_ref *user, bool dry_run,
                                struct verb_queue_stolen *out)
{
    SCOPED(verb_queue_list_fini) struct verb_queue_list list = {.reaches_user = false};
    verb_queue_list_init(&list);
    struct stolen s = {.user = user,
                       .list = &list,
                       .change = {.how = PB__OP_QUEUE_CHANGE__HOW__HOLD,
                                  .reason = VERB_QUEUE_STOLEN_REASON,
                                  .selection = user->name,
                                  .filter = PB__QUEUE_FILTER__INIT},
                       .dry_run = dry_run};
    s.change.filter.account = user->id.v;
    TRY(stolen_shard(v, user->shard, &s));
    if (s.change.busy > 0) {
        return verb_fail(
            v, ERR_UNAVAILABLE, NULL,
            CODED("secure.queue_moving",
                  "the account's queued mail is being moved to another shard, and cannot be put on hold yet; "
                  "repeat the command in a moment"));
    }
    TRY(stolen_hold_elsewhere(v, &s));
    *out = s.found;
    return OK;
}
