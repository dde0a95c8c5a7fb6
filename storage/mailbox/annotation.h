/* The entries of RFC 5464. They hang at nodes of the folder tree, so they follow a renamed folder, and a folder that is
 * \NoSelect can have them. Those of the root, node 0, are the server's. One more row has the account's totals; an
 * account without entries has none.
 *
 * Names are given in any case and stored in lower case. They must be valid (proto/mail/metadata.h). */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/metadata.h"
#include "storage/mailbox/key.h"

#define ANNOTATION_TOTALS_BYTES 8

/* Bytes are those of names and values. */
struct annotation_use {
    uint32_t entries;
    uint32_t bytes;
};

/* Where entries hang. */
struct annotation_place {
    const struct store *store;
    struct account_id account;
    uint32_t node;
};

/* Sets the node from a mailbox's name as it is stored; "" is the server. ERR_NOTFOUND, also for what is no name. */
MUST_CHECK enum err annotation_place_find(struct annotation_place *io, struct slice mailbox);

/* Appends the value. ERR_NOTFOUND. */
MUST_CHECK enum err annotation_get(struct annotation_place at, struct slice name, struct buf *out);
/* These two leave the totals to the caller. */
MUST_CHECK enum err annotation_put(struct annotation_place at, struct slice name, struct slice value);
MUST_CHECK enum err annotation_del(struct annotation_place at, struct slice name);

MUST_CHECK enum err annotation_folder_use(struct annotation_place at, struct annotation_use *out);
MUST_CHECK enum err annotation_totals_get(const struct store *s, struct account_id a, struct annotation_use *out);
MUST_CHECK enum err annotation_totals_put(const struct store *s, struct account_id a, struct annotation_use totals);

/* These two keep the totals right. A copy goes to a node without entries. */
MUST_CHECK enum err annotation_drop_all(struct annotation_place at);
MUST_CHECK enum err annotation_copy_all(struct annotation_place from, uint32_t to_node);
/* ERR_LIMIT: the account has no room for such a copy. */
MUST_CHECK enum err annotation_copy_check(struct annotation_place from);

/* One row of an entry. */
struct annotation_piece {
    struct slice name;
    uint16_t number;
};

/* rest: a row's key behind its node. ERR_CORRUPT. */
MUST_CHECK enum err annotation_piece_decode(struct slice rest, struct annotation_piece *out);
/* Adds a row to a sum. */
void annotation_use_add(struct annotation_use *io, const struct annotation_piece *piece, struct slice value);
/* Gives the first name behind `after` (empty: from the start) that begins with `prefix`. The name lies in the store.
 * ERR_NOTFOUND. */
MUST_CHECK enum err annotation_next(struct annotation_place at, struct slice prefix, struct slice after,
                                    struct slice *out_name);
