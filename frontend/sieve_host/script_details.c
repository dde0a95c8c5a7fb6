#include "frontend/sieve_host/script_details.h"

#include "frontend/sieve_host/script_slot.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"

struct script_name {
    const struct script_name *next;
    struct slice local, domain;
    size_t bytes; /* of the local part that are a name of ours; 0: none */
};

static enum err name_remember(struct script_details *d, struct script_name name, struct arena *arena)
{
    name.next = d->asked;
    name.local.p = (const uint8_t *)arena_slice_str(arena, name.local);
    name.domain.p = (const uint8_t *)arena_slice_str(arena, name.domain);
    const struct script_name *copy = arena_dup(arena, &name, sizeof(name));
    if (name.local.p == NULL || name.domain.p == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    d->asked = copy;
    d->n_asked++;
    return OK;
}

static enum err name_find(struct script_details *d, struct backend *b, const char *owner, struct script_name *io,
                          struct arena *arena)
{
    for (const struct script_name *n = d->asked; n != NULL; n = n->next) {
        if (slice_ieq(n->local, io->local) && slice_ieq(n->domain, io->domain)) {
            io->bytes = n->bytes;
            return OK;
        }
    }
    if (d->n_asked == SCRIPT_DETAILS_ASKED_MAX || io->local.n > MAIL_LOCAL_BYTES_MAX ||
        io->domain.n > MAIL_LOCAL_BYTES_MAX) {
        return OK;
    }
    TRY(script_slot_expect(0)); /* the run's memory is kept while storage answers */
    TRY(backend_name_bytes(b, owner, io->local, io->domain, &io->bytes));
    return name_remember(d, *io, arena);
}

enum err script_details_find(struct script_details *d, struct backend *b, const char *owner, struct slice local,
                             struct slice domain, struct arena *arena, size_t *out_at)
{
    struct script_name name = {.local = local, .domain = domain};
    if (!d->has_delimiters && detail_find_possible(local) < local.n) {
        TRY(script_slot_expect(0));
        TRY(backend_delimiters(b, local, &d->delimiters));
        d->has_delimiters = true;
    }
    const size_t first = detail_find_first(&d->delimiters, local);
    const size_t usual = slice_find(local, DETAIL_USUAL_DELIMITER);
    const size_t last = detail_begins_at(&d->delimiters, local, usual) ? usual : local.n;
    if (first < last) {
        TRY(name_find(d, b, owner, &name, arena));
    }
    *out_at = size_max(first, size_min(name.bytes, last));
    return OK;
}
