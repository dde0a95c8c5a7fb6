/* How old a backend's cached addresses may be, and its cache of Sieve programs. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/backend/reply_cache.h"

/* An answer of backend_resolve has every change that was acknowledged this long before the call, or earlier. */
#define BACKEND_RESOLVED_MS 5000

/* Which answers a caller takes. Mail and logins are never refused for good on a cached one. */
enum resolve_mode {
    RESOLVE_CACHED, /* any, as backend_resolve */
    RESOLVE_KNOWN,  /* a cached answer only if it has targets; otherwise the cost is that of an uncached address */
    RESOLVE_FRESH,  /* only that of the directory's leader, which replaces the cached one */
};

MUST_CHECK enum err backend_resolve_with(struct backend *b, struct slice address, enum resolve_mode mode,
                                         struct arena *arena, const Pb__ReadResolveResult **out);

/* The same for the user who has this login name. Needs FEATURE_LOGIN_NAMES. */
MUST_CHECK enum err backend_resolve_login_name(struct backend *b, struct slice name, enum resolve_mode mode,
                                               struct arena *arena, const Pb__ReadResolveResult **out);

/* For the programs of Sieve scripts (frontend/sieve_host). */
struct reply_cache *backend_programs(const struct backend *b);
