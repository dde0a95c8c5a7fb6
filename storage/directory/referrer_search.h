/* Finds referrers in the directory's index (referrers.h). It may find some more than are asked for. */
#pragma once

#include "storage/directory/referrers.h"

#define DIR_REFERRER_SEARCH_MAX 100 /* addresses */

struct dir_referrer_search {
    const struct store *store;
    enum dir_referrer_kind kind;
    char *const *addresses; /* as ReadDirectoryList.targets */
    size_t n_addresses;
    struct slice from; /* the least referrer that is wanted */
    enum err (*visit)(void *ctx, struct slice referrer);
    void *ctx;
};

/* Visits each referrer once, in the order of their keys, until the visit returns an error. ERR_UNSUPPORTED, before any
 * visit: the index is not whole, or cannot be asked for these addresses, or for none. */
MUST_CHECK enum err dir_referrer_search_run(const struct dir_referrer_search *q);

/* False only if no other user has a grant for exactly this user's address. It reads two rows at most. text: the name as
 * it is stored. */
MUST_CHECK enum err dir_referrer_may_be_granted(const struct store *s, const struct dir_name *user, const char *text,
                                                bool *out);
