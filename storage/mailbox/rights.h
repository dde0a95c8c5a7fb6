/* The rights that an owner has given (RFC 4314). They hang at nodes of the folder tree, so they follow a renamed
 * folder. Only mailboxes have them, and the root, node 0, whose rights new folders at the top copy. Each grantee has a
 * row with its address, and one more row has the account's totals. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/rights.h"
#include "storage/mailbox/key.h"

#define RIGHTS_KEY_BYTES 12 /* node and grantee */
#define RIGHTS_VALUE_BYTES 4
#define GRANTEE_HEAD_BYTES 4

struct rights_totals {
    uint32_t rows;
    uint32_t grantees;
    /* Rises when a grantee is left without any right. A pointer of a lower generation can then be dropped, because a
     * grantee gets a first right only with a pointer of this one. */
    uint64_t generation;
};

struct rights_place {
    const struct store *store;
    struct account_id account;
    uint32_t node;
};

/* Zeros for an account that has never shared. */
MUST_CHECK enum err rights_totals_get(const struct store *s, struct account_id a, struct rights_totals *out);
MUST_CHECK enum err rights_totals_put(const struct store *s, struct account_id a, const struct rights_totals *totals);

struct grantee_row {
    uint32_t folders;     /* on which it has rights */
    struct slice address; /* when it got the first of them; it lies in the store. Empty for anyone */
};
/* ERR_NOTFOUND. */
MUST_CHECK enum err grantee_get(const struct store *s, struct account_id a, uint64_t grantee, struct grantee_row *out);
MUST_CHECK enum err grantee_decode(struct slice value, struct grantee_row *out);
/* The highest id of an account among the grantees; 0: there is none. */
MUST_CHECK enum err grantee_last(const struct store *s, struct account_id a, uint64_t *out);

/* 0 if there are none. */
MUST_CHECK enum err rights_get(struct rights_place at, uint64_t grantee, uint32_t *out);
/* 0 removes them. The address is for a new grantee. The caller stores the totals. */
MUST_CHECK enum err rights_put(struct rights_place at, uint64_t grantee, struct slice address, uint32_t rights,
                               struct rights_totals *io);

struct rights_row {
    uint32_t node;
    uint32_t rights;
    uint64_t grantee;
};
/* rest: a row's key behind the table. ERR_CORRUPT. */
MUST_CHECK enum err rights_decode(struct slice rest, struct slice value, struct rights_row *out);
/* A walk over the rows of the nodes from this one on. Both give ERR_NOTFOUND at the end. */
MUST_CHECK enum err rights_scan_open(struct scan *sc, struct rights_place from, struct rights_row *out_first);
MUST_CHECK enum err rights_scan_next(struct scan *sc, struct rights_row *out);

/* All rights on one folder, by ascending grantee, in the arena. */
struct rights_list {
    uint64_t *grantees;
    uint32_t *rights;
    size_t n;
};
MUST_CHECK enum err rights_list_get(struct rights_place at, struct arena *arena, struct rights_list *out);

/* These two store the totals. A copy goes to a node without rights, which gets none if the account has no room. */
MUST_CHECK enum err rights_drop_all(struct rights_place at, struct arena *arena);
MUST_CHECK enum err rights_copy_all(struct rights_place from, uint32_t to_node, struct arena *arena);
/* Adds the rows of so many copies to *io_rows. ERR_LIMIT: the account has no room for the sum. */
MUST_CHECK enum err rights_copy_check(struct rights_place from, size_t copies, struct arena *arena, size_t *io_rows);
