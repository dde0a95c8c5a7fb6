#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/delivery/handoff_change.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/failover/failover_steps.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/cut.h"

/* In one step. */
#define SHADOW_ROWS 8000
#define HANDOFFS 50
#define ACCOUNTS_AND_PARCELS 200

/* The walks give ERR_NOTFOUND when nothing is left. */

static enum err shadow_drop(const struct store *s)
{
    struct slice key;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(failover_shadow_seek(&sc, s, slice_str(""), &key, &value));
    for (size_t i = 0; i < SHADOW_ROWS; i++) {
        TRY(scan_del(&sc));
        TRY(scan_next(&sc, &key, &value));
    }
    return OK;
}

static enum err handoffs_hold(struct queue_work *q, struct failover_walk *at)
{
    char reason[] = QUEUE_INHERITED_REASON;
    for (size_t i = 0; i < HANDOFFS; i++) {
        struct handoff_due due;
        TRY(handoff_due_find(q->store, at->handoff_index, at->handoff_slot, &due));
        TRY(store_required(handoff_hold_outgoing(q, due.index, due.slot, reason)));
        at->handoff_index = due.index;
        at->handoff_slot = due.slot;
    }
    return OK;
}

/* A lease ends, since its relay is at the old site, and an order that has waited for its end is obeyed. The sender is
 * not warned of a delay that there may not be. */
static enum err parcel_hold(struct queue_work *q, const struct parcel *found)
{
    struct queue_parcel p;
    TRY(queue_parcel_open(q, found, &p));
    p.row.state = PARCEL_HELD;
    p.row.due_ms = 0;
    p.row.warn_ms = 0;
    p.row.expires_ms = u64_max(p.row.expires_ms, q->now_ms + QUEUE_INHERITED_MS);
    p.content->in_doubt = parcel_is_source_mail(&p.row);
    p.content->inherited = q->ox->head.level >= LEVEL_INHERITED_ONCE;
    if (!parcel_is_notice(&p.row) && p.row.command == PARCEL_COMMAND_NONE) { /* a notice's reply is its content */
        p.row.command = PARCEL_COMMAND_HOLD;
        TRY(queue_reply_new(q->ox, QUEUE_STATUS_HELD, QUEUE_INHERITED_REASON, &p.content->reply));
    }
    TRY(queue_parcel_obey(&p));
    return queue_parcel_close(&p);
}

static enum err parcel_mark_inherited(struct queue_work *q, const struct parcel *found)
{
    struct queue_parcel p;
    if (q->ox->head.level < LEVEL_INHERITED_ONCE) {
        return OK;
    }
    TRY(queue_parcel_open(q, found, &p));
    p.content->inherited = true;
    return queue_parcel_close(&p);
}

/* Journal copies are not held, because an archiver prefers a duplicate to a gap. */
static enum err next_parcel_hold(struct queue_work *q, struct failover_walk *at)
{
    struct parcel found;
    struct queued_row mail;
    TRY(parcel_next(q->store, (struct parcel_id){{at->account}, at->email, at->parcel}, &found));
    at->email = found.id.email;
    at->parcel = found.id.number + 1;
    TRY(store_required(queued_get_row(q->store, found.id.account, found.id.email, &mail)));
    if (found.row.state == PARCEL_HELD || (mail.flags & QUEUE_FLAG_JOURNAL) != 0) {
        return store_required(parcel_mark_inherited(q, &found));
    }
    return store_required(parcel_hold(q, &found));
}

/* The account is also taken into the entry's rows in work, so that the nodes' full-text indexes hear of it. */
static enum err account_promote(const struct failover_work *w, struct account_id id)
{
    struct op_context *ox = w->ox;
    struct op_account *a;
    if (id.v != 0) {
        TRY(ahead_account_promote(&ox->store, id, w->row->ranges, ox->head.entry_ms));
    }
    TRY(op_account_any(ox, id.v, &a));
    a->dirty = a->dirty || id.v == 0; /* it may have no row yet */
    return cut_put(&ox->store, &w->row->cluster, &(struct cut){id.v, a->row.next_email, w->restoring->index});
}

/* Goes on to the next account. Only one that is served here, or may be again, has mail of its own. */
static enum err next_account_promote(const struct failover_work *w, struct failover_walk *at)
{
    struct account_id id;
    struct account_row row;
    TRY(account_next(&w->ox->store, at->account + 1, &id, &row));
    at->account = id.v;
    at->email = UINT64_MAX;
    if (row.state != ACCOUNT_LIVE && row.state != ACCOUNT_RESTORABLE) {
        return OK;
    }
    at->email = 0;
    at->parcel = 0;
    return store_required(account_promote(w, id));
}

static enum err accounts_promote(const struct failover_work *w, struct queue_work *q)
{
    for (size_t i = 0; i < ACCOUNTS_AND_PARCELS; i++) {
        enum err e = next_parcel_hold(q, &w->row->walk);
        if (e == ERR_NOTFOUND) {
            e = next_account_promote(w, &w->row->walk);
        }
        TRY(e);
    }
    return OK;
}

static enum err shard_promote(const struct failover_work *w)
{
    struct queue_work q;
    TRY(store_required(account_promote(w, (struct account_id){0})));
    TRY(queue_work_begin(&q, w->ox));
    enum err e = handoffs_hold(&q, &w->row->walk);
    if (e == ERR_NOTFOUND) {
        e = accounts_promote(w, &q);
    }
    TRY(store_optional(e));
    TRY(queue_work_end(&q));
    return e;
}

enum err failover_ahead(const struct failover_work *w, bool *out_done)
{
    const enum err e = w->ox->head.shard.v == 0 ? shadow_drop(&w->ox->store) : shard_promote(w);
    *out_done = e == ERR_NOTFOUND;
    return store_optional(e);
}
