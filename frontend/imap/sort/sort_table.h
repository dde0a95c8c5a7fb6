/* Rows of proto/mail/sort_row.h in the order of their keys. A table never changes: a new one is merged from it and a
 * batch of further rows. No I/O; on a fiber the functions yield. */
#pragma once

#include "proto/base/uidset.h"
#include "proto/mail/sort_row.h"

/* Zeroed, it is empty. */
struct sort_table {
    struct uidset uids; /* that storage was asked for; one without a row had been expunged */
    uint8_t *rows;      /* one behind the other */
    size_t bytes;
};

/* Rows as storage has sent them. It begins zeroed, but for `links`. */
struct sort_batch {
    bool links; /* they are rows of SORT_KEY_THREAD */
    struct sort_page *pages;
    size_t bytes;
    size_t n;
    uint32_t last_uid;
};

/* Copies the rows of a reply. ERR_CORRUPT: one is malformed, or its UID is out of order or not among `asked`. */
MUST_CHECK enum err sort_batch_add(struct sort_batch *b, struct slice rows, const struct uidset *asked);
void sort_batch_fini(struct sort_batch *b);

/* The most memory that a batch of n rows and the merge take together. */
size_t sort_merge_bytes(const struct sort_table *old, size_t n, size_t batch_bytes);
/* Gives io_table the rows of `old` that io_table->uids names, and those of the batch, of which `old` has none. */
MUST_CHECK enum err sort_table_merge(const struct sort_table *old, const struct sort_batch *b,
                                     struct sort_table *io_table);
void sort_table_fini(struct sort_table *t);

/* A walk over the rows of some messages. It begins with `table` and `wanted`, and the rest zeroed. */
struct sort_walk {
    const struct sort_table *table;
    const struct uidset *wanted;
    size_t at;
    unsigned steps;
};
/* NULL at the end. */
const uint8_t *sort_walk_next(struct sort_walk *w);
