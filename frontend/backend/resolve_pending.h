/* What pending domains change in the directory's answers (deploy/docs/operating/pending.md). Results lie in the arena.
 * Calls block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/backend/backend.h"

/* Whoever sends mail by an answer of backend_resolve passes it through this first. An address in another customer's
 * pending domain becomes NOT_LOCAL. sender: the address of ours that answers for the mail, or "@domain"; any other text
 * is no customer's. A domain with `follows_mx` becomes NOT_LOCAL for all other domains. Other proven domains cost no
 * call. */
MUST_CHECK enum err backend_resolved_for(struct backend *b, const char *sender, struct arena *arena,
                                         const Pb__ReadResolveResult **io);

/* An alias that leads into a domain with `follows_mx` has a remote target, but that domain's user may still send in
 * the alias's name. Returns the answer for such a sole target, unless it is another tenant's. Otherwise returns r. */
MUST_CHECK enum err backend_resolve_moved_target(struct backend *b, const Pb__ReadResolveResult *r, struct arena *arena,
                                                 const Pb__ReadResolveResult **out);

/* Whether a user of ours belongs to the customer of such a sender. */
MUST_CHECK enum err backend_same_customer(struct backend *b, const char *sender, const char *user, bool *out);

/* Returns the id of the tenant that owns the address's domain, or 0. The answer is cached for each domain. */
MUST_CHECK enum err backend_tenant_of(struct backend *b, const char *address, uint64_t *out);

/* As RESOLVE_FRESH, for an address in mail that was queued at that time. If its domain has yielded since, it means the
 * former owner's name, which was renamed aside. */
MUST_CHECK enum err backend_resolve_queued(struct backend *b, const char *address, uint64_t accepted_ms,
                                           struct arena *arena, const Pb__ReadResolveResult **out);
