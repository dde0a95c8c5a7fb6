#include "frontend/backend/resolve_pending.h"

#include "frontend/backend/backend_caches.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (1024 * 1024)

static enum err resolve_in(struct backend *b, struct slice local, const char *domain, enum resolve_mode mode,
                           struct arena *arena, const Pb__ReadResolveResult **out)
{
    const char *address = arena_printf(arena, "%.*s@%s", (int)local.n, (const char *)local.p, domain);
    TRY_ALLOC(address);
    return backend_resolve_with(b, slice_str(address), mode, arena, out);
}

/* A domain without a tenant is a customer by itself, together with its other domain in a rename. */
static enum err shares_customer(struct backend *b, const char *address, const Pb__ReadResolveResult *r,
                                struct arena *arena, bool *out)
{
    const Pb__ReadResolveResult *own;
    const char *domain = mail_address_domain(address);
    *out = strcmp(domain, r->domain) == 0;
    if (*out || !mail_address_has_at(slice_str(address))) {
        return OK;
    }
    TRY(resolve_in(b, slice_str("postmaster"), domain, RESOLVE_CACHED, arena, &own));
    *out = strcmp(own->domain, r->domain) == 0 || strcmp(own->other_domain, r->domain) == 0 ||
           (own->tenant != 0 && own->tenant == r->tenant);
    return OK;
}

enum err backend_resolved_for(struct backend *b, const char *sender, struct arena *arena,
                              const Pb__ReadResolveResult **io)
{
    static const Pb__ReadResolveResult not_local = PB__READ_RESOLVE_RESULT__INIT;
    bool shares = true;
    if ((*io)->pending) {
        Pb__ReadResolveResult domain = **io;
        domain.tenant = domain.follows_mx ? 0 : domain.tenant; /* It is remote for its tenant's other domains too. */
        TRY(shares_customer(b, sender, &domain, arena, &shares));
    }
    if (!shares) {
        *io = &not_local;
    }
    return OK;
}

enum err backend_resolve_moved_target(struct backend *b, const Pb__ReadResolveResult *r, struct arena *arena,
                                      const Pb__ReadResolveResult **out)
{
    const Pb__ReadResolveResult *target = r;
    if (r->n_aliases > 0 && r->n_targets == 1 && r->targets[0]->account == 0) {
        const enum err e = backend_resolve(b, slice_str(r->targets[0]->remote_address), arena, &target);
        if (e != ERR_INVAL) {
            TRY(e);
        }
    }
    *out = target->follows_mx && (r->tenant == 0 || r->tenant == target->tenant) ? target : r;
    return OK;
}

enum err backend_tenant_of(struct backend *b, const char *address, uint64_t *out)
{
    const Pb__ReadResolveResult *r;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(resolve_in(b, slice_str("postmaster"), mail_address_domain(address), RESOLVE_CACHED, &arena, &r));
    *out = r->tenant;
    return OK;
}

enum err backend_same_customer(struct backend *b, const char *sender, const char *user, bool *out)
{
    const Pb__ReadResolveResult *r;
    SCOPED_ARENA(arena, ARENA_BYTES);
    *out = strcmp(mail_address_domain(sender), mail_address_domain(user)) == 0;
    if (*out) {
        return OK;
    }
    TRY(resolve_in(b, slice_str("postmaster"), mail_address_domain(user), RESOLVE_CACHED, &arena, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        return OK;
    }
    return shares_customer(b, sender, r, &arena, out);
}

/* While a domain yields, a name is still there, or leads aside, or has just been taken away. Then a shorter one that is
 * still there must not take the address for its own with a detail. */
enum err backend_resolve_queued(struct backend *b, const char *address, uint64_t accepted_ms, struct arena *arena,
                                const Pb__ReadResolveResult **out)
{
    const struct slice local = mail_address_split_str(address).local;
    const Pb__ReadResolveResult *r;
    const Pb__ReadResolveResult *aside;
    TRY(backend_resolve_with(b, slice_str(address), RESOLVE_FRESH, arena, &r));
    const bool gone = r->yielding ? r->n_targets == 0 && !r->list : accepted_ms <= r->yielded_ms;
    const bool by_detail = r->yielding && r->name_bytes > 0 && r->name_bytes < local.n;
    if (r->aside[0] != '\0' && (gone || by_detail)) {
        TRY(resolve_in(b, local, r->aside, RESOLVE_FRESH, arena, &aside));
        r = gone || aside->name_bytes > r->name_bytes ? aside : r;
    }
    *out = r;
    return OK;
}
