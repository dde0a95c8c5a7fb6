#include "frontend/smtp/envelope/smtp_envelope_internal.h"

#include <string.h>

#include "proto/base/minmax.h"
#include "proto/mail/queue.h"

enum err smtp_envelope_grow(struct smtp_envelope *e, void **io_array, uint32_t *io_cap, uint32_t need, size_t item)
{
    if (need <= *io_cap) {
        return OK;
    }
    uint32_t cap = u32_max(8, 2 * *io_cap);
    while (cap < need) {
        cap *= 2;
    }
    void *p = arena_calloc(e->arena, cap, item);
    TRY_ALLOC(p);
    if (*io_cap > 0) {
        memcpy(p, *io_array, *io_cap * item);
    }
    *io_array = p;
    *io_cap = cap;
    return OK;
}

enum err smtp_envelope_charge(struct smtp_envelope *e, size_t bytes)
{
    e->bytes += bytes;
    if (e->bytes > SMTP_TARGET_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err smtp_envelope_merge_dsn(struct smtp_envelope *e, struct smtp_dsn *dsn, const struct smtp_rcpt *r)
{
    if ((r->dsn.notify & ~dsn->notify & QUEUE_NOTIFY_SUCCESS) == 0) {
        return OK;
    }
    TRY(smtp_envelope_charge(e, strlen(r->dsn.orcpt)));
    if (dsn->notify == 0) {
        dsn->notify = QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY;
    }
    dsn->notify = (dsn->notify & ~QUEUE_NOTIFY_NEVER) | r->dsn.notify;
    dsn->orcpt = r->dsn.orcpt;
    return OK;
}
