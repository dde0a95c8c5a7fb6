#include "storage/apply/queue/queue_transit.h"

#include "proto/base/plant.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/source_turn.h"
#include "storage/queue/hold.h"
#include "storage/queue/list_steps.h"
#include "storage/queue/future_release.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/source_queue.h"

/* Parcels and messages that one step deletes. */
#define PURGE_QUEUED_MAX 1000
/* A parcel whose message is copied counts as so many. */
#define PURGE_COPY_COST 20

/* --- arriving --- */

static enum err arriving_parcel(struct account_id a, const struct moving_row *row, struct parcel *out)
{
    return parcel_decode(a, slice_sub(row->key, 1, row->key.n), row->value, out);
}

static bool begins_message(const struct moving_row *row)
{
    return row->key.p[0] == ACCOUNT_QUEUED && get_be16(row->key.p + row->key.n - 2) == 0;
}

static enum err arrival_read(struct op_context *ox, const struct moving_row *row)
{
    struct parcel p;
    struct queued_row message;
    Pb__QueueParcel *content;
    if (row->key.p[0] == ACCOUNT_PARCELS) {
        TRY(arriving_parcel(ox->head.account, row, &p));
        return parcel_unpack(&p, ox->arena, &content);
    }
    if (begins_message(row)) {
        return queued_decode(row->value, &message);
    }
    if (row->key.p[0] == ACCOUNT_SCHEDULED && row->value.n != sizeof(struct future_release)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (row->key.p[0] == ACCOUNT_SOURCE_QUEUE && row->value.n != sizeof(struct source_queue)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (row->key.p[0] == ACCOUNT_SEND_COUNTS && row->value.n != sizeof(struct send_counter)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err queue_arrival_check(struct op_context *ox, const struct moving_row *row)
{
    enum err e = arrival_read(ox, row);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    return e;
}

enum err queue_arrival_take(struct queue_work *q, struct account_id a, const struct moving_row *row)
{
    struct parcel p;
    struct queued_row message;
    if (row->key.p[0] == ACCOUNT_PARCELS && !planted(PLANT_QUEUE_UNINDEXED)) {
        TRY(arriving_parcel(a, row, &p));
        return queue_index_add(q, p.id, &p.row);
    }
    if (row->key.p[0] == ACCOUNT_HOLD) {
        return hold_put(q->store, a, get_le64(row->value.p), slice_sub(row->value, 8, row->value.n));
    }
    if (begins_message(row)) {
        TRY(queued_decode(row->value, &message));
        queue_totals_add_message(&q->totals, message.size);
        q->dirty = true;
    }
    return OK;
}

/* --- leaving --- */

/* ERR_NOTFOUND: there is none. */
static enum err purge_parcel(struct queue_work *q, const struct op_account *a, bool *out_copied)
{
    struct parcel found;
    struct queue_parcel p;
    TRY(parcel_next(q->store, (struct parcel_id){.account = a->id}, &found));
    const bool removed = a->row.state == ACCOUNT_REMOVED || a->row.state == ACCOUNT_RESTORABLE;
    if (removed) {
        TRY(queue_parcel_open(q, &found, &p));
        TRY(queue_parcel_drop(&p, "the account was removed"));
        if (q->ox->head.level >= LEVEL_NOTICES) {
            TRY(queue_failure_of_removed(&p, out_copied));
        }
    }
    TRY(queue_row_delete(q, found.id, &found.row));
    if (removed && parcel_is_source_mail(&found.row)) { /* the account may be brought back between two steps */
        return source_turn_changed(q, found.id);
    }
    return OK;
}

/* ERR_NOTFOUND: there is none. The emails of a copy that was given up go whatever refers to them. */
static enum err purge_message(struct queue_work *q, const struct op_account *a)
{
    uint64_t email;
    struct queued_row row;
    TRY(queued_first(q->store, a->id, &email));
    enum err e = queued_get_row(q->store, a->id, email, &row);
    TRY(store_optional(e)); /* a bad copy may lack the first piece */
    if (e != ERR_NOTFOUND) {
        queue_totals_remove_message(&q->totals, row.size);
    }
    q->dirty = true;
    TRY(queued_del(q->store, a->id, email));
    TRY(list_steps_del(q->store, a->id, email));
    if (a->row.state == ACCOUNT_CANCELLED || (e == OK && queued_is_warning(&row))) {
        return OK;
    }
    return email_ref_drop(q->store, a->id, email, q->now_ms);
}

/* ERR_NOTFOUND: all are gone. */
static enum err purge_queued_rows(struct queue_work *q, const struct op_account *a)
{
    for (unsigned i = 0; i < PURGE_QUEUED_MAX; i++) {
        bool copied = false;
        enum err e = purge_parcel(q, a, &copied);
        if (e == ERR_NOTFOUND) {
            e = purge_message(q, a);
        }
        TRY(e);
        i += copied ? PURGE_COPY_COST : 0;
    }
    return OK;
}

enum err queue_forget_account(struct op_context *ox, const struct op_account *a)
{
    const struct store *s = &ox->store;
    struct key counts;
    TRY(source_queue_del(s, a->id));
    if (a->row.state == ACCOUNT_RESTORABLE && ox->head.level >= LEVEL_REMOVED_SENDERS) {
        return hold_save(s, a->id);
    }
    key_account(&counts, s, a->id, ACCOUNT_SEND_COUNTS);
    TRY(store_del_any(s, &counts));
    TRY(future_release_del(s, a->id));
    TRY(hold_del_saved(s, a->id));
    return hold_del(s, a->id);
}

enum err queue_purge(struct op_context *ox, const struct op_account *a, bool *out_done)
{
    struct queue_work q;
    TRY(queue_work_begin(&q, ox));
    TRY(store_optional(purge_queued_rows(&q, a)));
    *out_done = !q.dirty;
    if (q.dirty) {
        return queue_work_end(&q);
    }
    TRY(queued_bytes_put(q.store, a->id, 0));
    return queue_forget_account(ox, a);
}
