/* The Sieve scripts of accounts, and the operator's global ones. Calls block the fiber, and fail as backend_call does;
 * without FEATURE_SIEVE writes are ERR_UNSUPPORTED and there are no scripts. Results lie in the arena. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/sieve/sieve.h"

/* An account's quotas. */
#define SCRIPT_STORE_SCRIPTS_MAX 100
#define SCRIPT_STORE_BYTES_MAX (4 * SIEVE_SCRIPT_BYTES_MAX) /* of all its scripts' texts */

struct script_info {
    const char *name;
    uint32_t bytes;
    bool active;
    uint64_t version; /* changes with each put; never 0 for a stored script of an account */
};

/* RFC 5804, 1.6. Other names are ERR_INVAL below. */
bool script_name_is_valid(struct slice name);

/* In the order of their names. */
MUST_CHECK enum err script_store_list(struct backend *b, struct account_ref *a, struct arena *arena,
                                      struct script_info **out, size_t *out_n);
/* The text as it was put. ERR_NOTFOUND. */
MUST_CHECK enum err script_store_get(struct backend *b, struct account_ref *a, const char *name, struct arena *arena,
                                     struct slice *out_text);
/* Whether a put of so many bytes would pass. ERR_LIMIT: too many scripts. ERR_QUOTA: too many bytes. */
MUST_CHECK enum err script_store_has_room(struct backend *b, struct account_ref *a, const char *name, uint64_t bytes);
/* Adds or replaces a script, at once or not at all. program: what sieve_compile has made of it. Fails as
 * script_store_has_room does. */
MUST_CHECK enum err script_store_put(struct backend *b, struct account_ref *a, const char *name, struct slice text,
                                     struct slice program);
/* The versions that a writer has read; 0 where there was no script. */
struct script_compare {
    uint64_t replaced; /* of the script that has the name */
    uint64_t active;
    bool activate; /* the same write makes the new script the active one */
};

/* A put that fails with ERR_EXISTS unless the versions are still these. The caller requires FEATURE_SCRIPT_COMPARE. */
MUST_CHECK enum err script_store_put_if(struct backend *b, struct account_ref *a, const char *name, struct slice text,
                                        struct slice program, struct script_compare seen);
/* "": none is active. When this returns, the script runs for all mail that comes later, on every frontend. For an
 * account's first script that takes up to five seconds, in which the frontends' caches of addresses run out.
 * ERR_NOTFOUND. */
MUST_CHECK enum err script_store_activate(struct backend *b, struct account_ref *a, const char *name);
/* The same without the wait. */
MUST_CHECK enum err script_store_activate_soon(struct backend *b, struct account_ref *a, const char *name);
/* Tells the directory that the user has scripts. Puts and activations do so themselves. */
MUST_CHECK enum err script_store_flag(struct backend *b, const struct account_ref *a);
/* ERR_NOTFOUND, ERR_EXISTS. */
MUST_CHECK enum err script_store_rename(struct backend *b, struct account_ref *a, const char *from, const char *to);
/* ERR_NOTFOUND. ERR_LOCKED: it is active. */
MUST_CHECK enum err script_store_delete(struct backend *b, struct account_ref *a, const char *name);

/* --- for runs. Programs are current: one of another release is compiled again. --- */

/* name NULL: the active one. One call to storage, which sends the program only if the process does not have it.
 * ERR_NOTFOUND. */
MUST_CHECK enum err script_store_load(struct backend *b, struct account_ref *a, const char *name, struct arena *arena,
                                      struct sieve_script *out);
/* The global script of this name: that of the account's domain, else the cluster's. Cached for seconds. ERR_NOTFOUND.
 */
MUST_CHECK enum err script_store_load_global(struct backend *b, const struct account_ref *a, const char *name,
                                             struct arena *arena, struct sieve_script *out);

#define SCRIPT_CHAIN_MAX 6 /* with room for script_vacation_insert */
/* What runs at a delivery, as far as it exists: the global scripts "before" of the cluster and of the domain, the
 * account's active script, and "after" of the domain and of the cluster. */
MUST_CHECK enum err script_store_load_chain(struct backend *b, struct account_ref *a, struct arena *arena,
                                            struct sieve_script out[SCRIPT_CHAIN_MAX], uint32_t *out_n);
/* The same with `own` in place of the active script, unless it is NULL. */
MUST_CHECK enum err script_store_load_chain_around(struct backend *b, struct account_ref *a,
                                                   const struct sieve_script *own, struct arena *arena,
                                                   struct sieve_script out[SCRIPT_CHAIN_MAX], uint32_t *out_n);
