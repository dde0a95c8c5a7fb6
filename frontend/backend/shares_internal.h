/* Shared by the files behind shares.h. */
#pragma once

#include "frontend/backend/shares.h"

struct pointer_list {
    Pb__AccountPointer **list;
    size_t n;
};

struct share_grantee {
    const struct account_ref *user; /* NULL: anyone */
    const char *domain;             /* the owner's */
};

/* --- shares_owners.c --- */

/* user, which may be NULL, and domain: as in ReadLocate. The result has as many accounts as were given. */
MUST_CHECK enum err shares_locate(struct backend *b, const struct account_ref *user, struct pointer_list accounts,
                                  const char *domain, struct arena *arena, const Pb__ReadLocateResult **out);
/* False: the account does not exist, and only its id is of use. */
bool shares_ref(const Pb__AccountPointer *located, struct account_ref *out);
/* Whether rights count between the address and the domain, which is that of the user for whom `found` was asked. */
bool shares_in_domain(const Pb__ReadLocateResult *found, const char *address, const char *domain);
/* The user who has the address, in whatever domain. *out_eligible: the owner can give it rights. ERR_NOTFOUND. */
MUST_CHECK enum err shares_grantee_find(struct backend *b, const struct account_ref *owner, struct slice address,
                                        struct arena *arena, struct account_ref *out, bool *out_eligible);
MUST_CHECK enum err shares_pointers_read(struct backend *b, const struct account_ref *guest, struct arena *arena,
                                         struct pointer_list *out);

/* --- shares_pointers.c. These call as the owner, whatever actor its reference has. --- */

uint64_t shares_grantee_id(const struct share_grantee *g);
/* grantee 0: all. */
MUST_CHECK enum err shares_grantees_read(struct backend *b, const struct account_ref *owner, uint64_t grantee,
                                         struct arena *arena, const Pb__ReadRightsResult **out);
/* ERR_LIMIT only if no pointer that leads to nothing can make room. ERR_LOCKED, ERR_NOTFOUND (the grantee). */
MUST_CHECK enum err shares_pointer_put(struct backend *b, const struct share_grantee *g,
                                       const struct account_ref *owner, uint64_t generation);
/* Drops the pointer if it is of a lower generation. */
MUST_CHECK enum err shares_pointer_drop(struct backend *b, const struct share_grantee *g,
                                        const struct account_ref *owner, uint64_t generation);
