#include "frontend/backend/main_address.h"

#include "frontend/backend/resolve_pending.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (1024 * 1024)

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
