#include "storage/apply/queue/queue_row.h"

#include "storage/apply/context/event_log.h"
#include "storage/apply/queue/queue_work.h"
#include "storage/queue/queue_index.h"

enum err queue_index_add(struct queue_work *q, struct parcel_id id, const struct parcel_row *row)
{
    struct queue_index_entry entry = queue_index_entry_of(id, row);
    struct queue_event ev = {.site = entry.site, .due_ms = entry.due_ms, .account = id.account};
    if (row->state == PARCEL_HELD) {
        ev.due_ms = UINT64_MAX;
    }
    queue_totals_add(&q->totals, row);
    q->dirty = true;
    q->announced = true;
    TRY(queue_events_push(&q->ox->events->queue, ev));
    return queue_index_put(q->store, id, row);
}

enum err queue_index_remove(struct queue_work *q, struct parcel_id id, const struct parcel_row *row)
{
    queue_totals_remove(&q->totals, row);
    q->dirty = true;
    return queue_index_del(q->store, id, row);
}

enum err queue_row_update(struct queue_work *q, const struct parcel *p, const struct parcel_row *row)
{
    TRY(parcel_put_head(q->store, p, row));
    TRY(queue_index_remove(q, p->id, &p->row));
    return queue_index_add(q, p->id, row);
}

enum err queue_row_delete(struct queue_work *q, struct parcel_id id, const struct parcel_row *row)
{
    struct key k;
    parcel_key(&k, q->store, id);
    TRY(store_del_must(q->store, &k));
    return queue_index_remove(q, id, row);
}

enum err queue_row_insert(struct queue_work *q, struct parcel_id id, struct parcel_row row,
                          const Pb__QueueParcel *content)
{
    row.version = ROW_VERSION;
    row.recipients = (uint16_t)content->n_rcpts;
    TRY(parcel_put(q->store, id, &row, content));
    return queue_index_add(q, id, &row);
}
