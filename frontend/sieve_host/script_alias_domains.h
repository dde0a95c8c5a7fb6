/* Tells a run to which domain an address in an alias domain leads. */
#pragma once

#include "frontend/backend/backend.h"

/* A run looks up this many addresses. It treats further ones as if they were not ours. */
#define SCRIPT_ALIAS_LOOKUPS_MAX 50

struct script_alias_lookup;

/* The answers that a run has got, which are stored in its arena. It starts as all zeros. */
struct script_alias_domains {
    const struct script_alias_lookup *lookups;
    uint32_t n_lookups;
};

/* Implements sieve_host.main_domain. ERR_NOTFOUND: the address stands for no user or alias. Otherwise it fails as
 * backend_call does. */
MUST_CHECK enum err script_alias_domains_follow(struct script_alias_domains *d, struct backend *b, const char *owner,
                                                struct slice local, struct slice domain, struct arena *arena,
                                                struct slice *out);
