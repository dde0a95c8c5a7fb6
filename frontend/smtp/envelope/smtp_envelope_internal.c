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
    const bool only_one_declines = (dsn->notify & ~r->dsn.notify & QUEUE_NOTIFY_NEVER) != 0;
    if ((r->dsn.notify & ~dsn->notify & QUEUE_NOTIFY_SUCCESS) == 0 && !only_one_declines) {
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

uint32_t smtp_envelope_count_shard(const struct smtp_envelope *e, uint32_t commit_shard, struct shard_id shard)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].commit_shard == commit_shard && e->targets[i].shard.v == shard.v) {
            n++;
        }
    }
    return n;
}

static const char *own_address(struct recipient_fields fields, const char *name)
{
    return fields.delivered_to != NULL ? fields.delivered_to : name;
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
    if (io->route > SMTP_ROUTE_ALIAS) { /* smtp_envelope_fields_of may add this text. */
        TRY(smtp_envelope_charge(e, strlen(own_address(fields, t->name))));
    }
    io->fields = fields;
    return OK;
}

enum smtp_route smtp_envelope_route(const Pb__ReadResolveResult *to, const Pb__ResolvedTarget *t)
{
    const Pb__ResolvedTarget *reached = t;
    for (size_t i = 0; i < to->n_forwarders; i++) {
        if (to->forwarders[i]->account == t->account) { /* The user forwards too, and keeps a copy. */
            reached = to->forwarders[i];
        }
    }
    if (reached->n_via == 0) {
        return reached->alias[0] == '\0' || strcmp(reached->alias, t->name) == 0 ? SMTP_ROUTE_OWN : SMTP_ROUTE_ALIAS;
    }
    const bool names_forwarder = to->n_forwarders > 0 && to->forwarders[0]->alias[0] == '\0';
    return names_forwarder ? SMTP_ROUTE_FORWARDER : SMTP_ROUTE_ALIAS_OF_FORWARDER;
}

/* The copy names no forwarder if the user may have been reached in another way: as a member of a large list, whose
 * members are not known yet, or through a second forwarder. Either forwarder may be the blind one. */
struct recipient_fields smtp_envelope_fields_of(const struct smtp_envelope *e, const struct smtp_target *t)
{
    struct recipient_fields fields = t->fields;
    if ((e->n_lists > 0 || t->several_rcpts) && t->route > SMTP_ROUTE_ALIAS && !t->stands_in) {
        fields.original_to = own_address(fields, t->name);
    }
    return fields;
}
