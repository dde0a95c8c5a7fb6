/* The rows of one referrer, for the files of the index (referrers.h). */
#pragma once

#include "storage/directory/referrers.h"

struct referrer_rows {
    const struct store *store;
    dir_referrers_row visit;
    void *ctx;
    size_t n; /* addresses so far */
};

/* A text that is no address has no row. */
MUST_CHECK enum err referrers_address_visit(struct referrer_rows *r, enum dir_referrer_kind kind, struct slice referrer,
                                            struct slice address);
MUST_CHECK enum err referrers_alias_visit(struct referrer_rows *r, const struct dir_name *n,
                                          const struct dir_targets *t);
MUST_CHECK enum err referrers_grants_visit(struct referrer_rows *r, const Pb__Setting *setting);
MUST_CHECK enum err referrers_row_put(const struct store *s, const struct key *k, void *ctx);
void referrers_state_key(struct key *k, const struct store *s);
