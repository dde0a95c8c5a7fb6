#include "storage/directory/pending.h"

#include <inttypes.h>

/* A longer name is left out, so that every local part fits into an address of the domain aside. */
#define KEPT_NAME_BYTES_MAX 100

/* RFC 6761, 6.4: DNS has no name below "invalid". */
char *dir_aside_name(struct arena *a, struct slice domain, uint32_t aside)
{
    if (domain.n > KEPT_NAME_BYTES_MAX) {
        return arena_printf(a, "%08" PRIx32 ".invalid", aside);
    }
    return arena_printf(a, "%.*s.%08" PRIx32 ".invalid", (int)domain.n, (const char *)domain.p, aside);
}

enum err dir_aside_release(const struct store *s, struct arena *a, struct slice domain, uint32_t aside)
{
    struct dir_domain row = {.tenant = 0};
    const char *name = dir_aside_name(a, domain, aside);
    TRY_ALLOC(name);
    TRY(store_optional(dir_domain_get(s, slice_str(name), &row)));
    if (row.proof.state != PB__DOMAIN_STATE__DOMAIN_ASIDE) {
        return OK;
    }
    row.proof.claimant = 0;
    return dir_domain_put(s, slice_str(name), &row);
}

enum err dir_pending_any(const struct store *s, bool *out)
{
    struct key k;
    bool none;
    dir_key(&k, s, DIRECTORY_PENDING);
    TRY(store_range_empty(s, &k, &none));
    *out = !none;
    return OK;
}
