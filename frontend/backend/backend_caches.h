/* The lifetimes of a backend's caches, and its cache of Sieve programs. */
#ifndef FRONTEND_BACKEND_BACKEND_CACHES_H
#define FRONTEND_BACKEND_BACKEND_CACHES_H

#include "frontend/backend/backend.h"
#include "frontend/backend/reply_cache.h"

#ifdef __cplusplus
extern "C" {
#endif

/* An answer of backend_resolve has every change that was acknowledged this long before the call, or earlier. */
#define BACKEND_RESOLVED_MS 5000

/* For the programs of Sieve scripts (frontend/sieve_host). */
struct reply_cache *backend_programs(const struct backend *b);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_BACKEND_BACKEND_CACHES_H */
