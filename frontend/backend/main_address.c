#include "frontend/backend/main_address.h"

#include "frontend/backend/resolve_pending.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (1024 * 1024)
#define LOOKUPS_MAX 16 /* A list can have a name such as "info" in hundreds of domains. */

/* The answer lists the aliases in the order of their expansion, so alias domains precede the name that they lead to. */
const char *main_address_of(const Pb__ReadResolveResult *r)
{
    if (r->kind != PB__READ_RESOLVE_RESULT__KIND__LOCAL || r->name_bytes == 0) {
        return NULL;
    }
    for (size_t i = 0; i < r->n_aliases; i++) {
        if (!mail_address_is_whole_domain(r->aliases[i])) {
            return r->aliases[i];
        }
    }
    return r->n_targets == 1 && r->targets[0]->account != 0 ? r->targets[0]->name : NULL;
}

enum err main_address_find(struct backend *b, const char *user, struct slice address, struct arena *arena,
                           const char **out)
{
    const Pb__ReadResolveResult *r = NULL;
    const char *copy = NULL;
    SCOPED_ARENA(scratch, ARENA_BYTES);
    const enum err e = backend_resolve(b, address, &scratch, &r);
    if (e == ERR_INVAL) {
        *out = NULL;
        return OK;
    }
    TRY(e);
    TRY(backend_resolved_for(b, user, &scratch, &r));
    const char *found = main_address_of(r);
    if (found != NULL) {
        copy = arena_strdup(arena, found);
        TRY_ALLOC(copy);
    }
    *out = copy;
    return OK;
}

enum err main_address_is_among(struct backend *b, const char *user, const char *name, char *const *addresses, size_t n,
                               bool *out)
{
    const struct slice local = mail_address_split_str(name).local;
    unsigned lookups = 0;
    bool found = false;
    for (size_t i = 0; i < n && !found && lookups < LOOKUPS_MAX; i++) {
        SCOPED_ARENA(arena, ARENA_BYTES);
        const char *other = NULL;
        if (slice_ieq(mail_address_split_str(addresses[i]).local, local)) {
            lookups++;
            TRY(main_address_find(b, user, slice_str(addresses[i]), &arena, &other));
        }
        found = other != NULL && strcmp(other, name) == 0;
    }
    for (size_t i = 0; i < n && !found; i++) { /* The name itself counts even beyond LOOKUPS_MAX. */
        found = slice_ieq_str(slice_str(addresses[i]), name);
    }
    *out = found;
    return OK;
}
