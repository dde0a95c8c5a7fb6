/* Unfinished renames of domains. Users move one by one, so for a time one customer's users have two domains. Each of
 * the two then has a setting that names the other (DomainRename in proto/schema/tenant.proto). Both are written in one
 * entry, and they last until the rename is finished, or one of the domains is removed or gets another owner.
 * Domains are as they are stored. */
#pragma once

#include "storage/directory/directory.h"

struct dir_domain_rename {
    struct slice other; /* empty: the domain is in no rename */
    bool whole;
};

/* In the arena. */
MUST_CHECK enum err dir_domain_rename_get(const struct store *s, struct arena *a, struct slice domain,
                                          struct dir_domain_rename *out);
/* version: the entry's index. */
MUST_CHECK enum err dir_domain_rename_begin(const struct store *s, struct arena *a, struct slice domain,
                                            struct dir_domain_rename r, uint64_t version);
/* These two do nothing for a domain that is in no rename. */
MUST_CHECK enum err dir_domain_rename_end(const struct store *s, struct arena *a, struct slice domain);
/* For a domain that gets another owner. Both keep a setting without `other`, which takes from open sessions the shares
 * that they have in the other domain. */
MUST_CHECK enum err dir_domain_rename_cancel(const struct store *s, struct arena *a, struct slice domain,
                                             uint64_t version);
