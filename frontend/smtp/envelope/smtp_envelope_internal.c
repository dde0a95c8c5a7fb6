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

enum err smtp_envelope_choose_fields(struct smtp_envelope *e, const struct smtp_rcpt *r, const Pb__ResolvedTarget *t,
                                     struct smtp_target *io)
{
    struct recipient_fields fields;
    TRY(recipient_fields_choose(t, r->address, r->lmtp_orcpt, e->arena, &fields));
    if (fields.original_to == NULL && r->address != io->address) {
        fields.original_to = r->address;
    }
    TRY(smtp_envelope_charge(e, recipient_fields_request_bytes(fields)));
    io->fields = fields;
    return OK;
}

/* A forward that keeps a copy is an alias with the account's own name. */
static bool is_named_directly(const char *name, const char *alias)
{
    return alias[0] == '\0' || strcmp(alias, name) == 0;
}

enum err smtp_envelope_merge_fields(struct smtp_envelope *e, const struct smtp_rcpt *r, const Pb__ResolvedTarget *t,
                                    struct smtp_target *io)
{
    if (is_named_directly(io->name, io->alias) || !is_named_directly(t->name, t->alias)) {
        return OK;
    }
    return smtp_envelope_choose_fields(e, r, t, io);
}
