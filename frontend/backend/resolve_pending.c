#include "frontend/backend/resolve_pending.h"

#include "frontend/backend/backend_caches.h"
#include "proto/message/mail_address.h"

static enum err resolve_in(struct backend *b, struct slice local, const char *domain, enum resolve_mode mode,
                           struct arena *arena, const Pb__ReadResolveResult **out)
{
    const char *address = arena_printf(arena, "%.*s@%s", (int)local.n, (const char *)local.p, domain);
    if (address == NULL) {
        return ERR_NOMEM;
    }
    return backend_resolve_with(b, slice_str(address), mode, arena, out);
}

/* A domain without a tenant is a customer by itself, together with its other domain in a rename. */
enum err backend_resolved_for(struct backend *b, const char *sender, struct arena *arena,
                              const Pb__ReadResolveResult **io)
{
    static const Pb__ReadResolveResult not_local = PB__READ_RESOLVE_RESULT__INIT;
    const Pb__ReadResolveResult *from = &not_local;
    const char *domain = mail_address_domain(sender);
    if (!(*io)->pending || strcmp(domain, (*io)->domain) == 0) {
        return OK;
    }
    if (mail_address_has_at(slice_str(sender))) {
        TRY(resolve_in(b, slice_str("postmaster"), domain, RESOLVE_CACHED, arena, &from));
    }
    if (strcmp(from->domain, (*io)->domain) != 0 && strcmp(from->other_domain, (*io)->domain) != 0 &&
        (from->tenant == 0 || from->tenant != (*io)->tenant)) {
        *io = &not_local;
    }
    return OK;
}

/* While a domain yields, a name is still there, or leads aside, or has just been taken away. */
enum err backend_resolve_queued(struct backend *b, const char *address, uint64_t accepted_ms, struct arena *arena,
                                const Pb__ReadResolveResult **out)
{
    const Pb__ReadResolveResult *r;
    TRY(backend_resolve_with(b, slice_str(address), RESOLVE_FRESH, arena, &r));
    if (r->aside[0] != '\0' && (r->yielding ? r->n_targets == 0 : accepted_ms <= r->yielded_ms)) {
        return resolve_in(b, mail_address_split_str(address).local, r->aside, RESOLVE_FRESH, arena, out);
    }
    *out = r;
    return OK;
}
