#include "storage/queue/source_queue.h"

#include "proto/base/scope.h"
#include "storage/queue/queue_index.h"

enum err source_queue_get(const struct store *s, struct account_id a, struct source_queue *out)
{
    struct key k;
    struct slice value;
    key_account(&k, s, a, ACCOUNT_SOURCE_QUEUE);
    enum err e = store_get(s, &k, &value);
    if (e == ERR_NOTFOUND) {
        *out = (struct source_queue){.turn = 0};
        return OK;
    }
    TRY(e);
    if (value.n != sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, value.p, sizeof(*out));
    return OK;
}

enum err source_queue_put(const struct store *s, struct account_id a, const struct source_queue *queue)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_SOURCE_QUEUE);
    return store_put_row(s, &k, queue, sizeof(*queue));
}

enum err source_queue_del(const struct store *s, struct account_id a)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_SOURCE_QUEUE);
    return store_del_any(s, &k);
}

/* These parcels have one due time, so the shard's index orders them by account and email. */
enum err source_queue_next(const struct store *s, struct account_id a, uint64_t after, uint64_t *out_email)
{
    SCOPED(scan_close) struct scan index = {.c = NULL};
    struct queue_index_entry found;
    const struct queue_index_entry at = {.site = queue_site_of(slice_str(QUEUE_SITE_REMOTE_NAME)),
                                         .subqueue = SUBQUEUE_WAITING,
                                         .due_ms = QUEUE_DUE_NEVER,
                                         .id = {a, after, UINT32_MAX}};
    TRY(queue_index_open(&index, s));
    TRY(queue_index_seek(&index, &at, &found));
    if (found.site != at.site || found.subqueue != at.subqueue || found.id.account.v != a.v) {
        return ERR_NOTFOUND;
    }
    *out_email = found.id.email;
    return OK;
}

enum err source_queue_deliveries(const struct store *s, struct account_id a, uint32_t *out)
{
    struct source_queue queue;
    struct parcel p = {.row.state = PARCEL_READY};
    TRY(source_queue_get(s, a, &queue));
    if (queue.turn != 0) {
        TRY(store_optional(parcel_get(s, source_queue_parcel(a, queue.turn), &p)));
    }
    *out = p.row.state == PARCEL_LEASED;
    return OK;
}
