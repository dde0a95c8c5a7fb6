#include "storage/apply/queue/source_turn.h"

#include "proto/base/minmax.h"
#include "storage/mailbox/remote.h"

#define DATED_PARCELS_MAX 256               /* that one result looks at */
#define LIFETIME_MS_MAX (UINT64_C(1) << 56) /* sums with it cannot wrap */

/* When the account's last freeze ends or has ended by itself. 0: it has had none, or it was released. */
static enum err freeze_end_get(const struct queue_work *q, struct account_id a, uint64_t *out_ms)
{
    Pb__Remote *remote;
    TRY(remote_get(q->store, a, q->now_ms, q->ox->arena, &remote));
    *out_ms = 0;
    if (remote != NULL) {
        *out_ms = remote->freeze_end_ms;
    }
    return OK;
}

/* --- the turn --- */

static enum err due_set(struct queue_work *q, const struct parcel *p, uint64_t due_ms)
{
    struct parcel_row row = p->row;
    row.state = PARCEL_WAITING;
    row.due_ms = due_ms;
    if (due_ms <= q->now_ms) {
        row.state = PARCEL_READY;
        row.due_ms = 0;
    }
    if (row.state == p->row.state && row.due_ms == p->row.due_ms) {
        return OK;
    }
    return queue_row_update(q, p, &row);
}

/* Gives the turn to the oldest message in line that is newer than the email `after`, or to none. */
static enum err turn_give(struct queue_work *q, struct account_id a, uint64_t after, uint64_t due_ms,
                          struct source_queue *queue)
{
    struct parcel p;
    uint64_t freeze_end_ms;
    queue->turn = 0;
    TRY(store_optional(source_queue_next(q->store, a, after, &queue->turn)));
    if (queue->turn != 0) {
        TRY(freeze_end_get(q, a, &freeze_end_ms));
        TRY(store_required(parcel_get(q->store, source_queue_parcel(a, queue->turn), &p)));
        TRY(due_set(q, &p, u64_max(due_ms, freeze_end_ms)));
    }
    return source_queue_put(q->store, a, queue);
}

enum err source_turn_changed(struct queue_work *q, struct parcel_id id)
{
    struct source_queue queue;
    struct parcel p;
    TRY(source_queue_get(q->store, id.account, &queue));
    enum err e = parcel_get(q->store, id, &p);
    TRY(store_optional(e));
    bool waits = e == OK && p.row.state != PARCEL_HELD;
    if (waits && queue.turn == id.email) {
        return OK;
    }
    if (waits) {
        TRY(due_set(q, &p, QUEUE_DUE_NEVER));
    }
    if (queue.turn != 0 && queue.turn != id.email) {
        return OK;
    }
    return turn_give(q, id.account, 0, 0, &queue);
}

enum err source_turn_keep_back(struct queue_work *q, const struct parcel *p, bool *out_kept)
{
    uint64_t freeze_end_ms;
    TRY(freeze_end_get(q, p->id.account, &freeze_end_ms));
    if (freeze_end_ms <= q->now_ms) {
        return OK;
    }
    *out_kept = true;
    return due_set(q, p, freeze_end_ms);
}

enum err source_turn_resume(struct queue_work *q, struct account_id a, struct source_queue *queue)
{
    struct parcel p;
    queue->resumed_ms = q->now_ms;
    TRY(store_required(parcel_get(q->store, source_queue_parcel(a, queue->turn), &p)));
    if (p.row.state == PARCEL_LEASED) {
        return source_queue_put(q->store, a, queue);
    }
    TRY(due_set(q, &p, QUEUE_DUE_NEVER));
    return turn_give(q, a, 0, 0, queue);
}

/* The turn goes to the next newer message at once. From the newest it goes back to the oldest, with the wait. */
static enum err turn_pass(struct queue_work *q, const struct parcel *p, struct source_queue *queue)
{
    const struct parcel_id id = p->id;
    const uint64_t due_ms = p->row.due_ms;
    TRY(due_set(q, p, QUEUE_DUE_NEVER));
    TRY(turn_give(q, id.account, id.email, 0, queue));
    if (queue->turn != 0) {
        return OK;
    }
    return turn_give(q, id.account, 0, due_ms, queue);
}

enum err source_turn_check_late(const struct queue_parcel *p)
{
    const struct queue_work *q = p->mail.q;
    Pb__Remote *remote;
    TRY(remote_get(q->store, p->id.account, q->now_ms, q->ox->arena, &remote));
    if (remote == NULL || !remote->remote || remote->frozen || remote->switched_ms >= p->mail.row.accepted_ms) {
        return ERR_STALE;
    }
    return OK;
}

/* --- lifetimes --- */

static enum err parcel_date(struct queue_work *q, const struct source_queue *queue, const struct parcel *p)
{
    struct queued_row mail;
    struct parcel_row row = p->row;
    TRY(store_required(queued_get_row(q->store, p->id.account, p->id.email, &mail)));
    row.expires_ms = u64_max(mail.accepted_ms, queue->resumed_ms) + queue->lifetime_ms;
    if (queue->warn_ms != 0) {
        row.warn_ms = mail.accepted_ms + queue->warn_ms;
    }
    return queue_row_update(q, p, &row);
}

/* A delivery does not carry the frontend's configuration, so the times come with the relay's results. ERR_NOTFOUND: no
 * parcel is left. */
static enum err parcels_date(struct queue_work *q, struct account_id a, struct source_queue *queue)
{
    for (unsigned i = 0; i < DATED_PARCELS_MAX; i++) {
        struct parcel p;
        TRY(parcel_next(q->store, (struct parcel_id){a, queue->dated + 1, 0}, &p));
        queue->dated = p.id.email;
        /* A promotion gives the parcels that it holds their own times. */
        const bool keeps_times = p.row.state == PARCEL_HELD && q->ox->head.level >= LEVEL_FAILOVER;
        if (parcel_is_source_mail(&p.row) && !keeps_times) {
            TRY(parcel_date(q, queue, &p));
        }
    }
    return OK;
}

enum err source_turn_tried(struct queue_work *q, const Pb__QueueResult *result)
{
    const struct parcel_id id = parcel_id_of(result->ref);
    struct source_queue queue;
    struct parcel p;
    TRY(source_queue_get(q->store, id.account, &queue));
    if (queue.turn != id.email) { /* it was not deferred */
        return OK;
    }
    if (result->lifetime_ms != 0) {
        queue.lifetime_ms = u64_min(result->lifetime_ms, LIFETIME_MS_MAX);
        queue.warn_ms = u64_min(result->warn_ms, LIFETIME_MS_MAX);
        TRY(store_optional(parcels_date(q, id.account, &queue)));
        TRY(source_queue_put(q->store, id.account, &queue));
    }
    if (!result->passable) {
        return OK;
    }
    TRY(store_required(parcel_get(q->store, id, &p)));
    return turn_pass(q, &p, &queue);
}

enum err source_turn_extend(struct queue_parcel *p)
{
    struct queue_work *q = p->mail.q;
    struct source_queue queue;
    uint64_t freeze_end_ms;
    TRY(source_queue_get(q->store, p->id.account, &queue));
    TRY(freeze_end_get(q, p->id.account, &freeze_end_ms));
    if (queue.lifetime_ms == 0) {
        p->row.expires_ms = q->now_ms + SOURCE_MAIL_UNDATED_MS;
        return OK;
    }
    uint64_t start_ms = u64_max(u64_max(p->mail.row.accepted_ms, queue.resumed_ms), u64_min(freeze_end_ms, q->now_ms));
    p->row.expires_ms = start_ms + queue.lifetime_ms;
    return OK;
}
