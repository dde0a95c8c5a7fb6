/* The domains whose names an alias domain has too (resolve.h). */
#pragma once

#include "storage/directory/directory.h"

#define DIR_TARGET_DOMAINS_MAX 8

struct dir_target_domains {
    struct slice list[DIR_TARGET_DOMAINS_MAX]; /* as they are stored, in the arena */
    size_t n;
};

/* The target of an alias domain, in each spelling that is ours, and the targets of those. n is 0 for other domains. */
MUST_CHECK enum err dir_target_domains_get(const struct store *s, struct arena *a, const struct dir_spellings *domain,
                                           struct dir_target_domains *out);
/* Whether one of them has a user, an alias or a listed name of exactly this local part, which is not folded. */
MUST_CHECK enum err dir_target_domains_have(const struct store *s, const struct dir_target_domains *domains,
                                            struct slice local, bool *out);
